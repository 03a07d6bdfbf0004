// Package audit finds waiting messages whose inbox records Symfony's garbage collection will delete
// or may have deleted, and says of each failed message whether it has a record. It only reads, and
// needs neither a manifest nor a cluster.
package audit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/broker/queuesource"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/inbox/leasetable"
	"github.com/messaginginbox/operator/internal/inbox/reserved"
	"github.com/messaginginbox/operator/internal/inbox/tablestats"
	"github.com/messaginginbox/operator/internal/postgres"
)

const (
	// batchSize is the number of message ids per lookup.
	batchSize = 1000
	// ackDelay is how old a record must be before its queued message is reported. With a younger
	// record, the worker has probably just handled the message and is about to acknowledge it.
	ackDelay = time.Minute
	// backlogAge is the age above which a message is reported even if its record is younger than
	// ackDelay. Such a record was more likely just renewed by the operator than written by a worker.
	backlogAge = time.Hour
	// oldFailureAge is the age above which a failed message without an id no longer suggests that a sender
	// still omits ids.
	oldFailureAge = 7 * 24 * time.Hour
	// CountLimit is the number of records at which counting stops. For a larger table, the report uses
	// PostgreSQL's estimate.
	CountLimit = 100_000
)

const countRecordsSQL = `
SELECT count(*) FROM (SELECT FROM {table} WHERE "consumer" <> ALL ($1::text[]) LIMIT $2) AS records`

const selectEndsSQL = `
SELECT wanted.name, oldest.handled AT TIME ZONE 'UTC', greatest(oldest.handled, newest.handled) AT TIME ZONE 'UTC'
FROM unnest($1::text[]) AS wanted (name),
LATERAL (SELECT "handled_at" AS handled FROM {table} WHERE "consumer" = wanted.name AND "handled_at" >= '0001-01-02'
	ORDER BY "handled_at" LIMIT 1) AS oldest,
LATERAL (SELECT max("handled_at") AS handled FROM {table} WHERE "consumer" = wanted.name
	AND "handled_at" < '9999-12-31') AS newest
ORDER BY 2, 1`

const selectRecordsSQL = `
SELECT "message_id"::text, "consumer"::text, "handled_at" AT TIME ZONE 'UTC' FROM {table}
WHERE "consumer" = ANY ($1::text[]) AND "message_id" = ANY ($2::text[])`

var limits = postgres.Limits{ApplicationName: "messaging-inbox audit", ResponseTimeout: postgres.QueryTimeout}

// Options configures an audit.
type Options struct {
	// Table is the inbox table. If its schema is empty, the search_path finds it.
	Table dbschema.Contract
	// Retention is the age from which Symfony or the operator may delete a record.
	Retention time.Duration
	// QueueTables are the tables of the Doctrine transports, each as NAME or SCHEMA.NAME. If empty,
	// they are found in the catalog.
	QueueTables []string
	// Excluded are the tables of the catalog that are not read, in the same form.
	Excluded []string
	// Declared are the tables of the catalog that are read even if they look like copies, in the same form.
	Declared []string
	// Named are the tables that runs scan whatever their schema and columns, in the same form.
	Named []string
	// Targets resolves further queues, and may return some along with an error. It can be nil.
	Targets func() ([]queuescan.Target, error)
	// Selection returns the tables that runs scan besides Targets, given the inbox's schema. If nil, runs are
	// assumed to scan the queue tables of that schema.
	Selection func(schema string) queuescan.Selection

	// List is called for each failed message, with the database's clock. If it is set, the counts of
	// endangered messages in the Report are not computed.
	List func(entry Entry, now time.Time) error
	// FailureQueues are queues whose messages are listed even without a readable failure stamp.
	FailureQueues []string
	// WithoutInbox are the transports that are known to have no inbox.
	WithoutInbox []string
	// Batched are the transports that are known to have batch handlers.
	Batched []string
}

