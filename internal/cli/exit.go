package cli

import (
	"context"
	"io"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/internal/run/runner"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// Exit codes of the commands.
const (
	exitDone       = runner.ExitDone
	exitFailure    = runner.ExitFailure
	exitIncomplete = runner.ExitIncomplete
	exitRefused    = runner.ExitRefused
)

// Main runs the command line, prints any error and returns the exit code. arguments[0] is the
// binary name, as in os.Args. The help also lists others, the commands that the caller runs itself.
func Main(arguments []string, others ...*cobra.Command) int {
	postgres.ShowRowData()
	invocation := Invocation{Arguments: arguments, Env: runconfig.ProcessEnv(), Stdout: os.Stdout, Stderr: os.Stderr}
	return invocation.Run(context.Background(), others...)
}

// Invocation is one command line with its environment and output. Several can run in one process.
type Invocation struct {
	// Arguments start with the binary name, as in os.Args.
	Arguments []string
	// Env replaces the process's environment for the INBOX_ variables, but not for others, such as KUBECONFIG.
	Env            runconfig.Env
	Stdout, Stderr io.Writer
}

// Run executes the command, prints any error and returns the exit code. Unlike Main, it does not call
// postgres.ShowRowData, which affects the whole process.
func (i Invocation) Run(ctx context.Context, others ...*cobra.Command) int {
	root := NewCommand(i.Arguments)
	root.AddCommand(others...)
	root.SetOut(i.Stdout)
	root.SetErr(i.Stderr)
	err := root.ExecuteContext(context.WithValue(ctx, envKey{}, i.Env))
	if err != nil {
		stderr := newStream(i.Stderr)
		message := withoutCredentials(err.Error(), i.Arguments)
		_ = stderr.print(stderr.Bad("inbox:") + " " + stderr.clean(message) + "\n")
	}
	return runner.ExitCode(err)
}

// envKey is the context key of Invocation.Env.
type envKey struct{}

// environment returns the variables of the command's Invocation. Without one, there are no variables.
func environment(command *cobra.Command) runconfig.Env {
	env, _ := command.Context().Value(envKey{}).(runconfig.Env)
	return env
}

// withoutCredentials redacts the credentials of URLs and libpq settings found anywhere in the
// arguments, so that an error about a misplaced argument cannot leak them into a CI log.
func withoutCredentials(message string, arguments []string) string {
	for _, argument := range arguments {
		if _, address, isURL := strings.Cut(argument, "://"); isURL {
			shown := strings.TrimPrefix(messenger.MaskValue("url://"+address), "url://")
			message = replacePlainAndQuoted(message, "://"+address, "://"+shown)
		}
		if _, password, isSetting := strings.Cut(argument, "password="); isSetting {
			message = replacePlainAndQuoted(message, "password="+password, "password="+messenger.Masked)
		}
		if strings.Contains(argument, "@") { // Possibly a mistyped URL, such as postgresql:/user:password@host.
			message = replacePlainAndQuoted(message, argument, messenger.MaskValue(argument))
		}
	}
	return message
}

// replacePlainAndQuoted replaces both the plain and the quoted form of a text.
func replacePlainAndQuoted(message, text, by string) string {
	quoted := strconv.Quote(text)
	return strings.NewReplacer(text, by, quoted[1:len(quoted)-1], by).Replace(message)
}

// untilSignal returns a context that SIGTERM or SIGINT cancels. A second signal ends the process.
func untilSignal(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, stop := signal.NotifyContext(parent, syscall.SIGTERM, syscall.SIGINT)
	context.AfterFunc(ctx, stop)
	return ctx, stop
}
