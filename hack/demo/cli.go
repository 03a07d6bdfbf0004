package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"

	"github.com/messaginginbox/operator/test/support/pgtest"
)

const exitRefused = 4

var renewedLine = regexp.MustCompile(`Records renewed: (\d+)`)

func (d *demo) runWithCLI(ctx context.Context) (err error) {
	d.printf("The demo runs without a cluster. The command \"inbox prune\" stands in for the\n" +
		"operator, whose hourly Job runs the same code.")
	server, err := pgtest.Start(ctx, pgtest.Options{})
	if err != nil {
		return fmt.Errorf("start PostgreSQL: %w", err)
	}
	defer func() { err = errors.Join(err, server.Stop()) }()
	if err = d.play(ctx, server, cliDriver{d}); err != nil {
		return err
	}
	return d.finish(ctx, server, "make demo CLI=1", map[string]string{
		"INBOX_DATABASE_URL": server.URL(database),
		"KUBECONFIG":         os.DevNull, // keeps the tutorial's commands away from the user's own cluster
	})
}

type cliDriver struct{ *demo }

func (c cliDriver) start(ctx context.Context, manifest string) (int, error) {
	output, err := c.run(ctx, manifest)
	if err != nil {
		return 0, err
	}
	match := renewedLine.FindStringSubmatch(output)
	if match == nil {
		return 0, errors.New("the run reported no renewal")
	}
	return strconv.Atoi(match[1])
}

func (c cliDriver) prune(ctx context.Context, manifest string) error {
	_, err := c.run(ctx, manifest)
	return err
}

// run prints and returns the output of inbox prune.
func (c cliDriver) run(ctx context.Context, manifest string) (string, error) {
	cmd := exec.CommandContext(ctx, c.binary, "prune", "-f", "-")
	cmd.Env = append(os.Environ(), "INBOX_DATABASE_URL="+c.shop.DatabaseURL)
	cmd.Stdin = strings.NewReader(manifest)
	output, err := cmd.CombinedOutput()
	c.indent("$ inbox prune -f inbox.yaml\n" + string(output))
	return string(output), err
}

func (c cliDriver) refuse(ctx context.Context, manifest string) error {
	err := c.prune(ctx, manifest)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == exitRefused {
		return nil
	}
	return errors.Join(errors.New("the unsafe retention was not refused"), err)
}
