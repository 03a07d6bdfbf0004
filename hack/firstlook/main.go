// Command firstlook shows what the operator decides in less than a minute and without a
// cluster: it starts a PostgreSQL of its own, runs the program "inbox" on a small
// configuration, and removes everything at the end. "make first-look" builds inbox and puts it on
// PATH first; the working directory is the root of the repository.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"syscall"

	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// scene is a title and the commands below it, as a user would type them.
type scene struct {
	title    string
	commands []string
}

// seed adds 1000 records of today, 1000 of last month, and a failed message of last month.
const seed = symfony.MessagesTable + `;
INSERT INTO messenger_inbox
SELECT 'async', md5(n::text), (now() AT TIME ZONE 'utc') - n % 2 * interval '30 days' FROM generate_series(1, 2000) n;
INSERT INTO messenger_messages (headers, body, queue_name, created_at)
VALUES (json_build_object('message_id', md5('1')), '{}', 'failed', now() - interval '30 days')`

var beforeTheTable = []scene{
	{"The application's configuration becomes a manifest", []string{
		"cat docs/examples/first-look/messenger.yaml",
		"inbox import docs/examples/first-look/messenger.yaml --name shop > $WORK/inbox.yaml",
	}},
	{"The window: how late a message can be redelivered. The failure queue is scanned, so it needs no maxAge", []string{
		"inbox window -f $WORK/inbox.yaml",
	}},
	{"The table is planned, then made, in the database that INBOX_DATABASE_URL names", []string{
		"inbox migrate -f $WORK/inbox.yaml --dry-run",
		"inbox migrate -f $WORK/inbox.yaml",
	}},
}

var afterIt = []scene{
	{"The table has 1000 new and 1000 expired records. The message of one expired record is in the failure queue", []string{
		"inbox check -f $WORK/inbox.yaml",
	}},
	{"The first run renews that record, so that neither pruning nor Symfony deletes it", []string{
		"inbox prune -f $WORK/inbox.yaml",
	}},
	{"After the initial hold, a run deletes the other 999", []string{
		"inbox prune -f $WORK/inbox.yaml --dry-run",
	}},
	{"Without the scan, nothing limits how long a record is needed, and pruning is refused", []string{
		`{ cat $WORK/inbox.yaml; echo '      scan: false'; } | inbox prune -f - || echo "exit code $?"`,
	}},
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "firstlook:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, output io.Writer) (err error) {
	work, err := os.MkdirTemp("", "first-look-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(work)) }()
	server, err := pgtest.Start(ctx, pgtest.Options{})
	if err != nil {
		return fmt.Errorf("start PostgreSQL: %w", err)
	}
	defer func() { err = errors.Join(err, server.Stop()) }()
	if err = server.CreateDatabase(ctx, "shop"); err != nil {
		return err
	}
	variables := []string{"WORK=" + work, "INBOX_DATABASE_URL=" + server.URL("shop")}
	if err = play(ctx, output, variables, beforeTheTable); err != nil {
		return err
	}
	if err = server.Exec(ctx, "shop", seed); err != nil {
		return err
	}
	if err = play(ctx, output, variables, afterIt); err != nil {
		return err
	}
	_, err = fmt.Fprintln(output, "\nEverything that was started is removed now. \"make demo\" shows the operator itself, in a real cluster.")
	return err
}

// play shows each command and what it prints, and ends with the first one that fails.
func play(ctx context.Context, output io.Writer, variables []string, scenes []scene) error {
	for _, scene := range scenes {
		_, _ = fmt.Fprintf(output, "\n\n# %s\n", scene.title)
		for _, line := range scene.commands {
			_, _ = fmt.Fprintf(output, "\n$ %s\n", line)
			command := exec.CommandContext(ctx, "bash", "-c", line) // #nosec G204 -- the commands above
			command.Env = append(os.Environ(), variables...)
			command.Stdout, command.Stderr = output, output
			if err := command.Run(); err != nil {
				return fmt.Errorf("%s: %w", line, err)
			}
		}
	}
	return nil
}
