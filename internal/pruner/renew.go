package pruner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/broker/queuesource"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/postgres"
)

// Renewal configures the renewal of records whose messages wait in a queue. Renewing a record sets
// its timestamp to the current time, so that it does not expire before its message is redelivered.
type Renewal struct {
	// Scan streams the waiting messages and returns the sources that it read, like queuescan.Scan.
	// It must not use the run's connection.
	Scan func(ctx context.Context, visit func(queuescan.Message) error) ([]queuesource.Source, error)
	// ScanUndeclared is called after Scan, for the queue tables that are not among the sources that Scan
	// has read, like queuescan.ScanOtherTables. It may be nil.
	ScanUndeclared func(ctx context.Context, read []string, visit func(queuescan.Message) error) ([]queuesource.Source, error)
	// ReadOutboxes is called after the scans, like queuescan.ReadOutboxes. Its result is only reported. It may be nil.
	ReadOutboxes func(ctx context.Context) (outboxes []queuescan.Outbox, unmeasured []string)
	// Rule turns scans into marks.
	Rule lease.Rule
	// MaxAge is the shortest declared maxAge of the scanned queues. It matters only if
	// Rule.RequiredByMaxAge is set.
	MaxAge time.Duration
	// FailureQueues are the transports that hold only failed messages. They affect only the advice in a report.
	FailureQueues []string
	// MaxDowntime is the age up to which an unreadable message in a work queue is ignored.
	MaxDowntime time.Duration
}

// ScanReport describes the renewal step of a run.
type ScanReport struct {
	// StartedAt is the start of the scan by the database's clock. It is zero unless the scan was stored.
	StartedAt time.Time `json:"startedAt,omitzero"`
	// RecordsRenewed is the number of records that were renewed, or would be in a dry run.
	RecordsRenewed int64 `json:"recordsRenewed"`
	// Problem says why the scan failed. If empty, the scan is complete.
	Problem string `json:"problem,omitempty"`
	// UnreadableMessagesAndSources counts the messages whose ids could not be read, the missing streams and
	// the other tables that could not be read. It is 0 unless these are the scan's only problem.
	UnreadableMessagesAndSources int64 `json:"unreadable,omitempty"`
	// MissedDeadline is the deadline by which the scan should have completed, if it was late.
	MissedDeadline time.Time `json:"missedDeadline,omitzero"`
	// PausedSince is the previous scan, if the pause met the deadline but exceeded lease.LongPause.
	PausedSince time.Time `json:"pausedSince,omitzero"`
	// Queues are the scanned queues, oldest message first.
	Queues []queuescan.Queue `json:"queues,omitempty"`
	// Outboxes are the outboxes that could be read, most overdue first.
	Outboxes []queuescan.Outbox `json:"outboxes,omitempty"`
}

// scanOutcome says what a scan means for the lease row.
type scanOutcome int

const (
	// scanFailed means that a queue failed, or a record that needed renewal was not renewed. The scan is
	// not stored, and the run deletes nothing.
	scanFailed scanOutcome = iota
	// scanPartlyUnreadable means that the record of every readable message was renewed, but some
	// messages or sources were unreadable. The scan is stored: it meets the deadline, but clears the marks.
	scanPartlyUnreadable
	// scanComplete means that no needed record was missed. The scan is stored, and can be a mark.
	scanComplete
)

// renewer renews the records of the messages of one scan, and collects the evidence for its outcome.
type renewer struct {
	*run
	start   time.Time // the database's clock before the scan
	batcher *renewalBatcher

	sources    []queuesource.Source // the tables and streams that were read completely
	queues     queuescan.Summary
	outboxes   []queuescan.Outbox
	unmeasured []string // a sentence about each outbox that is not measured

	// Each of these errors makes the scan fail.
	scanErr   error // a queue could not be read
	updateErr error // a statement on the inbox table failed, which also ends the run

	// Each of these makes the scan partly unreadable.
	unreadableMessages unreadableMessages
	unreadableSources  queuescan.UnreadError // missing streams, and other tables that cannot be read

	tolerated bool // maxDowntime or maxAge covers an unreadable message
}

// unreadableMessages counts the messages without a readable id that neither maxAge nor maxDowntime covers.
type unreadableMessages struct {
	count  int64
	first  string // the location of the first message
	advice string // the next step for that message
}

func (u *unreadableMessages) add(m queuescan.Message, advice string) {
	if u.count == 0 {
		u.first = fmt.Sprintf("row %.40s of queue %.60q in %.200s", m.Row, m.Queue, m.Source)
		u.advice = advice
	}
	u.count++
}

