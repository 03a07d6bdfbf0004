package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/messaginginbox/operator/test/faults/brokers"
)

// Redelivery settings of the pruning scenarios, scaled from hours to seconds. loop.manifest
// declares the same values.
const (
	loopRedeliverTimeout = 2 * time.Second
	loopClaimInterval    = 200 * time.Millisecond
	loopHeartbeat        = 5 * time.Second // a busy machine can delay heartbeats
	loopRetryDelay       = time.Second
	loopMaxRetries       = 2
	loopMaxDowntime      = 3 * time.Second
	loopOrders           = 6 // per cycle; also bounds the pending entries in Redis
)

// loop injects faults while records are pruned. In each cycle workers lose acknowledgements, all
// workers are down for a time, and then one worker drains the queue.
type loop struct {
	inbox  *inboxCLI
	cycles int
}

// manifest writes a resource with the loop's settings and the given retention, and returns its path.
func (l loop) manifest(kind brokers.Kind, period time.Duration) (string, error) {
	settings := map[brokers.Kind]string{
		brokers.RabbitMQ: fmt.Sprintf("type: amqp\n    redelivery: {heartbeat: %s", loopHeartbeat),
		brokers.RedisStreams: fmt.Sprintf("type: redis\n    redelivery: {redeliverTimeout: %s, claimInterval: %s, maxPending: %d",
			loopRedeliverTimeout, loopClaimInterval, loopOrders),
		brokers.Doctrine: fmt.Sprintf("type: doctrine\n    scan: false\n    redelivery: {redeliverTimeout: %s, checkDelayedInterval: 0s",
			loopRedeliverTimeout),
	}
	text := fmt.Sprintf(`apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata: {name: loop}
spec:
  database: {secretRef: {name: database}}
  retention: {applicationPeriod: 7d, period: %s, marginPercent: 0}
  redelivery: {maxDowntime: %s, maxHandlerTime: 200ms, lostAcks: 1}
  discardsFailedMessages: true
  transports:
  - name: %s
    %s, retryStrategy: {maxRetries: %d, delay: %s, multiplier: 2, jitter: 0}}
`, period, loopMaxDowntime, transport, settings[kind], loopMaxRetries, loopRetryDelay)
	path := filepath.Join(l.inbox.dir, fmt.Sprintf("%s-%s.yaml", kind, period))
	return path, os.WriteFile(path, []byte(text), 0o600)
}

// required returns the window that the operator computes for the loop.
func (l loop) required(ctx context.Context, kind brokers.Kind) (time.Duration, error) {
	path, err := l.manifest(kind, time.Hour)
	if err != nil {
		return 0, err
	}
	return l.inbox.required(ctx, path)
}

// evaluation is the result of "inbox check" for one retention.
type evaluation struct {
	required, retention time.Duration
	manifest            string
	reason              string
	code                int
}

// evaluate runs "inbox check" with a retention of the required window plus offset.
func (l loop) evaluate(ctx context.Context, a *application, offset time.Duration) (evaluation, error) {
	required, err := l.required(ctx, a.kind)
	if err != nil {
		return evaluation{}, err
	}
	path, err := l.manifest(a.kind, required+offset)
	if err != nil {
		return evaluation{}, err
	}
	reason, code, err := l.inbox.retentionSafe(ctx, a.url, path)
	return evaluation{required: required, retention: required + offset, manifest: path, reason: reason, code: code}, err
}

// justAbove prunes with a retention one second above the required window.
func (l loop) justAbove(ctx context.Context, a *application) (check, error) {
	eval, err := l.evaluate(ctx, a, time.Second)
	if err != nil {
		return check{}, err
	}
	var deleted atomic.Int64
	// With a broker, runs scan the unused queue table, and so wait for three marks.
	deadline := time.Now().Add(3*eval.retention + 2*time.Minute)
	awaitsDeletion := func() bool { return deleted.Load() == 0 && time.Now().Before(deadline) }
	err = a.whilePruning(ctx, time.Second, func(ctx context.Context) error {
		report, failure := l.inbox.prune(ctx, a.url, eval.manifest)
		deleted.Add(int64(report.RowsDeleted))
		if failure == nil && report.code != exitDone {
			failure = fmt.Errorf("inbox prune: %s, %s", report.Result, report.Reason)
		}
		return failure
	}, l.cycles, awaitsDeletion)
	if err != nil {
		return check{}, err
	}
	sum, err := a.totals(ctx)
	skipped, latest := a.redeliveries()
	// A busy machine can exceed the declared downtime, so only duplicates within the window count.
	tooEarly := a.handledAgainWithin(eval.required)
	return newCheck("pruning on, retention just above the required window",
		"inbox check passes, records are pruned, and every redelivery within the window is skipped",
		eval.code == exitDone && deleted.Load() > 0 && skipped > 0 && tooEarly == 0 && sum.lost == 0,
		"required %s, retention %s, inbox check: %s; records pruned: %d; redeliveries skipped: %d, up to %s after the commit; "+
			"duplicated: %d (%d within the window); lost: %d",
		eval.required, eval.retention, eval.reason, deleted.Load(), skipped, latest.Round(100*time.Millisecond),
		sum.duplicated, tooEarly, sum.lost), err
}

// justBelow asks the operator to prune with a retention one second too short.
func (l loop) justBelow(ctx context.Context, a *application) (check, error) {
	eval, err := l.evaluate(ctx, a, -time.Second)
	if err != nil {
		return check{}, err
	}
	_, err = a.db.Exec(ctx, `INSERT INTO messenger_inbox
		SELECT $1, 'old-' || n, localtimestamp - interval '1 day' FROM generate_series(1, 10) n`, transport)
	if err != nil {
		return check{}, err
	}
	report, err := l.inbox.prune(ctx, a.url, eval.manifest)
	if err != nil {
		return check{}, err
	}
	sum, err := a.totals(ctx)
	return newCheck("retention just below the required window",
		"inbox check and inbox prune refuse; nothing is deleted",
		eval.code == exitUnready && eval.reason == "False/TooShort" && report.code == exitRefused &&
			report.Reason == "TooShort" && sum.records == 10,
		"required %s, retention %s; inbox check: %s, exit code %d; inbox prune: %s, %s, exit code %d; %d of 10 old records remain",
		eval.required, eval.retention, eval.reason, eval.code, report.Result, report.Reason, report.code, sum.records), err
}

// bypassed deletes records with plain SQL and a retention that is too short. It is the negative
// control, showing that the scenarios can detect duplicates.
func (l loop) bypassed(ctx context.Context, a *application) (check, error) {
	const retention = time.Second
	conn, err := a.connect(ctx, "bypass")
	if err != nil {
		return check{}, err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	err = a.whilePruning(ctx, 100*time.Millisecond, func(ctx context.Context) error {
		_, failure := conn.Exec(ctx, `DELETE FROM messenger_inbox
			WHERE handled_at < clock_timestamp() AT TIME ZONE 'UTC' - make_interval(secs => $1)`, retention.Seconds())
		return failure
	}, 1, func() bool { return false })
	if err != nil {
		return check{}, err
	}
	sum, err := a.totals(ctx)
	return newCheck("operator bypassed: DELETE with a retention of "+retention.String(),
		"duplicate effects occur (negative control)", sum.duplicated > 0 && sum.lost == 0,
		"%d of %d orders have more than one effect", sum.duplicated, sum.orders), err
}
