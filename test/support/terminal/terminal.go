// Package terminal gives tests a real pseudo-terminal.
package terminal

import (
	"io"
	"strings"
	"testing"

	"github.com/creack/pty"

	"github.com/messaginginbox/operator/test/support/must"
)

// Columns is the terminal's width.
const Columns = 80

// Output returns the text that write sends to a terminal.
func Output(t *testing.T, write func(screen io.Writer)) string {
	t.Helper()
	reader, screen, err := pty.Open()
	must.Succeed(t, err)
	defer func() { _ = reader.Close() }()
	must.Succeed(t, pty.Setsize(screen, &pty.Winsize{Rows: 24, Cols: Columns}))
	output := make(chan []byte, 1)
	go func() {
		text, _ := io.ReadAll(reader) // Linux reports the closed terminal as an error.
		output <- text
	}()
	write(screen)
	must.Succeed(t, screen.Close())
	return strings.ReplaceAll(string(<-output), "\r\n", "\n")
}

// AllowColors overrides the variables that disable colors. The test cannot be parallel.
func AllowColors(t *testing.T) {
	t.Helper()
	t.Setenv("NO_COLOR", "")
	t.Setenv("TERM", "xterm")
}
