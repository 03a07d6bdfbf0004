// Command notice warns if the demo will compile Kubernetes. "make demo" runs it first, in hack/cluster.
// It is separate from the cluster command, which takes much longer to compile.
package main

import (
	"fmt"
	"os"
	"runtime"

	"github.com/messaginginbox/operator/hack/cluster/binaries"
)

const notice = `This demo must first compile Kubernetes, which takes about half an hour on two cores.
To avoid that, press Ctrl-C and do one of these:

  - Run "make demo CLI=1". It tells the same story with the CLI and needs no cluster.
  - Put micromamba, mamba or conda on your PATH. "make demo" then downloads Kubernetes.

If this host cannot run a Kubernetes node, the demo switches to the CLI by itself.

`

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run() error {
	if runtime.GOOS != "linux" {
		return nil // The demo starts no node.
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return fmt.Errorf("find the user's cache directory: %w", err)
	}
	directory, err := binaries.Directory(cache, ".")
	if err != nil {
		return err
	}
	compiles, err := binaries.CompilesKubernetes(directory)
	if compiles {
		fmt.Fprint(os.Stderr, notice)
	}
	return err
}
