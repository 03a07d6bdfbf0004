// Package drill proves the inbox's contract on the real table: what happens when a message
// is redelivered, when its work fails, and when two workers have it at once.
//
// It writes records with a reserved transport name, a few fixed message ids, and the time of the
// database's clock. It deletes committed records at once, and each run first deletes the records
// that a killed run left. It creates no object in the database: a second record in the same table
// stands for the business effect.
package drill

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/internal/dbschema"
)

// TransportName is the reserved transport name of the drills' records. It is the same as
// v1alpha1.ReservedTransportName; the resource refuses a transport with this name.
const TransportName = "messaginginbox.drill"

// Limits of a drill.
const (
	// MaxDuration limits a whole drill.
	MaxDuration = 2 * time.Minute
	// cleanupDuration limits the removal of committed records.
	cleanupDuration = 10 * time.Second
	// answerTimeout limits one exchange with the server, in addition to the server's own limits:
	// a pooler with no free server connection does not answer for minutes.
	answerTimeout = 15 * time.Second
)

// limits of each transaction of a drill. A drill waits for a lock for at most the lock timeout.
func limits() database.Limits {
	return database.Limits{LockTimeout: 3 * time.Second, StatementTimeout: 10 * time.Second, ApplicationName: "messaging-inbox-drill"}
}

// workerLimits do not change row-level security, so that it is the same as for an application.
func workerLimits() database.Limits {
	asApplication := limits()
	asApplication.FilteredRows = true
	return asApplication
}

// Options say what is drilled.
type Options struct {
	// Contract names the table.
	Contract dbschema.Contract
	// Inbox is the inbox's own connection. Its role needs SELECT, INSERT and DELETE.
	Inbox *database.Config
	// Handlers are the connections that handlers write through. Their roles need the same
	// privileges.
	Handlers []*database.Config
}

// Run drills the contract. The report says what is wrong; Report.Result sums it up. When ctx ends,
// the drill stops, but still removes its committed records.
func Run(ctx context.Context, o Options) Report {
	started := time.Now()
	r := &run{options: o}
	bounded, cancel := context.WithTimeout(ctx, MaxDuration)
	defer cancel()
	r.report.conclude(r.run(bounded))
	r.report.DurationSeconds = time.Since(started).Seconds()
	r.report.round()
	return r.report
}

// run is one drill under way.
type run struct {
	options  Options
	report   Report
	guard    pgx.Tx    // holds the drill's lock, and watches the workers
	cleaner  *pgx.Conn // counts and deletes committed records, through the inbox's connection
	table    table
	observed dbschema.Observed
	dirty    bool // there may be a committed record that was not removed
}

func (r *run) run(ctx context.Context) (err error) {
	r.cleaner, err = r.options.Inbox.Connect(ctx, limits())
	if err != nil {
		return r.explain(ctx, inboxName, err)
	}
	defer func() { closeQuietly(ctx, r.cleaner) }()
	if goOn, err := r.preflight(ctx); err != nil || !goOn {
		return r.explain(ctx, inboxName, err)
	}
	return r.explain(ctx, inboxName, r.runAlone(ctx))
}

// runAlone takes the drill's lock, drills, and removes all its records.
func (r *run) runAlone(ctx context.Context) error {
	holder, err := r.options.Inbox.Connect(ctx, limits())
	if err != nil {
		return err
	}
	defer closeQuietly(ctx, holder) // this also releases the lock
	if r.guard, err = takeLock(ctx, holder, r.table); err != nil {
		return err
	}
	if r.report.LeftoversRemoved, err = r.cleanUp(ctx); err != nil {
		return err
	}
	err = r.drillAll(ctx)
	cleanupErr := r.cleanUpAtLast(ctx)
	if cleanupErr == nil {
		return err
	}
	r.report.note("The clean-up failed, so records with the transport name %[2]s may be left in %[1]s until the next drill removes them: %[3]s.",
		r.table.name, TransportName, describe(cleanupErr))
	if err == nil {
		return cleanupErr
	}
	return err
}

// drillAll drills the inbox's connection and then each of the handlers'.
func (r *run) drillAll(ctx context.Context) error {
	inbox := &drilled{run: r, name: inboxName, config: r.options.Inbox}
	if err := inbox.drill(ctx); err != nil {
		return err
	}
	for i, config := range r.options.Handlers {
		handler := &drilled{run: r, name: fmt.Sprintf("handler %d", i), config: config}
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

// preflight makes the checks that need no write. An error means that the contract cannot be tried;
// a failed check means that the table breaks the contract.
func (r *run) preflight(ctx context.Context) (goOn bool, err error) {
	facts, err := database.ReadFacts(ctx, r.cleaner)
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
	if goOn, err = r.checkTable(ctx); err != nil || !goOn {
		return false, err
	}
	missing, err := database.MissingPrivileges(ctx, r.cleaner, r.options.Contract.Schema, r.options.Contract.Table, "SELECT", "INSERT", "DELETE")
	if err != nil {
		return false, err
	}
	return true, lacks(facts.User, r.table, missing)
}

// lacks is an obstacle when privileges are missing.
func lacks(role string, t table, missing []string) error {
	if len(missing) == 0 {
		return nil
	}
	grant := fmt.Sprintf("GRANT %s ON %s TO %s", strings.Join(missing, ", "), t.name, quote(role))
	if missing[0] == "USAGE" {
		grant = "GRANT USAGE ON the schema, and " + strings.Join(missing[1:], ", ") + " ON the table"
	}
	return hinder(database.ReasonPermissionDenied, "role %s lacks %s on %s, which a drill needs: %s", quote(role), strings.Join(missing, " and "), t.name, grant)
}

func closeQuietly(ctx context.Context, connection *pgx.Conn) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_ = connection.Close(ctx) // all work was committed or rolled back before
}
