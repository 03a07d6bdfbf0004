// Command demo starts a cluster, PostgreSQL and the operator, and shows how renewal protects the
// inbox record of a 40-day-old failed message while expired records are deleted. It removes
// everything that it started, unless -keep is set.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/messaginginbox/operator/test/support/consumer"
	"github.com/messaginginbox/operator/test/support/environment"
)

const (
	namespace = "demo"
	patience  = 3 * time.Minute
)

func main() {
	keep := flag.Bool("keep", false, "leave the cluster and the database up; end them with Ctrl-C")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, *keep)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "demo:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, keep bool) (err error) {
	env, err := environment.Up(ctx, "demo", os.Stderr)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, env.Down(context.WithoutCancel(ctx))) }()
	d := demo{env: env}
	for _, act := range []func(context.Context) error{
		d.createDatabases, d.failOrder, d.renew, d.prune, d.collectGarbage, d.retry, d.applySamples,
	} {
		if err := act(ctx); err != nil {
			return err
		}
	}
	if !keep {
		fmt.Println("\nEverything that was started is removed now; \"go run ./hack/demo -keep\" leaves it up.")
		return nil
	}
	kubectl := "kubectl"
	if _, err := exec.LookPath(kubectl); err != nil {
		kubectl = env.KubectlPath() // the one that the demo itself uses
	}
	fmt.Printf("\nLeft up until Ctrl-C: %s --kubeconfig %s -n %s get inbox\n", kubectl, env.Kubeconfig, namespace)
	<-ctx.Done()
	return nil
}

type demo struct {
	env   *environment.Environment
	scene int
	shop  consumer.Shop
}

// title prints what comes next.
func (d *demo) title(text string) {
	d.scene++
	fmt.Printf("\n\n%d. %s\n\n", d.scene, text)
}

// show prints a kubectl command as a user would type it, and what it answers.
func (d *demo) show(ctx context.Context, arguments ...string) error {
	fmt.Printf("$ kubectl %s\n", quoted(arguments))
	output, err := d.env.Kubectl(ctx, arguments...)
	fmt.Println(output)
	return err
}

// quoted joins arguments so that a shell takes them for what they are.
func quoted(arguments []string) string {
	words := make([]string, 0, len(arguments))
	for _, argument := range arguments {
		if strings.ContainsAny(argument, " {}\"*$?@=[]\\") && !strings.HasPrefix(argument, "--") {
			argument = "'" + argument + "'"
		}
		words = append(words, argument)
	}
	return strings.Join(words, " ")
}

// quietly runs kubectl without showing it.
func (d *demo) quietly(ctx context.Context, arguments ...string) error {
	_, err := d.env.Kubectl(ctx, arguments...)
	return err
}

// wait shows and runs kubectl wait for a MessagingInbox.
func (d *demo) wait(ctx context.Context, name, condition string) error {
	return d.show(ctx, "-n", namespace, "wait", "--for="+condition, "inbox/"+name, "--timeout="+patience.String())
}

// plugin shows and runs a kubectl plugin command, using the binary from "make build".
func (d *demo) plugin(ctx context.Context, args ...string) error {
	args = append(args, "-n", namespace)
	fmt.Println("$ kubectl inbox", quoted(args))
	binary := filepath.Join(d.env.Root(), "bin", "inbox")
	cmd := exec.CommandContext(ctx, binary, append([]string{"kubectl"}, args...)...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+d.env.Kubeconfig)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("inbox %s: %w", args[0], err)
	}
	return nil
}
