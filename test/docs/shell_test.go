package docs

import (
	"bufio"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

// command is a documented shell command. If output is empty, only the exit code is checked.
type command struct{ text, output string }

// fails reports whether the documented output includes the CLI's error line.
func (c command) fails() bool { return strings.Contains("\n"+c.output, "\ninbox: ") }

// parseCommands returns the commands of a whole page.
func parseCommands(t *testing.T, page string) []command {
	t.Helper()
	return commandsIn(t, read(t, page))
}

// section returns the text of a page from a heading to the next heading of the same or a higher level.
func section(t *testing.T, page, title string) string {
	t.Helper()
	hashes := search(t, `(?m)^(#+) `+regexp.QuoteMeta(title)+`$`, page)[0].text
	_, text, _ := strings.Cut(read(t, page), "\n"+hashes+" "+title+"\n")
	// A single hash is a comment in a code block, because a page has only one title.
	nextHeading := regexp.MustCompile(fmt.Sprintf(`\n#{2,%d} `, len(hashes)))
	return nextHeading.Split(text, 2)[0]
}

// commandsIn returns each line of the sh blocks, and each "$ " line of the console blocks with the
// output that follows.
func commandsIn(t *testing.T, markdown string) []command {
	t.Helper()
	var commands []command
	for _, block := range codeBlock.FindAllStringSubmatch(markdown, -1) {
		separator, isShell := map[string]string{"sh": "\n", "console": "\n$ "}[block[1]]
		if !isShell {
			continue
		}
		entries := strings.Split("\n"+strings.ReplaceAll(block[2], "\\\n", ""), separator)
		if entries[0] != "" {
			t.Fatalf("a console block does not start with a command:\n%s", block[2])
		}
		for _, entry := range entries[1:] {
			text, output, _ := strings.Cut(entry, "\n")
			text, _, _ = strings.Cut(text, " # ")
			commands = append(commands, command{strings.TrimSpace(text), strings.TrimSpace(output)})
		}
	}
	return commands
}

// shell is a bash process, so that variables persist between commands.
type shell struct {
	input  io.Writer
	output *bufio.Reader
}

func newShell(t *testing.T, dir string) *shell {
	t.Helper()
	bash := exec.CommandContext(t.Context(), "bash", "--norc", "-o", "pipefail")
	bash.Dir = dir
	input := must.Get(bash.StdinPipe()).Or(t)
	output := must.Get(bash.StdoutPipe()).Or(t)
	bash.Stderr = bash.Stdout
	must.Succeed(t, bash.Start())
	t.Cleanup(func() {
		_ = input.Close()
		_ = bash.Wait()
	})
	s := &shell{input: input, output: bufio.NewReader(output)}
	s.run(t, command{text: "unset DATABASE_URL INBOX_DATABASE_URL"}) // The CLI must not reach a developer's database.
	return s
}

// run fails the test unless the command has the documented result and output.
func (s *shell) run(t *testing.T, c command) {
	t.Helper()
	// NUL bytes terminate the output and the exit code.
	must.Get(fmt.Fprintf(s.input, "{ %s\n} </dev/null\nprintf '\\0%%d\\0' $?\n", c.text)).Or(t)
	next := func() string { return strings.Trim(must.Get(s.output.ReadString(0)).Or(t), "\x00\n") }
	output, code := next(), next()
	t.Logf("$ %s\n%s", c.text, output)
	if failed := code != "0"; failed != c.fails() {
		t.Fatalf("%s: exit code %s", c.text, code)
	}
	if c.output != "" && !outputMatches(c.output, output) {
		t.Errorf("%s: want the output\n%s", c.text, c.output)
	}
}

// outputMatches ignores alignment. In want, "..." matches any text within a line, or any number of
// lines if it stands alone.
func outputMatches(want, got string) bool {
	normalize := func(line string) string { return strings.Join(strings.Fields(line), " ") + "\n" }
	var pattern, text strings.Builder
	for line := range strings.Lines(want) {
		if strings.TrimSpace(line) == "..." {
			pattern.WriteString(`(.*\n)*`)
		} else {
			pattern.WriteString(strings.ReplaceAll(regexp.QuoteMeta(normalize(line)), `\.\.\.`, ".*"))
		}
	}
	for line := range strings.Lines(got) {
		text.WriteString(normalize(line))
	}
	return regexp.MustCompile("^" + pattern.String() + "$").MatchString(text.String())
}

func TestOutputMatches_IgnoresOnlyAlignmentAndEllipses(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		want, got string
		matches   bool
	}{
		"alignment":        {"shop  True", "shop   True\n", true},
		"different number": {"Deleted 1000", "Deleted 999", false},
		"extra line":       {"one", "one\ntwo", false},
		"omitted lines":    {"one\n...\nthree", "one\ntwo\ntwo\nthree", true},
		"omitted text":     {"one ...\nthree", "one two\nthree", true},
		"different prefix": {"one ...\nthree", "two two\nthree", false},
		"nothing omitted":  {"...\nthree", "three", true},
	} {
		must.Equal(t, outputMatches(test.want, test.got), test.matches, name)
	}
}
