// Package environment starts a Kubernetes cluster, a PostgreSQL server that its pods can reach, and
// the operator, for the demo and the end-to-end tests.
//
// The cluster is the local node of hack/cluster. An existing cluster is used only if
// INBOX_TEST_CONTEXT names its kubeconfig context. Unless that cluster is kind, also set INBOX_IMAGE
// to an operator image that it can pull, and INBOX_HOST_ADDRESS to this host's address for pods.
package environment

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"github.com/messaginginbox/operator/test/support/checkout"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// Namespace is where config/default installs the operator.
const Namespace = "messaging-inbox-system"

const (
	deployment      = "deployment/messaging-inbox-manager"
	definition      = "crd/messaginginboxes.messaginginbox.dev"
	contextVariable = "INBOX_TEST_CONTEXT"
)

// Environment is a running cluster and database.
type Environment struct {
	// Kubeconfig is the path of the administrator's kubeconfig.
	Kubeconfig string
	// Postgres is a server that pods can reach.
	Postgres *pgtest.Server

	root        string
	kubectl     string
	contextName string // of an existing cluster; empty for the local node
	address     string // of this host, as pods see it
	directory   string // state directory of the local node
	log         io.Writer
	installed   bool // whether this run installed the operator

	mu         sync.Mutex
	namespaces []string // created by this run
}

// Up starts an environment and writes its progress to log. On an error it cleans up; otherwise the
// caller must call Down. Environments with different names or checkouts can run concurrently.
func Up(ctx context.Context, name string, log io.Writer) (*Environment, error) {
	e, err := Prepare(ctx, name, log)
	if err != nil {
		return nil, err
	}
	if err := e.Install(ctx); err != nil {
		return nil, errors.Join(err, e.Down(context.WithoutCancel(ctx)))
	}
	return e, nil
}

// Prepare is like Up, but only loads the operator's image and writes Manifest.
func Prepare(ctx context.Context, name string, log io.Writer) (_ *Environment, err error) {
	root, err := checkout.Root()
	if err != nil {
		return nil, err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return nil, fmt.Errorf("finding the cache directory: %w", err)
	}
	name = fmt.Sprintf("cluster-%s-%08x", name, crc32.ChecksumIEEE([]byte(root)))
	e := &Environment{
		root: root, log: log, contextName: os.Getenv(contextVariable),
		directory: filepath.Join(cache, "messaginginbox-operator", name),
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, e.Down(context.WithoutCancel(ctx)))
		}
	}()
	if e.contextName == "" {
		err = e.startNode(ctx)
	} else {
		err = e.useContext(ctx)
	}
	if err != nil {
		return nil, err
	}
	if e.Postgres, err = e.StartPostgres(ctx); err != nil {
		return nil, fmt.Errorf("start PostgreSQL: %w", err)
	}
	if err = e.loadOperator(ctx); err != nil {
		return nil, err
	}
	return e, nil
}

// Down stops the local node and PostgreSQL. In an existing cluster, it deletes the operator and the
// namespaces that this run created.
func (e *Environment) Down(ctx context.Context) error {
	var failures []error
	if e.contextName == "" {
		failures = append(failures, e.stopNode(ctx))
	} else {
		failures = append(failures, e.leaveContext(ctx))
	}
	if e.Postgres != nil {
		failures = append(failures, e.Postgres.Stop())
	}
	return errors.Join(failures...)
}

// KubectlPath returns the path of the kubectl binary for the cluster.
func (e *Environment) KubectlPath() string { return e.kubectl }

// Root returns the root directory of the repository.
func (e *Environment) Root() string { return e.root }

func (e *Environment) logf(format string, arguments ...any) {
	_, _ = fmt.Fprintf(e.log, format+"\n", arguments...)
}

// Manifest is the path of the manifest that installs the operator.
func (e *Environment) Manifest() string { return filepath.Join(e.root, "dist", "install.yaml") }

func (e *Environment) startNode(ctx context.Context) error {
	if err := e.stopNode(ctx); err != nil { // left over from a crash
		return err
	}
	output, err := e.cluster(ctx, "up")
	if err != nil {
		return err
	}
	e.Kubeconfig = strings.TrimPrefix(output, "KUBECONFIG=")
	binaries, err := e.cluster(ctx, "binaries")
	if err != nil {
		return err
	}
	e.kubectl = filepath.Join(binaries, "kubectl")
	e.address, err = e.cluster(ctx, "gateway")
	return err
}

func (e *Environment) stopNode(ctx context.Context) error {
	if _, err := os.Stat(e.directory); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	_, err := e.cluster(ctx, "down")
	return err
}

// useContext copies the selected context to a private kubeconfig, so that the user's current context
// never matters. It refuses a cluster that has the CRD, because Down deletes the CRD.
func (e *Environment) useContext(ctx context.Context) (err error) {
	e.logf("using the cluster of context %s", e.contextName)
	if e.kubectl, err = exec.LookPath("kubectl"); err != nil {
		return err
	}
	config, err := e.run(ctx, nil, e.kubectl, "config", "view", "--minify", "--flatten", "--context", e.contextName)
	if err != nil {
		return err
	}
	file, err := os.CreateTemp("", "kubeconfig-")
	if err != nil {
		return err
	}
	e.Kubeconfig = file.Name()
	_, err = file.WriteString(config)
	if err = errors.Join(err, file.Close()); err != nil {
		return err
	}
	found, err := e.Kubectl(ctx, "get", "--ignore-not-found", "--output=name", definition)
	if err != nil {
		return err
	}
	if strings.TrimSpace(found) != "" {
		return fmt.Errorf("context %s already has the operator's CRD, and cleanup would delete every MessagingInbox: unset %s",
			e.contextName, contextVariable)
	}
	return e.findAddress(ctx)
}

func (e *Environment) leaveContext(ctx context.Context) error {
	var failures []error
	if len(e.namespaces) > 0 {
		_, err := e.Kubectl(ctx, append([]string{"delete", "--ignore-not-found", "namespace"}, e.namespaces...)...)
		failures = append(failures, err)
	}
	if e.installed {
		_, err := e.Kubectl(ctx, "delete", "--ignore-not-found", "-f", e.Manifest())
		failures = append(failures, err)
	}
	if e.Kubeconfig != "" {
		failures = append(failures, os.Remove(e.Kubeconfig))
	}
	return errors.Join(failures...)
}

func isKind(contextName string) bool { return strings.HasPrefix(contextName, "kind-") }

// findAddress determines the address at which the pods of an existing cluster reach this host.
func (e *Environment) findAddress(ctx context.Context) error {
	if e.address = os.Getenv("INBOX_HOST_ADDRESS"); e.address != "" {
		return nil
	}
	if !isKind(e.contextName) {
		return errors.New("set INBOX_HOST_ADDRESS to the IPv4 address at which the cluster's pods reach this host")
	}
	output, err := e.run(ctx, nil, "docker", "network", "inspect", "--format", "{{range .IPAM.Config}}{{.Gateway}}\n{{end}}", "kind")
	for address := range strings.FieldsSeq(output) {
		if !strings.Contains(address, ":") {
			e.address = address
		}
	}
	return err
}

// StartPostgres starts a server that pods can reach. The caller must stop it.
func (e *Environment) StartPostgres(ctx context.Context) (*pgtest.Server, error) {
	return pgtest.Start(ctx, pgtest.Options{
		ListenAddress: e.address,
		HBA:           []string{"host all all 0.0.0.0/0 scram-sha-256"},
	})
}
