package timeline

import (
	"encoding/xml"
	"fmt"
	"strings"
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// Text renders the timeline as a list of steps.
func (tl Timeline) Text() string {
	var text strings.Builder
	text.WriteString("Latest redelivery on transport " + tl.Transport + "\n\n")
	if len(tl.Steps) == 0 && len(tl.Undeclared) == 0 {
		return text.String() + "This transport never redelivers a message.\n"
	}
	width := 0
	for _, step := range tl.Steps {
		width = max(width, len(tl.after(step.At)))
	}
	for _, step := range tl.Steps {
		fmt.Fprintf(&text, "%*s  %s\n", width, tl.after(step.At), step.Text)
	}
	if len(tl.Undeclared) > 0 {
		fmt.Fprintf(&text, "\nThe window is unbounded. Declare %s.\n", strings.Join(tl.Undeclared, ", "))
	}
	return text.String()
}

// Mermaid renders the timeline as a Mermaid diagram.
func (tl Timeline) Mermaid() string {
	var text strings.Builder
	text.WriteString("timeline\n    title Latest redelivery on transport " + label(tl.Transport) + "\n")
	for _, step := range tl.Steps {
		fmt.Fprintf(&text, "    %s : %s\n", tl.after(step.At), label(step.Short+durationSuffix(step)))
	}
	for _, field := range tl.Undeclared {
		fmt.Fprintf(&text, "    unbounded : declare %s\n", label(field))
	}
	return text.String()
}

// label replaces the characters that are syntax in a Mermaid timeline.
func label(text string) string { return strings.NewReplacer(":", ",", ";", ",", "#", "").Replace(text) }

func durationSuffix(step Step) string {
	if step.Duration == 0 {
		return ""
	}
	return " (" + redelivery.Human(step.Duration) + ")"
}

// after formats a time relative to the record's. In an unbounded timeline it is a lower bound.
func (tl Timeline) after(at time.Duration) string {
	if len(tl.Undeclared) > 0 && at > 0 {
		return ">= +" + redelivery.Human(at)
	}
	return "+" + redelivery.Human(at)
}

// Dimensions of the SVG, in pixels.
const (
	rowHeight   = 26
	barLeft     = 330
	barWidth    = 520
	minBarWidth = 2
)

// SVG draws one bar per step, scaled to the longer of the window and the retention.
func (tl Timeline) SVG() string {
	var svg strings.Builder
	height := (len(tl.Steps)+len(tl.Undeclared)+3)*rowHeight + 10
	fmt.Fprintf(&svg, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" font-family="sans-serif" font-size="13">`+"\n",
		barLeft+barWidth+150, height)
	svg.WriteString(`<rect width="100%" height="100%" fill="white"/>` + "\n")
	writeText(&svg, 10, 0, "black", "Latest redelivery on transport "+tl.Transport)
	scale := max(tl.Window, tl.Retention, time.Second)
	for i, step := range tl.Steps {
		writeText(&svg, 10, i+1, "black", step.Short)
		left := barLeft + pixels(step.At, scale)
		color := "#5b8db8"
		if step.Duration == 0 {
			color = "#2e7d32"
			if !tl.Safe() {
				color = "#c62828"
			}
		}
		width := max(minBarWidth, pixels(step.Duration, scale))
		fmt.Fprintf(&svg, `<rect x="%d" y="%d" width="%d" height="14" fill="%s"/>`+"\n",
			left, (i+1)*rowHeight+8, width, color)
		writeText(&svg, left+width+6, i+1, "black", strings.TrimSpace(tl.after(step.At)+durationSuffix(step)))
	}
	row := len(tl.Steps) + 1
	for _, field := range tl.Undeclared {
		writeText(&svg, 10, row, "#c62828", "unbounded: declare "+field)
		row++
	}
	writeText(&svg, 10, row, "black", "retention")
	fmt.Fprintf(&svg, `<rect x="%d" y="%d" width="%d" height="14" fill="#bdbdbd"/>`+"\n",
		barLeft, row*rowHeight+8, max(minBarWidth, pixels(tl.Retention, scale)))
	writeText(&svg, barLeft+pixels(tl.Retention, scale)+6, row, "black", redelivery.Human(tl.Retention))
	svg.WriteString("</svg>\n")
	return svg.String()
}

func pixels(d, scale time.Duration) int { return int(float64(d) / float64(scale) * barWidth) }

func writeText(svg *strings.Builder, x, row int, color, text string) {
	fmt.Fprintf(svg, `<text x="%d" y="%d" fill="%s">`, x, row*rowHeight+20, color)
	_ = xml.EscapeText(svg, []byte(text)) // writing to a Builder cannot fail
	svg.WriteString("</text>\n")
}
