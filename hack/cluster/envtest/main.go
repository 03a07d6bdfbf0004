// Command envtest prints a directory for KUBEBUILDER_ASSETS. Run it in hack/cluster. It is separate from
// the cluster command, which compiles only on Linux.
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
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	directory, err := binaries.Directory(".")
	if err != nil {
		return err
	}
	assets, err := binaries.EnvtestAssets(ctx, ".", directory, binaries.NewDownloader("."), progress.New(os.Stderr))
	if err != nil {
		return err
	}
	_, err = fmt.Println(assets)
	return err
}
