package environment

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/messaginginbox/operator/test/support/checkout"
)

// ErrNotPrebuilt means that the local node would first have to compile Kubernetes.
var ErrNotPrebuilt = errors.New("no prebuilt Kubernetes is available")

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
	run := func(name string, arguments ...string) error {
		command := exec.CommandContext(ctx, name, arguments...) // #nosec G204 -- our own commands
		command.Dir = root
		command.Stdin = os.Stdin // for sudo's prompt
		command.Stderr = log
		return command.Run()
	}
	// Install nothing on a host that cannot use it.
	if err = checkNode(ctx, root, "--privileges"); err != nil {
		return err
	}
	if !mayCompile && run("go", "-C", filepath.Join("hack", "cluster"), "run", ".", "binaries", "--prebuilt") != nil {
		return ErrNotPrebuilt
	}
	if err = run("make", "--no-print-directory", "dependencies", "PURPOSE=demo"); err != nil {
		return fmt.Errorf("install the node's packages: %w", err)
	}
	return checkNode(ctx, root)
}

func checkNode(ctx context.Context, root string, flags ...string) error {
	output, err := clusterCommand(ctx, root, append([]string{"check"}, flags...)...).CombinedOutput()
	if _, problem, found := strings.Cut(string(output), "error: "); found {
		problem, _, _ = strings.Cut(problem, "\n")
		return errors.New(problem)
	}
	if err != nil {
		return fmt.Errorf("%w\n%s", err, output)
	}
	return nil
}
