// Package operator implements the commands that only the container image has: the manager and its Jobs.
package operator

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/run/runner"
)

// Main runs a command and returns its exit code. The arguments exclude the name of the binary.
func Main(arguments []string) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	context.AfterFunc(ctx, stop) // A second signal ends the process.

	command := NewCommand()
	command.SetArgs(arguments)
	err := command.ExecuteContext(ctx)
	if err != nil {
		fmt.Fprintln(os.Stderr, "inbox:", redact(err.Error(), arguments))
	}
	return runner.ExitCode(err)
}

// NewCommand returns the root command.
func NewCommand() *cobra.Command {
	root := &cobra.Command{
		Use:               "inbox-operator",
		Short:             "The operator, /inbox in the container image, which also has every CLI command",
		SilenceUsage:      true,
		SilenceErrors:     true,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
	}
	root.AddCommand(newManagerCommand(), newJobCommand())
	return root
}

// credentials matches the user information of a URL and a libpq password setting.
var credentials = regexp.MustCompile(`:/.*@|password=.*`)

// redact removes the credentials in the arguments from an error message that repeats them.
func redact(message string, arguments []string) string {
	for _, argument := range arguments {
		for _, secret := range credentials.FindAllString(argument, -1) {
			quoted := strconv.Quote(secret)
			message = strings.NewReplacer(secret, display.Redacted, quoted[1:len(quoted)-1], display.Redacted).Replace(message)
		}
	}
	return message
}
