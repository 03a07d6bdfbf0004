package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/messaginginbox/operator/test/support/environment"
)

const namespace = "demo"

func (d *demo) runInCluster(ctx context.Context) (err error) {
	env, err := environment.Up(ctx, "demo", os.Stderr)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, env.Down(context.WithoutCancel(ctx))) }()
	url, err := environment.ViaService(env.Postgres.URL(database))
	if err != nil {
		return err
	}
	if err = env.CreateNamespace(ctx, namespace); err != nil {
		return err
	}
	if err = env.PutSecret(ctx, namespace, "database", "url", url); err != nil {
		return err
	}
	if err = d.play(ctx, env.Postgres, clusterDriver{d, env}); err != nil {
		return err
	}
	return d.finish(ctx, env.Postgres, "make demo", map[string]string{
		"KUBECONFIG": env.Kubeconfig,
		"PATH":       "$PATH:" + filepath.Dir(env.KubectlPath()),
	})
}

type clusterDriver struct {
	*demo
	env *environment.Environment
}

func (c clusterDriver) start(ctx context.Context, manifest string) (int, error) {
	err := c.apply(ctx, manifest, "jsonpath={.status.pruning.lastRun.job}", "condition=RecordsRenewed", "condition=Ready")
	if err != nil {
		return 0, err
	}
	if err = c.show(ctx, "get", "inbox"); err != nil {
		return 0, err
	}
	renewed, err := c.env.Kubectl(ctx, "-n", namespace, "get", "inbox/orders",
		"-o", "jsonpath={.status.pruning.lastRun.scan.recordsRenewed}")
	if err != nil {
		return 0, err
	}
	c.indent("Records renewed, from status.pruning.lastRun: " + renewed)
	return strconv.Atoi(strings.TrimSpace(renewed))
}

func (c clusterDriver) prune(ctx context.Context, _ string) error {
	args := []string{"prune", "orders", "--now", "-n", namespace}
	cmd := exec.CommandContext(ctx, c.binary, args...)
	cmd.Args[0] = "kubectl-inbox" // Under this name, the binary is the plugin.
	cmd.Env = append(os.Environ(), "KUBECONFIG="+c.env.Kubeconfig)
	output, err := cmd.CombinedOutput()
	c.indent("$ kubectl inbox " + strings.Join(args, " ") + "\n" + string(output))
	return err
}

func (c clusterDriver) refuse(ctx context.Context, manifest string) error {
	if err := c.apply(ctx, manifest, "condition=RetentionSafe=False"); err != nil {
		return err
	}
	if err := c.show(ctx, "get", "inbox"); err != nil {
		return err
	}
	message, err := c.env.Kubectl(ctx, "-n", namespace, "get", "inbox/orders",
		"-o", `jsonpath={.status.conditions[?(@.type=="RetentionSafe")].message}`)
	c.indent(message)
	return err
}

// apply applies the manifest and waits for each "kubectl wait --for" expression.
func (c clusterDriver) apply(ctx context.Context, manifest string, expressions ...string) error {
	if err := c.env.Apply(ctx, namespace, manifest); err != nil {
		return err
	}
	for _, expression := range expressions {
		if _, err := c.env.Kubectl(ctx, "-n", namespace, "wait", "--for="+expression, "--timeout=3m", "inbox/orders"); err != nil {
			return errors.Join(err, c.show(ctx, "describe", "inbox,pods"))
		}
	}
	return nil
}

// show prints a kubectl command and its output.
func (c clusterDriver) show(ctx context.Context, args ...string) error {
	args = append(args, "-n", namespace)
	output, err := c.env.Kubectl(ctx, args...)
	c.indent("$ kubectl " + strings.Join(args, " ") + "\n" + output)
	return err
}