// renew scans the queues, renews the records of their messages, and stores the scan in the lease row unless
// it failed. A failed scan is reported, but is not an error, and the run deletes nothing.
// Only trouble with the inbox table, or a canceled ctx, ends the run.
func (r *run) renew(ctx context.Context) error {
	// Extend the time limit by the duration of the scan. A scan cannot resume in the next run, so
	// MaxDuration must not cut it short.
	defer func(started time.Time) { r.until = r.until.Add(time.Since(started)) }(time.Now())
	n, err := r.newRenewer(ctx)
	if err != nil {
		return err
	}

	n.scan(ctx)
	outcome, problem := n.outcome()
	r.report.Scan = n.scanReport(outcome, problem)
	if err = errors.Join(n.updateErr, ctx.Err()); err != nil {
		return err
	}

	for _, sentence := range n.unmeasured {
		r.report.note("%s", sentence)
	}
	renewed := display.Count(n.batcher.renewed, "record")
	if r.options.DryRun {
		r.report.note("would renew %s", renewed)
		return nil
	}
	if outcome != scanFailed {
		if err = n.store(ctx); err != nil {
			return err
		}
	}
	r.report.note("renewed %s", renewed)
	return nil
}

func (r *run) newRenewer(ctx context.Context) (*renewer, error) {
	now, err := readClock(ctx, r.session)
	if skew, ok := errors.AsType[*refusal](err); ok {
		// A clock that is ahead only keeps renewed records longer, but must not set a mark.
		r.table.scanProblem = skew.message
	} else if err != nil {
		return nil, err
	}
	start := now.Truncate(time.Second)
	batcher := &renewalBatcher{run: r, start: start, staleBefore: start.Add(-r.options.Renewal.Rule.Threshold)}
	return &renewer{run: r, start: start, batcher: batcher}, nil
}

// scan reads the queues and renews the records of their messages. It continues after a queue has failed,
// so that as many records as possible are renewed, and stops only if the inbox table fails.
func (n *renewer) scan(ctx context.Context) {
	// The timeout limits reading the queues, but not the statements on the inbox table.
	reading, cancel := context.WithTimeout(ctx, queuescan.Timeout)
	defer cancel()

	n.scanDeclared(ctx, reading)
	if n.updateErr != nil {
		return
	}
	n.scanUndeclared(ctx, reading)
	if n.updateErr != nil {
		return
	}
	n.updateErr = n.batcher.flush(ctx)
	if read := n.options.Renewal.ReadOutboxes; read != nil {
		n.outboxes, n.unmeasured = read(reading)
	}
}

// scanDeclared reads the queues that the spec declares.
func (n *renewer) scanDeclared(ctx, reading context.Context) {
	n.addResult(n.options.Renewal.Scan(reading, func(m queuescan.Message) error {
		return n.visit(ctx, m, declaredQueue)
	}))
}

// scanUndeclared reads the other queue tables of the inbox's schema, and those that queue.table names.
func (n *renewer) scanUndeclared(ctx, reading context.Context) {
	if n.options.Renewal.ScanUndeclared == nil {
		return
	}
	var declared []string // unlike n.sources, it includes a table that was read in part
	for _, queue := range n.queues.Queues(n.sources) {
		declared = append(declared, queue.Source.String())
	}
	tables, err := n.options.Renewal.ScanUndeclared(reading, declared, func(m queuescan.Message) error {
		return n.visit(ctx, m, undeclaredTable)
	})
	n.addResult(tables, err)
}

// addResult records the result of Renewal.Scan or Renewal.ScanUndeclared. The first problem of each kind is kept.
func (n *renewer) addResult(sources []queuesource.Source, err error) {
	n.sources = append(n.sources, sources...)
	unread, isUnread := errors.AsType[*queuescan.UnreadError](err)
	if !isUnread {
		n.scanErr = cmp.Or(n.scanErr, err)
		return
	}
	n.unreadableSources.Sources = append(n.unreadableSources.Sources, unread.Sources...)
	n.unreadableSources.Problem = cmp.Or(n.unreadableSources.Problem, unread.Problem)
}

// origin says where a scan found a message.
type origin int

const (
	declaredQueue origin = iota
	undeclaredTable
)

// visit counts a message and queues its record for renewal.
func (n *renewer) visit(ctx context.Context, m queuescan.Message, from origin) error {
	n.queues.Add(m)
	if m.Unreadable {
		n.visitUnreadable(m, from)
	}
	n.updateErr = n.batcher.add(ctx, m.IDs)
	return n.updateErr
}

func (n *renewer) isOlderThanMaxAge(m queuescan.Message) bool {
	return !m.Created.IsZero() && n.start.Sub(m.Created) > n.options.Renewal.MaxAge
}

