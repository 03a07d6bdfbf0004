package cli

import (
	"io"
	"os"
	"time"

	"golang.org/x/term"

	"github.com/messaginginbox/operator/internal/cli/statusview"
)

const (
	// readableWidth is the default and maximum text width.
	readableWidth = 100
	// narrowWidth is the smallest accepted terminal width.
	narrowWidth = 40
)

// layout detects the colors and width of a terminal. NO_COLOR or a dumb terminal disables colors.
func layout(out io.Writer, now time.Time, command string) statusview.Options {
	options := statusview.Options{Now: now, Width: readableWidth, Command: command}
	file, isFile := out.(*os.File)
	if !isFile || !term.IsTerminal(int(file.Fd())) {
		return options
	}
	options.Color = os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
	if width, _, err := term.GetSize(int(file.Fd())); err == nil {
		options.Width = max(min(width, readableWidth), narrowWidth)
	}
	return options
}
