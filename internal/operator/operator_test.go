package operator

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

// runAsOperator is the environment variable that makes the test binary run Main.
const runAsOperator = "INBOX_TEST_RUN_AS_OPERATOR"

func TestMain(m *testing.M) {
	if os.Getenv(runAsOperator) != "" {
		os.Exit(Main(os.Args[1:]))
	}
	m.Run()
}

func operatorCommand(ctx context.Context, arguments ...string) *exec.Cmd {
	command := exec.CommandContext(ctx, os.Args[0], arguments...)
	command.Env = append(os.Environ(), runAsOperator+"=1")
	return command
}

func TestOperator_ExitCodesAndOutput(t *testing.T) {
	for name, test := range map[string]struct {
		arguments []string
		code      int
		output    string
	}{
		"newer Job":          {[]string{"job", `{"version": 99}`}, 4, "has version 99"},
		"misplaced URL":      {[]string{"manager", `postgresql://app:s3cret"@db/app`}, 1, "db/app"},
		"misplaced password": {[]string{"manager", "--denied-cidrs=password=s3cret"}, 1, "not a network"},
	} {
		t.Run(name, func(t *testing.T) {
			command := operatorCommand(t.Context(), test.arguments...)
			output, err := command.CombinedOutput()
			must.Equal(t, command.ProcessState.ExitCode(), test.code, fmt.Sprint(err))
			must.Contain(t, string(output), test.output)
			must.Equal(t, strings.Contains(string(output), "s3cret"), false, "the output contains the password")
		})
	}
}