// visitUnreadable handles a message whose record cannot be renewed. That is safe in a work queue for as
// long as the window allows, and in a declared queue within a maxAge that the retention covers.
func (n *renewer) visitUnreadable(m queuescan.Message, from origin) {
	renewal := n.options.Renewal
	age := n.start.Sub(m.Created)
	withinDowntime := age.Abs() < renewal.MaxDowntime // false if Created is unknown
	coveredByMaxAge := renewal.Rule.RequiredByMaxAge != 0 && !n.isOlderThanMaxAge(m)
	switch {
	case m.InWorkQueue && withinDowntime:
		n.tolerated = true
	case m.InWorkQueue:
		n.unreadableMessages.add(m, "That row is older than maxDowntime: unless it is delayed, check the workers of its queue")
	case from == undeclaredTable:
		n.unreadableMessages.add(m, "If it is a work queue, set queue.table on its transport. "+
			queuescan.ExclusionAdvice(m.Source.String()))
	case !coveredByMaxAge:
		n.unreadableMessages.add(m, renewal.unreadableAdvice(m.Transport))
	default:
		n.tolerated = true
	}
}

// unreadableAdvice returns the next step for an unreadable message of a transport, which is "" if unknown.
// It suggests removal only for a failure queue: in an outbox or a work queue, the message may be healthy.
func (r *Renewal) unreadableAdvice(transport string) string {
	switch {
	case transport == "":
		return "If that is a work queue, set queue.name on each failure transport and outbox; otherwise run inbox audit --list"
	case slices.Contains(r.FailureQueues, transport):
		return fmt.Sprintf("Check in the application's data whether its work was done, then retry or remove the message. "+
			"Or declare a redelivery.maxAge for transport %q that exceeds the age of the message, and that "+
			"spec.retention.period covers; after that age, its record can be deleted", transport)
	default:
		return "If that is an outbox, let the relay publish the message; otherwise run inbox audit --list"
	}
}

// outcome evaluates a finished scan. Unless the scan is complete, it also returns the most serious problem.
func (n *renewer) outcome() (outcome scanOutcome, problem string) {
	var early *stopped
	switch {
	case errors.As(n.updateErr, &early) && early.reason == ReasonLockTimeout:
		return scanFailed, fmt.Sprintf("another session has locked %s. Find it in pg_locks if this persists", n.table.name)
	case n.updateErr != nil:
		return scanFailed, fmt.Sprintf("the UPDATE of %s failed: %s", n.table.name, postgres.Classify(n.updateErr).Message)
	case n.scanErr != nil:
		return scanFailed, n.scanErr.Error()
	case n.table.scanProblem != "": // The lease row cannot be written, or the database's clock is ahead.
		return scanFailed, n.table.scanProblem
	case n.batcher.leftStale > 0:
		return scanFailed, fmt.Sprintf("%s of %s may be locked, or a trigger discards the UPDATE. "+
			"Check the table's triggers if this persists", display.Count(n.batcher.leftStale, "record"), n.table.name)
	case len(n.unreadableSources.Sources) > 0:
		return scanPartlyUnreadable, n.unreadableSources.Problem
	case n.unreadableMessages.count > 0:
		return scanPartlyUnreadable, fmt.Sprintf("it found %s with no readable id, starting at %s. %s",
			display.Count(n.unreadableMessages.count, "message"), n.unreadableMessages.first, n.unreadableMessages.advice)
	}
	return scanComplete, ""
}

func (n *renewer) scanReport(outcome scanOutcome, problem string) *ScanReport {
	report := &ScanReport{
		RecordsRenewed: n.batcher.renewed, Problem: problem, Queues: n.queues.Queues(n.sources), Outboxes: n.outboxes,
	}
	if outcome == scanPartlyUnreadable {
		report.UnreadableMessagesAndSources = n.unreadableMessages.count + int64(len(n.unreadableSources.Sources))
	}
	return report
}

// store writes the scan to the lease row, and completes its report. If the row cannot be written, the scan
// has failed after all.
func (n *renewer) store(ctx context.Context) error {
	scan := lease.Scan{
		Start:         n.start,
		UnreadSources: n.unreadableSources.Sources,
		Unreadable:    n.unreadableMessages.count > 0,
		Tolerated:     n.tolerated,
	}
	for _, source := range n.sources {
		scan.Sources = append(scan.Sources, source.String())
	}
	err := n.recordScan(ctx, scan)
	if err == nil {
		n.report.Scan.StartedAt = n.start.UTC()
	} else {
		// The error ends the run, so the run's message gives the cause.
		n.report.Scan = n.scanReport(scanFailed, "the lease row cannot be written")
	}
	n.report.Scan.MissedDeadline = n.recorded.MissedDeadline
	n.report.Scan.PausedSince = n.recorded.PausedSince
	if err != nil {
		return fmt.Errorf("write the lease row: %w", err)
	}
	return nil
}
