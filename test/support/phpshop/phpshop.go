// Package phpshop runs the Symfony Messenger application in test/e2e/testdata/shop, with the php on PATH
// and the Symfony that SYMFONY_AUTOLOAD names.
package phpshop

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/checkout"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// commandTimeout ends a worker whose message never arrives.
const commandTimeout = 2 * time.Minute

// Shop is one installation of the application. An order's number is also its message id.
type Shop struct {
	// DatabaseURL names the database of the inbox, the shipments and the transport "failed".
	DatabaseURL string
	// AMQPDSN is Symfony's DSN of the transport "orders". If empty, that transport uses Doctrine.
	AMQPDSN string
	// MaxRetries is the max_retries of "orders".
	MaxRetries int
	// Retention is Symfony's inbox.retention, in whole seconds.
	Retention time.Duration
}

// Run runs console.php, whose first lines list the commands. An error includes the output.
func (s Shop) Run(ctx context.Context, args ...string) error {
	root, err := checkout.Root()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	script := filepath.Join(root, "test", "e2e", "testdata", "shop", "console.php")
	cmd := exec.CommandContext(ctx, "php", append([]string{script}, args...)...)
	cmd.Env = append(os.Environ(),
		"DATABASE_URL="+s.DatabaseURL,
		"AMQP_DSN="+s.AMQPDSN,
		fmt.Sprintf("MAX_RETRIES=%d", s.MaxRetries),
		fmt.Sprintf("INBOX_RETENTION=%.0f", s.Retention.Seconds()))
	output, err := cmd.CombinedOutput()
	if ctx.Err() != nil {
		err = ctx.Err() // A timeout must not look like --kill-after-commit.
	}
	if err != nil {
		return fmt.Errorf("console.php %v: %w\n%s", args, err, output)
	}
	return nil
}

// Console is like Run, but requires the command to succeed.
func (s Shop) Console(t *testing.T, args ...string) {
	t.Helper()
	must.Succeed(t, s.Run(t.Context(), args...))
}

// Ship sends and handles a new order, which runs the garbage collection.
func (s Shop) Ship(t *testing.T, order string) {
	t.Helper()
	s.Console(t, "send", order)
	s.Console(t, "consume", "orders")
}

// RetryFailed consumes the only message of the failure queue.
func (s Shop) RetryFailed(t *testing.T) {
	t.Helper()
	must.Equal(t, s.FailedMessages(t), 1, "failed messages before the retry")
	s.Console(t, "consume", "failed")
	must.Equal(t, s.FailedMessages(t), 0, "failed messages after the retry")
}

// FailedMessages counts the messages in the failure queue.
func (s Shop) FailedMessages(t *testing.T) int {
	t.Helper()
	return pgtest.ValueAt[int](t, s.DatabaseURL, "SELECT count(*) FROM messenger_messages WHERE queue_name = 'failed'")
}

// Shipments counts how often an order was shipped.
func (s Shop) Shipments(t *testing.T, order string) int {
	t.Helper()
	return pgtest.ValueAt[int](t, s.DatabaseURL, "SELECT count(*) FROM shipments WHERE order_number = $1", order)
}

// HasRecord reports whether the inbox has a record of an order.
func (s Shop) HasRecord(t *testing.T, order string) bool {
	t.Helper()
	return pgtest.ValueAt[bool](t, s.DatabaseURL, "SELECT EXISTS (SELECT FROM messenger_inbox WHERE message_id = $1)", order)
}
