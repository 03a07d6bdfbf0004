package docs

import (
	"bufio"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

// shell is the terminal of a reader: variables that one command sets are there for the next.
type shell struct {
	input  io.Writer
	output *bufio.Reader
	varies *regexp.Regexp // what pages and output may differ in
}

// end marks the end of a command's output, before its exit code.
const end = "### exit code "

func newShell(t *testing.T, folder string, varies *regexp.Regexp) *shell {
	t.Helper()
	bash := exec.CommandContext(t.Context(), "bash", "--norc", "-o", "pipefail")
	bash.Dir = folder
	input := must.Get(bash.StdinPipe()).Or(t)
	output := must.Get(bash.StdoutPipe()).Or(t)
	bash.Stderr = bash.Stdout
	must.Succeed(t, bash.Start())
	t.Cleanup(func() {
		_ = input.Close() // which ends bash
		_ = bash.Wait()
	})
	return &shell{input: input, output: bufio.NewReader(output), varies: varies}
}

// run types a command and waits for its end.
func (s *shell) run(t *testing.T, typed string) (output string, code int) {
	t.Helper()
	must.Get(fmt.Fprintf(s.input, "{ %s\n} </dev/null\nprintf '\\n%s%%d\\n' $?\n", typed, end)).Or(t)
	var said strings.Builder
	for {
		line, err := s.output.ReadString('\n')
		if err != nil {
			t.Fatalf("%s: the shell ended: %v\n%s", typed, err, said.String())
		}
		if exit, ended := strings.CutPrefix(line, end); ended {
			return strings.TrimSpace(said.String()), must.Get(strconv.Atoi(strings.TrimSpace(exit))).Or(t)
		}
		said.WriteString(line)
	}
}

// follow types a command of a page, which must succeed and show what the page shows.
func (s *shell) follow(t *testing.T, c command) {
	t.Helper()
	output, code := s.run(t, c.text)
	t.Logf("$ %s\n%s", c.text, output)
	if code != 0 {
		t.Fatalf("%s: %s: exit code %d\n%s", c.page, c.text, code, output)
	}
	if c.output != "" && !shows(c.output, output, s.varies) {
		t.Errorf("%s: %s shows\n%s\n\nand not, as on the page,\n%s", c.page, c.text, output, c.output)
	}
}
