// Command inbox is the CLI of the messaging inbox operator. Installed under the name kubectl-inbox,
// it is a kubectl plugin.
package main

import (
	"os"

	"github.com/messaginginbox/operator/internal/cli"
)

func main() { os.Exit(cli.Main(os.Args)) }
