// Command operator is the binary in the container image. It runs the manager, its Jobs and every
// command of the CLI. cmd/inbox is the CLI alone.
package main

import (
	"os"
	"slices"

	"github.com/messaginginbox/operator/internal/cli"
	"github.com/messaginginbox/operator/internal/operator"
)

func main() {
	if isOperatorCommand(os.Args[1:]) {
		os.Exit(operator.Main(os.Args[1:]))
	}
	os.Exit(cli.Main(os.Args, operator.NewCommand().Commands()...))
}

// isOperatorCommand reports whether the arguments start the manager or a Job. These must not run
// under cli.Main, whose error messages can contain row data.
func isOperatorCommand(arguments []string) bool {
	command, rest, err := operator.NewCommand().Find(arguments)
	// The CLI prints every help, because it wraps the flags.
	onlyAsksForHelp := slices.Equal(rest, []string{"--help"}) || slices.Equal(rest, []string{"-h"})
	return err == nil && command.HasParent() && !onlyAsksForHelp
}
