package drill

import (
	"context"
	"errors"
	"time"

	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/internal/samedatabase"
)

// drilled is one connection under test. Two workers, each with its own session, drill it.
type drilled struct {
	run    *run
	name   string
	config *database.Config
	first  *worker
	second *worker
}

// drill makes all checks on the connection, with a session for each worker. The error is
// an obstacle.
func (d *drilled) drill(ctx context.Context) error {
	first, err := d.config.Connect(ctx, workerLimits())
	if err != nil {
		return err
	}
	defer closeQuietly(ctx, first)
	second, err := d.config.Connect(ctx, workerLimits())
	if err != nil {
		return err
	}
	defer closeQuietly(ctx, second)
	d.first, d.second = &worker{run: d.run, conn: first}, &worker{run: d.run, conn: second}
	return d.makeChecks(ctx)
}

func (d *drilled) makeChecks(ctx context.Context) error {
	if err := d.requirePrivileges(ctx); err != nil {
		return err
	}
	if err := d.checkSettings(ctx); err != nil {
		return err
	}
	// Nothing is committed before this check has passed: the record might not be found again.
	if kept, err := d.check(ctx, "record", "an INSERT stores the record as it is written", d.recordIsKept); err != nil || !kept {
		return err
	}
	for _, one := range []struct {
		name, expected string
		try            func(context.Context) (string, error)
	}{
		{"redelivery after commit", "the record of a redelivered message is refused", d.redeliveryAfterCommit},
		{"retry after rollback", "a rollback removes both the effect and the record, and the retry stores each once", d.retryAfterRollback},
		{"two workers, first commits", "the second waits for the first and is refused", d.firstCommits},
		{"two workers, first rolls back", "the second waits for the first and then stores its record", d.firstRollsBack},
	} {
		if _, err := d.check(ctx, one.name, one.expected, one.try); err != nil {
			return err
		}
	}
	return nil
}

// check runs one check and then leaves both sessions without a transaction and the table
// without a record of the drill.
func (d *drilled) check(ctx context.Context, name, expected string, try func(context.Context) (string, error)) (passed bool, err error) {
	started := time.Now()
	happened, err := try(ctx)
	result := Check{Name: name, Connection: d.name, Expected: expected, Happened: happened, Seconds: time.Since(started).Seconds()}
	var broken *violation
	switch {
	case err == nil:
		result.Passed = true
	case errors.As(err, &broken):
		if lost := d.run.stillAlone(ctx); lost != nil {
			return false, lost
		}
		result.Happened, result.Reason = broken.happened, broken.reason
	default:
		return false, err
	}
	d.run.report.Checks = append(d.run.report.Checks, result)
	return result.Passed, d.reset(ctx)
}

func (d *drilled) reset(ctx context.Context) error {
	for _, session := range []*worker{d.first, d.second} {
		if session.tx == nil {
			continue
		}
		if err := session.rollback(ctx); err != nil {
			return err
		}
	}
	if !d.run.dirty {
		return nil
	}
	_, err := d.run.cleanUp(ctx)
	return err
}

func (d *drilled) requirePrivileges(ctx context.Context) error {
	// Symfony deletes too, in the transaction of a handler: now and then what is old, and always the record of a message that a batch buffers.
	wanted := []string{"SELECT", "INSERT", "DELETE"}
	c := d.run.options.Contract
	missing, err := database.MissingPrivileges(ctx, d.first.conn, c.Schema, c.Table, wanted...)
	if err != nil {
		return err
	}
	return lacks(d.config.User(), d.run.table, missing)
}

// sharesDatabase says whether the connection reaches the inbox's database. A drill must not write
// to another database, where nothing would remove its records.
func (d *drilled) sharesDatabase(ctx context.Context) (shared bool, err error) {
	started := time.Now()
	connection, err := d.config.Connect(ctx, limits())
	if err != nil {
		return false, err
	}
	defer closeQuietly(ctx, connection)
	c := d.run.options.Contract
	verdict, err := samedatabase.Compare(ctx, d.run.cleaner, connection, c.Schema, c.Table)
	if err != nil {
		return false, err
	}
	check := Check{
		Name: "shared transaction", Connection: d.name, Passed: verdict.Shared, Expected: "the handlers' transactions are in the inbox's database",
		Happened: verdict.Message, Seconds: time.Since(started).Seconds(),
	}
	if !verdict.Shared {
		check.Reason = verdict.Reason
	}
	d.run.report.Checks = append(d.run.report.Checks, check)
	return verdict.Shared, nil
}

// redeliveryAfterCommit is the first half of the contract: a handled message is recognised.
func (d *drilled) redeliveryAfterCommit(ctx context.Context) (string, error) {
	if err := d.first.record(ctx, proofID); err != nil {
		return "", err
	}
	if err := d.first.commit(ctx); err != nil {
		return "", err
	}
	if err := d.mustSee(ctx, 1, ReasonProofNotStored, "after the commit", proofID); err != nil {
		return "", err
	}
	if err := d.second.begin(ctx); err != nil {
		return "", err
	}
	again, err := d.second.insert(ctx, proofID)
	if err != nil {
		return "", err
	}
	if !again.duplicate {
		return "", d.accepted(ctx, again)
	}
	// Symfony skips the handlers of a duplicate and commits.
	if err := d.second.commit(ctx); err != nil {
		return "", err
	}
	return again.String(), d.mustSee(ctx, 1, ReasonDuplicateAccepted, "after the redelivery", proofID)
}

// accepted finds out what happens to a duplicate that its INSERT did not refuse.
func (d *drilled) accepted(ctx context.Context, again outcome) error {
	if !again.stored() {
		return violated(ReasonInsertSwallowed, "%s, so a consumer takes the message for a new one: %s", again, d.run.suspects())
	}
	err := d.second.commit(ctx)
	switch {
	case isDuplicate(err):
		return violated(ReasonKeyDeferrable, "the duplicate was refused only at the commit, after the handlers had run: the unique key is deferrable")
	case err != nil:
		return err
	}
	return violated(ReasonDuplicateAccepted, "the duplicate was stored and committed: no immediate unique key covers transport and message id")
}

// retryAfterRollback is the second half of the contract: failed work leaves nothing that would
// stop its retry. The effect is a second record, written in the same transaction.
func (d *drilled) retryAfterRollback(ctx context.Context) (string, error) {
	if err := d.first.record(ctx, effectID, proofID); err != nil {
		return "", err
	}
	if err := d.first.rollback(ctx); err != nil {
		return "", err
	}
	if err := d.mustSee(ctx, 0, ReasonNotRolledBack, "after the rollback", effectID, proofID); err != nil {
		return "", err
	}
	if err := d.second.record(ctx, effectID, proofID); err != nil {
		return "", err
	}
	if err := d.second.commit(ctx); err != nil {
		return "", err
	}
	return "the rollback removed both, and the retry stored both",
		d.mustSee(ctx, 2, ReasonProofNotStored, "after the retry", effectID, proofID)
}

// mustSee looks from another session, through the inbox's own connection.
func (d *drilled) mustSee(ctx context.Context, want int64, reason, when string, ids ...string) error {
	count, err := d.run.seen(ctx, ids...)
	if err != nil {
		return err
	}
	if count != want {
		return violated(reason, "%s the inbox's connection sees %d records instead of %d: %s", when, count, want, d.run.suspects())
	}
	return nil
}
