package environment

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"
)

// localImage returns a new tag for each build, so that an existing cluster never runs a stale image.
func localImage() string {
	return fmt.Sprintf("localhost/messaging-inbox-operator:dev-%d", time.Now().Unix())
}

// loadOperator provides the operator's image and writes a manifest that refers to it.
func (e *Environment) loadOperator(ctx context.Context) error {
	image := os.Getenv("INBOX_IMAGE")
	if image == "" {
		image = localImage()
		if err := e.buildAndLoad(ctx, image); err != nil {
			return err
		}
	}
	_, err := e.run(ctx, nil, "make", "-C", e.root, "install-manifest", "IMG="+image, "COMPONENTS=network-policy job-admission",
		"KUSTOMIZE_BUILD='"+e.kubectl+"' kustomize")
	return err
}

// buildAndLoad builds the release image for this host's architecture and loads it.
func (e *Environment) buildAndLoad(ctx context.Context, image string) error {
	e.logf("building the operator image; the first build takes a few minutes")
	archive := filepath.Join(e.root, "dist", "operator.tar")
	if _, err := e.run(ctx, nil, "make", "-C", e.root, "image", "IMG="+image,
		"IMAGE_ARCHIVE="+archive, "ARCHITECTURES="+runtime.GOARCH); err != nil {
		return err
	}
	return e.LoadImage(ctx, archive)
}

// LoadImage loads an image archive into the cluster.
func (e *Environment) LoadImage(ctx context.Context, archive string) error {
	var err error
	switch {
	case e.contextName == "":
		_, err = e.cluster(ctx, "load", archive)
	case isKind(e.contextName):
		_, err = e.run(ctx, nil, "kind", "load", "image-archive", archive, "--name", strings.TrimPrefix(e.contextName, "kind-"))
	default:
		err = errors.New("set INBOX_IMAGE to an image of the operator that this cluster can pull")
	}
	return err
}

// Install installs the operator as a user would, and waits until it is ready.
func (e *Environment) Install(ctx context.Context) error {
	e.logf("installing the operator")
	e.installed = true
	if _, err := e.Kubectl(ctx, "apply", "--server-side", "-f", e.Manifest()); err != nil {
		return err
	}
	if _, err := e.Kubectl(ctx, "wait", "--for=condition=Established", "--timeout=60s", definition); err != nil {
		return err
	}
	if _, err := e.Kubectl(ctx, "-n", Namespace, "rollout", "status", "--timeout=180s", deployment); err != nil {
		logs, _ := e.Kubectl(ctx, "-n", Namespace, "describe", "pods")
		return fmt.Errorf("%w\n%s", err, logs)
	}
	return nil
}

// Kubectl runs kubectl as the cluster's administrator and returns its output.
func (e *Environment) Kubectl(ctx context.Context, arguments ...string) (string, error) {
	return e.KubectlWith(ctx, "", arguments...)
}

// KubectlWith is Kubectl with a standard input.
func (e *Environment) KubectlWith(ctx context.Context, input string, arguments ...string) (string, error) {
	return e.run(ctx, strings.NewReader(input), e.kubectl, append([]string{"--kubeconfig", e.Kubeconfig}, arguments...)...)
}

// Apply applies a manifest.
func (e *Environment) Apply(ctx context.Context, namespace, manifest string) error {
	_, err := e.KubectlWith(ctx, manifest, "-n", namespace, "apply", "-f", "-")
	return err
}

// PutSecret creates or replaces a Secret with one key. The value is passed on standard input to keep
// it out of the process list.
func (e *Environment) PutSecret(ctx context.Context, namespace, name, key, value string) error {
	return e.Apply(ctx, namespace,
		fmt.Sprintf("apiVersion: v1\nkind: Secret\nmetadata: {name: %s}\nstringData: {%s: %q}\n", name, key, value))
}

// cluster runs a command of hack/cluster, whose progress goes to the log.
func (e *Environment) cluster(ctx context.Context, arguments ...string) (string, error) {
	output, err := capture(clusterCommand(ctx, e.root, append(arguments, "--dir", e.directory)...), e.log)
	return strings.TrimSpace(output), err
}

func clusterCommand(ctx context.Context, root string, arguments ...string) *exec.Cmd {
	command := exec.CommandContext(ctx, "go", append([]string{"run", "."}, arguments...)...) // #nosec G204 -- our own commands
	command.Dir = filepath.Join(root, "hack", "cluster")
	return command
}

func (e *Environment) run(ctx context.Context, input io.Reader, name string, arguments ...string) (string, error) {
	command := exec.CommandContext(ctx, name, arguments...) // #nosec G204 -- our own commands
	command.Stdin = input
	return capture(command, nil)
}

// capture returns the command's standard output. Standard error is copied to progress, if that is not
// nil, and included in the error.
func capture(command *exec.Cmd, progress io.Writer) (string, error) {
	var output, stderr bytes.Buffer
	command.Stdout, command.Stderr = &output, io.Writer(&stderr)
	if progress != nil {
		command.Stderr = io.MultiWriter(&stderr, progress)
	}
	if err := command.Run(); err != nil {
		return output.String(), fmt.Errorf("%s: %w\n%s%s", strings.Join(command.Args, " "), err, output.String(), stderr.String())
	}
	return output.String(), nil
}
