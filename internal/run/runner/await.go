package runner

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/run/runconfig"
)

// connectInterval is the delay between the attempts of AwaitDatabase.
const connectInterval = 500 * time.Millisecond

// AwaitDatabase waits up to limit while the database is unreachable, as it is until the mesh proxy
// of a new pod has started. Any other failure, such as a wrong password, ends the wait. The run that
// follows reports the failure. limit may cut an attempt short. That is harmless, because the run
// connects again. The first retry is announced on out.
func AwaitDatabase(ctx context.Context, env runconfig.Connections, limit time.Duration, out io.Writer) {
	if limit <= 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for first := true; ; first = false {
		conn, err := connect(ctx, env, postgres.Limits{ApplicationName: "messaging-inbox job"})
		if err == nil {
			_ = conn.Close(ctx) // No transaction is open.
			return
		}
		failure := postgres.Classify(err)
		if failure.Reason != errclass.ReasonUnreachable {
			return
		}
		if first {
			_, _ = fmt.Fprintf(out, "Retrying for up to %s: %s\n", limit, failure.Message)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(connectInterval):
		}
	}
}
