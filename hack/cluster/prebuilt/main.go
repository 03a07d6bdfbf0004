// Command prebuilt installs a node's Kubernetes binaries, and fails if they would have to be compiled. Run
// it in hack/cluster. It is separate from the cluster command, which takes much longer to compile.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/messaginginbox/operator/hack/cluster/binaries"
	"github.com/messaginginbox/operator/hack/cluster/progress"
)

func main() {
	if err := run(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	directory, err := binaries.Directory(".")
	if err != nil {
		return err
	}
	return binaries.InstallPrebuilt(ctx, directory, binaries.Kubernetes(), progress.New(os.Stderr))
}
