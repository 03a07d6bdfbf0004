// Package drill verifies the inbox contract on the real table. It simulates a redelivery, a failed
// handler, and two workers handling the same message concurrently.
//
// A drill writes records with a reserved transport name, fixed message IDs and the database's current
// time. It deletes them after each check, and starts by deleting any that a killed drill left behind.
// It creates no database objects: a second inbox record stands in for the handler's own writes, which
// the checks call the effect.
package drill

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/postgres"
)

// Limits of a drill.
const (
	// checksDuration limits a whole drill, apart from the time to connect.
	checksDuration = 2 * time.Minute
	// cleanupDuration limits the removal of committed records, apart from the time to connect.
	cleanupDuration = 10 * time.Second
)

// The numbers of connections that a drill opens.
const (
	inboxConnections   = 4 // the cleaner, the lock's holder and two workers
	handlerConnections = 3 // the comparison with the inbox's database and two workers
)

// limits returns the settings for each transaction of a drill.
func limits() postgres.Limits {
	return postgres.Limits{LockTimeout: 3 * time.Second, StatementTimeout: 10 * time.Second,
		ApplicationName: "messaging-inbox-drill"}
}

// workerLimits is like limits, but lets row-level security apply as it does for the application.
func workerLimits() postgres.Limits {
	asApplication := limits()
	asApplication.FilteredRows = true
	return asApplication
}

// Options configures a drill.
type Options struct {
	// Contract names the table.
	Contract dbschema.Contract
	// Inbox is the inbox's own connection. Its role needs SELECT, INSERT and DELETE.
	Inbox *postgres.Config
	// Handlers are the connections that handlers write through. Their roles need the same
	// privileges.
	Handlers []*postgres.Config
	// ResponseTimeout is the client-side limit of one round trip. Server-side timeouts are not enough:
	// a pooler without a free server connection can stall for minutes. If zero, it is 15 seconds.
	ResponseTimeout time.Duration
}

// maxDuration limits a whole drill. It leaves each connection its connect timeout.
func (o Options) maxDuration() time.Duration {
	connecting := inboxConnections * o.Inbox.ConnectTimeout(limits())
	for _, handler := range o.Handlers {
		connecting += handlerConnections * handler.ConnectTimeout(limits())
	}
	return connecting + checksDuration
}

// Run performs a drill and returns its report. If ctx is canceled, the drill stops but still deletes
// its committed records.
func Run(ctx context.Context, o Options) Report {
	started := time.Now()
	r := &run{options: o}
	bounded, cancel := context.WithTimeout(ctx, o.maxDuration())
	defer cancel()
	r.report.conclude(r.run(bounded))
	r.report.DurationSeconds = time.Since(started).Seconds()
	return r.report
}

// run holds the state of one drill.
type run struct {
	options  Options
	report   Report
	lockTx   pgx.Tx    // holds the drill's lock, and watches the workers
	cleaner  *pgx.Conn // counts and deletes committed records, through the inbox's connection
	table    table
	observed dbschema.Observed
	dirty    bool // there may be a committed record that was not removed
}

// roundTrip returns the context for one round trip.
func (r *run) roundTrip(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, cmp.Or(r.options.ResponseTimeout, 15*time.Second))
}

func (r *run) run(ctx context.Context) (err error) {
	r.cleaner, err = r.options.Inbox.Connect(ctx, limits())
	if err != nil {
		return r.explain(ctx, inboxName, err)
	}
	defer func() { closeQuietly(ctx, r.cleaner) }()
	if proceed, err := r.preflight(ctx); err != nil || !proceed {
		return r.explain(ctx, inboxName, err)
	}
	return r.explain(ctx, inboxName, r.runLocked(ctx))
}

// runLocked takes the drill lock, runs the checks and cleans up.
func (r *run) runLocked(ctx context.Context) error {
	holder, err := r.options.Inbox.Connect(ctx, limits())
	if err != nil {
		return err
	}
	defer closeQuietly(ctx, holder) // this also releases the lock
	if r.lockTx, err = takeLock(ctx, holder, r.table, r.options.maxDuration()); err != nil {
		return err
	}
	if r.report.LeftoversRemoved, err = r.cleanUp(ctx); err != nil {
		return err
	}
	err = r.drillAll(ctx)
	cleanupErr := r.finalCleanUp(ctx)
	if cleanupErr == nil {
		return err
	}
	r.report.Message = "The cleanup failed, so the next drill removes any remaining records: " +
		display.EndSentence(describe(cleanupErr))
	return cmp.Or(err, cleanupErr)
}

// drillAll tests the inbox connection and then each handler connection.
func (r *run) drillAll(ctx context.Context) error {
	inbox := &target{run: r, name: inboxName, config: r.options.Inbox}
	if err := inbox.drill(ctx); err != nil {
		return err
	}
	for i, config := range r.options.Handlers {
		handler := &target{run: r, name: fmt.Sprintf("handler %d", i), config: config}
		if shared, err := handler.sharesDatabase(ctx); err != nil {
			return r.explain(ctx, handler.name, err)
		} else if !shared {
			continue // a drill writes only where it can clean up
		}
		if err := handler.drill(ctx); err != nil {
			return r.explain(ctx, handler.name, err)
		}
	}
	return nil
}

// preflight runs the read-only checks and reports whether the drill can proceed. Contract violations
// go into the report as failed checks.
func (r *run) preflight(ctx context.Context) (proceed bool, err error) {
	facts, err := postgres.ReadFacts(ctx, r.cleaner)
	if err == nil {
		err = facts.Check()
	}
	if err != nil {
		return false, err
	}
	r.observed, err = dbschema.Inspect(ctx, r.cleaner, r.options.Contract)
	if err != nil {
		return false, err
	}
	r.table = newTable(r.options.Contract, r.observed)
	if proceed, err = r.checkTable(ctx); err != nil || !proceed {
		return false, err
	}
	return true, r.requirePrivileges(ctx, r.cleaner)
}

// requirePrivileges returns an error if the connection's role lacks a privilege. Symfony's
// handlers also need DELETE, for garbage collection and for messages that a batch handler buffers.
func (r *run) requirePrivileges(ctx context.Context, conn *pgx.Conn) error {
	return dbschema.RequirePrivileges(ctx, conn, r.options.Contract, dbschema.WorkerPrivileges()...)
}

func closeQuietly(ctx context.Context, connection *pgx.Conn) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_ = connection.Close(ctx) // all work was committed or rolled back before
}
