package main

import (
	"encoding/xml"
	"fmt"
	"math"
	"strings"
)

const (
	width, height = 1040, 420
	left, bottom  = 70, 360
	right, top    = 560, 40
	// The axes are logarithmic, and begin and end here.
	leastRate, leastRatio = 0.001, 0.5
	most                  = 100.0
)

// place is the position of a value on a logarithmic axis, which ends with most.
func place(value, least float64, from, to int) float64 {
	part := math.Log(min(max(value, least), most)/least) / math.Log(most/least)
	return float64(from) + part*float64(to-from)
}

// picture has a point for each way: to the right it deletes faster, and further down the others feel less of it.
func (r results) picture() string {
	var svg strings.Builder
	fmt.Fprintf(&svg, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" font-family="sans-serif" font-size="13">`+"\n"+`<rect width="100%%" height="100%%" fill="white"/>`+"\n", width, height)
	text := func(x, y float64, colour, words string) {
		var escaped strings.Builder
		_ = xml.EscapeText(&escaped, []byte(strings.ReplaceAll(words, "`", ""))) // a builder does not fail
		fmt.Fprintf(&svg, `<text x="%.0f" y="%.0f" fill="%s">%s</text>`+"\n", x, y, colour, escaped.String())
	}
	text(left, 20, "black", "p99 of 500 inserts/s against the idle server, and the rate against one DELETE alone")
	fmt.Fprintf(&svg, `<path d="M%d %dV%dH%d" fill="none" stroke="black"/>`+"\n", left, top, bottom, right)
	for _, rate := range []float64{0.001, 0.01, 0.1, 1, 10, 100} {
		text(place(rate, leastRate, left, right)-10, bottom+20, "black", fmt.Sprintf("%g", rate))
	}
	for _, ratio := range []float64{0.5, 1, 2, 5, 10, 100} {
		text(30, place(ratio, leastRatio, bottom, top)+4, "black", fmt.Sprintf("%g", ratio))
	}
	colours := []string{"#555555", "#1b7837", "#762a83", "#b35806", "#e08214", "#2166ac"}
	for n, w := range r.ways {
		f := r.figuresOf(w.name)
		x, y := place(f.beside.middle, leastRate, left, right), place(f.p99.middle, leastRatio, bottom, top)
		fmt.Fprintf(&svg, `<circle cx="%.0f" cy="%.0f" r="6" fill="%s"/>`+"\n", x, y, colours[n%len(colours)])
		beside := 9.0
		if n%2 == 1 { // neighbours often lie close together
			beside = -17
		}
		text(x+beside, y+4, colours[n%len(colours)], fmt.Sprint(n+1))
		text(right+20, float64(top+20+n*22), colours[n%len(colours)], fmt.Sprintf("%d  %s", n+1, w.name))
	}
	return svg.String() + "</svg>\n"
}
