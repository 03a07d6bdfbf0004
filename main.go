// Command operator runs the manager and its Jobs in a cluster. The CLI is in cmd/inbox.
package main

import (
	"os"

	"github.com/messaginginbox/operator/internal/operator"
)

func main() { os.Exit(operator.Main(os.Args[1:])) }
