package cli

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"

	"golang.org/x/term"

	"github.com/messaginginbox/operator/internal/cli/statusview"
	"github.com/messaginginbox/operator/internal/display"
)

// stream prints text for people. On a terminal, it wraps prose and offers colors. Files and pipes get
// the text unchanged, with one line per fact, for grep. JSON, YAML and SQL bypass it.
type stream struct {
	statusview.Palette
	out io.Writer
	// width is 0 unless out is a terminal.
	width int
}

func newStream(out io.Writer) stream {
	s := stream{out: out}
	file, isFile := out.(*os.File)
	if !isFile {
		return s
	}
	width, _, err := term.GetSize(int(file.Fd())) // #nosec G115 -- descriptors are small
	if err != nil || width == 0 {
		return s
	}
	s.width = width
	s.Enabled = os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
	return s
}

// sameFile reports whether two writers lead to the same terminal, pipe or file.
func sameFile(a, b io.Writer) bool {
	stat := func(out io.Writer) (info os.FileInfo) {
		if file, isFile := out.(*os.File); isFile {
			info, _ = file.Stat() // os.SameFile is false for nil.
		}
		return info
	}
	return os.SameFile(stat(a), stat(b))
}

// print writes text that may have colors. Its parts from a server must have passed display.OneLine or clean.
func (s stream) print(text string) error {
	if _, err := io.WriteString(s.out, s.wrap(text)); err != nil {
		return fmt.Errorf("printing the result: %w", err)
	}
	return nil
}

// clean removes the characters that could control a terminal, other than line breaks.
func (s stream) clean(text string) string {
	if s.width == 0 {
		return text
	}
	lines := strings.Split(text, "\n")
	for i := range lines {
		lines[i] = display.OneLine(lines[i])
	}
	return strings.Join(lines, "\n")
}

// copyable matches the commands and the YAML that messages offer for copying.
var copyable = regexp.MustCompile(strings.Join([]string{
	`(?m)^(run: |  kubectl |  INBOX_\w+=).*`,
	`kubectl annotate --overwrite -n \S+ \S+ \S+`,
	`(kubectl )?inbox [a-z-]+( \S+)? -[fn] \S+( --[a-z][a-z-]*)*`,
	`inbox (audit|check|drill|grants|import|lint|migrate|prune|window)( --?[a-z][a-z-]*)*`,
	`--ignore \S+`,
	`(php )?bin/console \w+:\S+( messenger| doctrine)?( --\S+)*`,
	`(ALTER TABLE|CREATE UNIQUE INDEX|GRANT) [^;\n]*?(;|\.\B|$)`,
	`\w+: (\{[^}\n]*\}|\[[^]\n]*\])`,
}, "|"))

// wrap breaks prose at the terminal's width. It leaves a long command to the terminal, whose own line
// breaks are not copied.
func (s stream) wrap(text string) string {
	if s.width == 0 {
		return text
	}
	const unbreakableSpace = "\x00"
	text = copyable.ReplaceAllStringFunc(text, func(command string) string {
		return strings.ReplaceAll(command, " ", unbreakableSpace)
	})
	return strings.ReplaceAll(wrap(text, s.width), unbreakableSpace, " ")
}

// printLine prints a line of prose without colors.
func printLine(out io.Writer, format string, arguments ...any) error {
	s := newStream(out)
	return s.print(s.clean(fmt.Sprintf(format+"\n", arguments...)))
}

// printNote is printLine for standard error, where a failed write must not fail the command.
func printNote(out io.Writer, format string, arguments ...any) {
	_ = printLine(out, format, arguments...)
}

// printWarning is printNote with a colored label.
func printWarning(out io.Writer, format string, arguments ...any) {
	s := newStream(out)
	_ = s.print(s.Caution("Warning:") + " " + s.clean(fmt.Sprintf(format+"\n", arguments...)))
}