// Report is the result of an audit.
type Report struct {
	// AtRisk is true if a retry may repeat work, now or later, or if the audit is incomplete.
	AtRisk bool `json:"atRisk"`
	// Time is the database's clock at the start.
	Time             time.Time `json:"time"`
	Table            string    `json:"table"`
	Bytes            int64     `json:"bytes"`
	EstimatedRecords int64     `json:"estimatedRecords"`
	// Transports and Queues are sorted by age, oldest first.
	Transports []Transport       `json:"transports"`
	Queues     []queuescan.Queue `json:"queues"`
	// SkippedTables have the columns of a queue, but were not read because Symfony cannot insert into them.
	SkippedTables []string `json:"skippedTables,omitempty"`
	// MissingTables are those of Options.Named that do not exist.
	MissingTables []string `json:"missingTables,omitempty"`
	// Renewed counts the waiting messages whose records are renewed on time.
	Renewed int64 `json:"renewed"`
	// LastRenewal is the last scan of their queues, or the earliest if these scans differ.
	LastRenewal time.Time `json:"lastRenewal,omitzero"`
	// WithRecord counts the other waiting messages that have a record.
	WithRecord int64 `json:"withRecord"`
	// EstimatedFirstDeletion is when the first of these records expires.
	EstimatedFirstDeletion time.Time `json:"estimatedFirstDeletion,omitzero"`
	// OlderThanRecords counts the messages that have no record and are older than the remaining
	// records, so their record may already have been deleted. It is a lower bound, because the age of a
	// message restarts at each retry.
	OlderThanRecords int64 `json:"olderThanRecords"`
	// WithoutID counts the messages that have no MessageIdStamp.
	WithoutID int64 `json:"withoutID"`
	// OldFailedWithoutID counts those of them that failed over 7 days ago. They do not show that a
	// sender still omits ids, so they do not set AtRisk.
	OldFailedWithoutID int64 `json:"oldFailedWithoutID"`
	// Unreadable counts the messages whose id could not be read.
	Unreadable int64 `json:"unreadable"`
	// Problems say why the audit is incomplete.
	Problems []string `json:"problems,omitempty"`
	// Unlisted counts the messages that were not passed to Options.List.
	Unlisted []queuescan.Queue `json:"-"`
}

// Transport describes the records of one transport.
type Transport struct {
	Name         string    `json:"name"`
	OldestRecord time.Time `json:"oldestRecord"`
	// NewestRecord is the last time that Symfony wrote a record or a run renewed one. The table does not say which.
	NewestRecord time.Time `json:"newestRecord"`
}

// records holds the times of records, by message id and transport.
type records map[string]map[string]time.Time

type auditor struct {
	options    Options
	conn       *pgx.Conn
	started    time.Time // the local clock, no later than report.Time was read
	schema     string
	names      *strings.Replacer // fills in the placeholders of a statement
	leaseTable leasetable.Table
	transports []string
	report     Report
	runSources []string // the tables and streams that a run would scan

	tableMissing bool
	unprotected  int64 // failed messages, if tableMissing

	sources          []queuesource.Source
	queues, unlisted queuescan.Summary
	failed           int64 // messages with a failure stamp
	pending          []queuescan.Message
	pendingIDs       []string
	err              error // ends the audit, unlike an error from a queue
}

// Run audits a database. An unreadable inbox table is an error; an unreadable queue table is a
// problem in the report. Memory use does not depend on the number of records or messages.
func Run(ctx context.Context, config *postgres.Config, options Options) (Report, error) {
	conn, err := config.Connect(ctx, limits)
	if err != nil {
		return Report{}, err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }() // Nothing was written.
	if options.List != nil {                                      // On a standby, a record that has not arrived yet would give NoRecord.
		facts, readErr := postgres.ReadFacts(ctx, conn)
		if readErr == nil && facts.InRecovery {
			readErr = facts.Check()
		}
		if readErr != nil {
			return Report{}, errors.New(postgres.Classify(readErr).Message)
		}
	}
	a := &auditor{options: options, conn: conn, started: time.Now()}
	if err = a.readTable(ctx, options.Table); errors.Is(err, postgres.ErrNotFound) {
		return Report{}, a.explainMissingTable(ctx, config, err)
	} else if err != nil {
		return Report{}, fmt.Errorf("read %s: %s", options.Table.Table, postgres.Classify(err).Message)
	}
	if err = a.scanQueues(ctx, config); err != nil {
		return Report{}, err
	}
	report := a.report
	sendersOmitIDs := report.WithoutID > report.OldFailedWithoutID
	mayRepeatWork := report.WithRecord > 0 || report.OlderThanRecords > 0 || sendersOmitIDs
	incomplete := len(report.Problems) > 0
	report.AtRisk = mayRepeatWork || incomplete
	return report, nil
}

// explainMissingTable counts the failed messages of an application that has no inbox yet.
func (a *auditor) explainMissingTable(ctx context.Context, config *postgres.Config, missing error) error {
	a.tableMissing = true
	if err := a.scanQueues(ctx, config); err != nil {
		return errors.Join(missing, err)
	}
	count := fmt.Sprintf("Failed messages that wait: %d", a.unprotected)
	if len(a.report.Problems) > 0 {
		count += ". The count is incomplete: " + display.OneLine(strings.Join(a.report.Problems, "; "))
	}
	return fmt.Errorf("the inbox is not enabled in database %q: %w. %s. "+
		"If the database and --table are right, "+
		"enable the inbox (Symfony 8.2) and run the migration that creates its table",
		a.conn.Config().Database, missing, count)
}

