// Package apiserver runs a real Kubernetes API server for tests. There is no kubelet or controller
// manager, so pods never start.
package apiserver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/messaginginbox/operator/test/support/checkout"
	"github.com/messaginginbox/operator/test/support/process"
)

// startTimeout replaces envtest's default of 20 seconds, which is too short on a busy machine.
const startTimeout = 5 * time.Minute

// Start starts an API server with the operator's CRD installed. The caller must stop the environment.
func Start() (*envtest.Environment, *rest.Config, error) {
	crds, err := crdDir()
	if err != nil {
		return nil, nil, err
	}
	return StartWith(crds)
}

// crdDir returns the directory that contains the operator's CRD.
func crdDir() (string, error) {
	root, err := checkout.Root()
	return filepath.Join(root, "config", "crd", "bases"), err
}

// StartWith is like Start, but installs only the CRDs in the given files or directories.
func StartWith(crds ...string) (*envtest.Environment, *rest.Config, error) {
	environment := &envtest.Environment{
		CRDDirectoryPaths: crds, ErrorIfCRDPathMissing: true,
		ControlPlaneStartTimeout: startTimeout, ControlPlaneStopTimeout: startTimeout,
	}
	if err := choosePorts(&environment.ControlPlane); err != nil {
		return nil, nil, err
	}
	config, err := environment.Start()
	if err != nil { // the server may be running, for example if it rejected the CRD
		err = fmt.Errorf("start the API server from KUBEBUILDER_ASSETS (see CONTRIBUTING.md): %w", err)
		return nil, nil, errors.Join(err, environment.Stop())
	}
	config.QPS = -1 // many tests share one client, so disable rate limiting
	return environment, config, nil
}

// choosePorts assigns reserved ports to the control plane. By default envtest picks ephemeral
// ports, which an outgoing connection can take before the server binds them.
func choosePorts(servers *envtest.ControlPlane) error {
	const host = "127.0.0.1"
	ports, err := process.FreePorts(context.Background(), host, 3)
	if err != nil {
		return err
	}
	address := func(n int) string { return net.JoinHostPort(host, strconv.Itoa(ports[n])) }
	serving := &servers.GetAPIServer().SecureServing
	serving.Address, serving.Port = host, strconv.Itoa(ports[0])
	servers.Etcd = &envtest.Etcd{URL: &url.URL{Scheme: "http", Host: address(1)}}
	servers.Etcd.Configure().Set("listen-peer-urls", "http://"+address(2))
	return nil
}

// Client returns a client whose scheme contains the types that the add functions register.
func Client(config *rest.Config, add ...func(*runtime.Scheme) error) (client.Client, error) {
	scheme := runtime.NewScheme()
	for _, types := range add {
		if err := types(scheme); err != nil {
			return nil, fmt.Errorf("registering types: %w", err)
		}
	}
	return client.New(config, client.Options{Scheme: scheme})
}
