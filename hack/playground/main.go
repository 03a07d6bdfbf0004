// Command playground leaves up what docs/tutorial.md begins with, until Ctrl-C: a cluster that
// has the operator's image but not the operator, and a PostgreSQL that its pods reach.
// dist/playground.env tells a shell where they are.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/messaginginbox/operator/test/support/environment"
)

const database = "shop"

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "playground:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) (err error) {
	env, err := environment.Prepare(ctx, "playground", os.Stderr)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, env.Down(context.WithoutCancel(ctx))) }()
	if err = env.Postgres.CreateDatabase(ctx, database); err != nil {
		return err
	}
	kubectl, err := exec.LookPath(env.KubectlPath())
	if err != nil {
		return err
	}
	variables := filepath.Join(env.Root(), "dist", "playground.env")
	if err = os.WriteFile(variables, []byte(exports(env, kubectl)), 0o600); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.Remove(variables)) }()
	fmt.Println("\nLeave this running until you are done, then press Ctrl-C. In a second terminal, in this folder:\n\n    . dist/playground.env")
	<-ctx.Done()
	fmt.Println("\nRemoving the cluster and the database. This takes a few seconds.")
	return nil
}

// exports are the variables of the tutorial. Our kubectl comes last on PATH: a user's own is the better one.
func exports(env *environment.Environment, kubectl string) string {
	return fmt.Sprintf("export KUBECONFIG='%s'\nexport DATABASE_URL='%s'\nexport PATH=\"%s:$PATH:%s\"\n",
		env.Kubeconfig, env.Postgres.URL(database), filepath.Join(env.Root(), "bin"), filepath.Dir(kubectl))
}
