package main

import (
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/cli"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestIsOperatorCommand_LeavesEveryCLICommandToTheCLI(t *testing.T) {
	want := map[string]bool{
		"manager": true, "--verbose=true manager": true, "job {}": true,
		"": false, "--help": false, "help manager": false, "status manager": false,
		"manager --help": false, "manager -h": false, "manager --verbose": true,
	}
	for _, command := range cli.NewRootCommand().Commands() {
		must.Equal(t, isOperatorCommand([]string{command.Name()}), false, command.Name())
	}
	for arguments, isOperator := range want {
		must.Equal(t, isOperatorCommand(strings.Fields(arguments)), isOperator, arguments)
	}
}