// SymfonyTable describes the inbox table NAME or SCHEMA.NAME.
func SymfonyTable(name string) dbschema.Contract {
	schema, table, qualified := strings.Cut(name, ".")
	if !qualified {
		return dbschema.Contract{Table: name}
	}
	return dbschema.Contract{Schema: schema, Table: table}
}

func (a *auditor) readTable(ctx context.Context, contract dbschema.Contract) (err error) {
	if contract.Schema == "" {
		if contract.Schema, err = dbschema.ResolveSchema(ctx, a.conn, contract.Table); err != nil {
			return err
		}
	}
	a.schema = contract.Schema
	observed, err := dbschema.Inspect(ctx, a.conn, contract)
	if err != nil {
		return err
	}
	if finding := dbschema.Compare(contract, observed).RenewalBlocker(); finding != nil &&
		(finding.Reason == dbschema.ReasonColumnMissing || finding.Reason == dbschema.ReasonColumnTypeMismatch) {
		return &errclass.Failure{Class: errclass.WaitingOnUser, Reason: errclass.ReasonSchemaMismatch, Message: finding.Message}
	}
	table := pgx.Identifier{contract.Schema, contract.Table}
	a.names = contract.Names()
	var count int64
	err = limits.Read(ctx, a.conn, func(tx pgx.Tx) error {
		if _, lockErr := postgres.LockTable(ctx, tx, table, ""); lockErr != nil {
			return lockErr
		}
		return tx.QueryRow(ctx, a.names.Replace(countRecordsSQL), reserved.Names(), CountLimit).Scan(&count)
	})
	if err != nil {
		return err
	}
	counters, err := tablestats.ReadCounters(ctx, a.conn, contract, observed)
	if err != nil {
		return err
	}
	if count == CountLimit {
		count = max(count, counters.Rows)
	}
	a.report = Report{
		Time: counters.Clock, Table: contract.Schema + "." + contract.Table,
		Bytes: counters.Bytes, EstimatedRecords: count,
	}
	a.leaseTable = leasetable.New(contract, observed)
	return a.readTransports(ctx, contract, observed)
}

func (a *auditor) readTransports(ctx context.Context, contract dbschema.Contract, observed dbschema.Observed) error {
	found, err := tablestats.ReadTransports(ctx, a.conn, contract, observed, tablestats.Names{Known: reserved.Names()})
	if err != nil {
		return err
	}
	const maxTransports = 100 // ReadTransports returns no more
	if a.transports = found.Others; !found.All || len(found.Others) >= maxTransports {
		a.problem("some transports may be missing: %s lacks Symfony's indexes, or has %d transports or more",
			a.report.Table, maxTransports)
	}
	return limits.Read(ctx, a.conn, func(tx pgx.Tx) error {
		a.report.Transports, err = a.readEnds(ctx, tx)
		return err
	})
}

// now estimates the database's clock.
func (a *auditor) now() time.Time { return a.report.Time.Add(time.Since(a.started)) }

// readEnds returns each transport's oldest and newest record. It omits a transport without one.
func (a *auditor) readEnds(ctx context.Context, tx pgx.Tx) ([]Transport, error) {
	rows, err := tx.Query(ctx, a.names.Replace(selectEndsSQL), a.transports)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, pgx.RowToStructByPos[Transport])
}

func (a *auditor) visit(ctx context.Context, m queuescan.Message) error {
	if a.tableMissing {
		if a.isFailed(m) {
			a.unprotected++
		}
		return nil
	}
	a.queues.Add(m)
	if m.FailedIn != "" {
		a.failed++
	}
	switch listing := a.options.List != nil; {
	case listing && !a.isFailed(m):
		a.unlisted.Add(m)
		return nil
	case !listing && m.Unreadable:
		if a.report.Unreadable++; a.report.Unreadable == 1 {
			a.problem("some messages have no readable id, starting at row %.40s of queue %.60q in %s", m.Row, m.Queue, m.Source)
		}
	}
	a.pending = append(a.pending, m)
	a.pendingIDs = append(a.pendingIDs, m.IDs...)
	if max(len(a.pending), len(a.pendingIDs)) < batchSize {
		return nil
	}
	return a.flush(ctx)
}

