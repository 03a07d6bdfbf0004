package environment

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"

	"github.com/messaginginbox/operator/test/support/checkout"
)

// ErrNotPrebuilt means that the local node would first have to compile Kubernetes.
var ErrNotPrebuilt = errors.New("the node would need half an hour of compiling")

// InstallRequirements installs what the local node needs, and writes its progress to log. It returns an
// error if this host cannot run the node. If Kubernetes must be compiled and mayCompile is false, that error
// is ErrNotPrebuilt. It does nothing if an existing cluster is selected.
func InstallRequirements(ctx context.Context, mayCompile bool, log io.Writer) error {
	if os.Getenv(contextVariable) != "" {
		return nil
	}
	if runtime.GOOS != "linux" {
		return errors.New("the node needs Linux")
	}
	root, err := checkout.Root()
	if err != nil {
		return err
	}
	// Install nothing on a host that cannot use it.
	if err = runCluster(ctx, root, "check", "--privileges"); err != nil {
		return err
	}
	if !mayCompile {
		_, _ = fmt.Fprintln(log, "looking for Kubernetes binaries; a download can take a few minutes")
		if err = runCluster(ctx, root, "binaries", "--prebuilt"); err != nil {
			return fmt.Errorf("%w (%w)", ErrNotPrebuilt, err)
		}
	}
	install := exec.CommandContext(ctx, "make", "--no-print-directory", "dependencies", "PURPOSE=demo")
	install.Dir = root
	install.Stdin = os.Stdin // for sudo's prompt
	install.Stderr = log
	if err = install.Run(); err != nil {
		return fmt.Errorf("install the node's packages: %w", err)
	}
	return runCluster(ctx, root, "check")
}

// runCluster runs the cluster command, and returns the first line of its error message.
func runCluster(ctx context.Context, root string, arguments ...string) error {
	output, err := clusterCommand(ctx, root, arguments...).CombinedOutput()
	if _, problem, found := strings.Cut(string(output), "error: "); found {
		problem, _, _ = strings.Cut(problem, "\n")
		return errors.New(problem)
	}
	if err != nil {
		return fmt.Errorf("%w\n%s", err, output)
	}
	return nil
}
