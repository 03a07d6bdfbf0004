package statusview

import (
	"github.com/fatih/color"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
)

// defaultColor selects the terminal's own foreground color.
const defaultColor color.Attribute = 39

// Palette colors severities, verdicts and condition states. Its methods also apply display.OneLine.
type Palette struct {
	// Enabled is false for plain text.
	Enabled bool
}

// Good marks a result that needs no action.
func (p Palette) Good(text string) string { return p.paint(color.FgGreen, text) }

// Caution marks a result that deserves attention.
func (p Palette) Caution(text string) string { return p.paint(color.FgYellow, text) }

// Bad marks a failure.
func (p Palette) Bad(text string) string { return p.paint(color.FgRed, text) }

// Neutral adds no color, but as many bytes as a color does. A tabwriter counts those bytes, so the
// header of a colored column needs them too.
func (p Palette) Neutral(text string) string { return p.paint(defaultColor, text) }

// State returns the colored status of a condition.
func (p Palette) State(c *metav1.Condition) string {
	status := string(c.Status)
	switch {
	case c.Type == v1alpha1.ConditionStalled: // Stalled and Reconciling are present only while True.
		return p.Bad(status)
	case c.Type == v1alpha1.ConditionReconciling, c.Status == metav1.ConditionUnknown:
		return p.Caution(status)
	case c.Status == metav1.ConditionTrue:
		return p.Good(status)
	default:
		return p.Bad(status)
	}
}

func (p Palette) paint(foreground color.Attribute, text string) string {
	text = display.OneLine(text)
	if !p.Enabled {
		return text
	}
	painter := color.New(foreground)
	painter.EnableColor() // The library's own decision holds only for standard output.
	return painter.Sprint(text)
}
