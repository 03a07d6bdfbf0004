// Command demo retries an old failed message twice: Symfony alone ships its order again, and with
// the operator the message is skipped. The demo uses the CLI instead if the host cannot run a
// Kubernetes node, or would have to compile Kubernetes unasked. Run it with "make demo", which
// also builds bin/inbox.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/messaginginbox/operator/test/support/environment"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func main() {
	keep := flag.Bool("keep", false, "keep the cluster and the database running until Ctrl-C; compiles Kubernetes if necessary")
	cli := flag.Bool("cli", false, "use the CLI instead of a cluster")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, *cli, *keep)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "demo:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, cli, keep bool) error {
	binary, err := filepath.Abs("bin/inbox")
	if err != nil {
		return err
	}
	d := &demo{out: os.Stdout, binary: binary, keep: keep}
	if cli {
		return d.runWithCLI(ctx)
	}
	d.printf("Checking whether this host can run a Kubernetes node.")
	err = environment.InstallRequirements(ctx, keep, os.Stderr)
	switch {
	case err == nil:
		return d.runInCluster(ctx)
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, environment.ErrNotPrebuilt):
		d.printf("No cluster is started, because %v.", err)
		d.epilogue = seeOperator
	default:
		d.printf("This host cannot run a Kubernetes node: %v", err)
	}
	return d.runWithCLI(ctx)
}

const seeOperator = `

To see the operator itself, run "make demo" again with a working micromamba,
mamba or conda on your PATH. Or compile Kubernetes, which takes half an hour:

    make demo KEEP=1`

// finish returns at once, unless -keep is set. Then it creates an empty database for the tutorial,
// writes the variables for a second shell to a file, and waits for Ctrl-C. command is the command
// line that repeats this demo.
func (d *demo) finish(ctx context.Context, server *pgtest.Server, command string, variables map[string]string) error {
	const file, tutorialDatabase = "dist/demo.env", "shop"
	if !d.keep {
		d.printf("\nCleaning up. To explore on your own, run: %s KEEP=1%s", command, d.epilogue)
		return nil
	}
	if err := server.CreateDatabase(ctx, tutorialDatabase); err != nil {
		return err
	}
	variables["DATABASE_URL"] = server.URL(tutorialDatabase)
	lines := []string{fmt.Sprintf(`export PATH="%s:$PATH"`, filepath.Dir(d.binary))}
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		lines = append(lines, fmt.Sprintf("export %s=%q", name, variables[name]))
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o750); err != nil {
		return err
	}
	if err := os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		return err
	}
	d.printf("\nRunning until Ctrl-C. In a second terminal, in this directory:\n\n    . %s", file)
	<-ctx.Done()
	return os.Remove(file)
}