// flush looks up the records of the pending messages, and lists or counts the messages. It reads the oldest
// records and the lease rows last, so that a TRUNCATE between the queries cannot lead to NoRecord.
func (a *auditor) flush(ctx context.Context) error {
	defer func() {
		a.pending = a.pending[:0]
		a.pendingIDs = a.pendingIDs[:0]
	}()
	var found records
	var oldest []Transport
	anyFailed := slices.ContainsFunc(a.pending, func(m queuescan.Message) bool { return m.FailedIn != "" })
	err := limits.Read(ctx, a.conn, func(tx pgx.Tx) (err error) {
		if found, err = a.readRecords(ctx, tx); err == nil && anyFailed { // Only their verdicts depend on oldest.
			oldest, err = a.readEnds(ctx, tx)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("read %s: %s", a.report.Table, postgres.Classify(err).Message)
	}
	leases, err := a.leaseTable.Read(ctx, a.conn)
	if err != nil {
		return errors.New(postgres.Classify(err).Message)
	}
	scanned := a.recentScans(leases)
	if a.options.List != nil {
		return a.list(found, oldest, scanned)
	}
	for _, m := range a.pending {
		var first time.Time
		for _, id := range m.IDs {
			for _, handled := range found[id] {
				first = earliest(first, handled)
			}
		}
		if !first.IsZero() || a.finding(m, found, oldest, scanned).Verdict != NoRecord {
			a.count(m, first, scanned)
		}
	}
	return nil
}

// pendingTransports returns the transports in which the pending messages can have records. The list from
// the start of the audit is not enough: it has a limit, and a quiet transport may since have got a record.
func (a *auditor) pendingTransports() []string {
	transports := slices.Clone(a.transports)
	for _, m := range a.pending {
		isText := utf8.ValidString(m.FailedIn) && !strings.ContainsRune(m.FailedIn, 0)
		if m.FailedIn != "" && isText && !slices.Contains(transports, m.FailedIn) {
			transports = append(transports, m.FailedIn)
		}
	}
	return transports
}

func (a *auditor) readRecords(ctx context.Context, tx pgx.Tx) (records, error) {
	query := a.names.Replace(selectRecordsSQL)
	rows, err := tx.Query(ctx, query, a.pendingTransports(), a.pendingIDs) //nolint:rowserrcheck // ForEachRow checks it
	if err != nil {
		return nil, err
	}
	found := records{}
	var id, transport string
	var handled time.Time
	_, err = pgx.ForEachRow(rows, []any{&id, &transport, &handled}, func() error {
		if found[id] == nil {
			found[id] = map[string]time.Time{}
		}
		found[id][transport] = handled
		return nil
	})
	return found, err
}

// count classifies a message by the time of its oldest record, which is zero if it has none.
func (a *auditor) count(m queuescan.Message, handled time.Time, scanned scans) {
	r := &a.report
	renewal := a.lastRenewal(scanned, m.Source, handled)
	switch {
	case len(m.IDs) == 0 && !m.Unreadable:
		r.WithoutID++
		isOld := !m.Created.IsZero() && r.Time.Sub(m.Created) > oldFailureAge
		if isOld && a.isFailed(m) {
			r.OldFailedWithoutID++
		}
	case handled.IsZero():
		// A delayed message cannot have been handled before it became available.
		since := cmp.Or(m.Available, m.Created)
		if m.FailedIn != "" { // These times restart at each retry.
			since = earliest(since, idTime(m.ID))
		}
		if !since.IsZero() && r.predatesRecords(since, certainRetention(a.options.Retention)) {
			r.OlderThanRecords++
		}
	case !renewal.IsZero():
		r.Renewed++
		r.LastRenewal = earliest(r.LastRenewal, renewal)
	case r.Time.Sub(handled) > ackDelay || r.Time.Sub(m.Created) > backlogAge:
		r.WithRecord++
		r.EstimatedFirstDeletion = earliest(r.EstimatedFirstDeletion, handled.Add(a.options.Retention))
	}
}

// predatesRecords reports whether a message available since this time predates the remaining records,
// so that its record may have been deleted. If the message is older than the retention,
// it need only predate the records of one transport: Symfony deletes expired records per transport,
// so an idle transport can keep old records long after the others have lost theirs.
func (r *Report) predatesRecords(available time.Time, retention time.Duration) bool {
	expired := r.Time.Sub(available) > retention
	if len(r.Transports) == 0 {
		return expired
	}
	if expired {
		return available.Before(r.Transports[len(r.Transports)-1].OldestRecord)
	}
	return available.Before(r.Transports[0].OldestRecord)
}

func (a *auditor) problem(format string, args ...any) {
	a.report.Problems = append(a.report.Problems, fmt.Sprintf(format, args...))
}

// earliest returns the earlier of two times, ignoring a zero time.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() {
		return b
	}
	if !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
