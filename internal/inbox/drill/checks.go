package drill

import (
	"context"
	"errors"

	"github.com/messaginginbox/operator/internal/inbox/reserved"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/postgres/samedatabase"
)

// target is a connection configuration under test, with two workers in separate sessions.
type target struct {
	run    *run
	name   string
	config *postgres.Config
	first  *worker
	second *worker
}

// drill connects both workers and runs all checks. Failed checks go into the report; an error means
// that the drill could not continue.
func (t *target) drill(ctx context.Context) error {
	first, err := t.config.Connect(ctx, workerLimits())
	if err != nil {
		return err
	}
	defer closeQuietly(ctx, first)
	second, err := t.config.Connect(ctx, workerLimits())
	if err != nil {
		return err
	}
	defer closeQuietly(ctx, second)
	t.first = &worker{run: t.run, conn: first}
	t.second = &worker{run: t.run, conn: second}
	return t.runChecks(ctx)
}

func (t *target) runChecks(ctx context.Context) error {
	if err := t.run.requirePrivileges(ctx, t.first.conn); err != nil {
		return err
	}
	if err := t.checkSettings(ctx); err != nil {
		return err
	}
	// Commit nothing until this check passes: if a trigger alters the record's key, the cleanup could
	// not find and delete the record.
	const expected = "an INSERT stores the record as it is written"
	if kept, err := t.check(ctx, "record", expected, t.recordIsKept); err != nil || !kept {
		return err
	}
	for _, step := range []struct {
		name, expected string
		try            func(context.Context) (string, error)
	}{
		{"redelivery after commit", "the record of a redelivered message is refused", t.redeliveryAfterCommit},
		{"retry after rollback", "a rollback removes both the effect and the record, and the retry stores each once",
			t.retryAfterRollback},
		{"two workers, first commits", "the second waits for the first and is refused", t.firstCommits},
		{"two workers, first rolls back", "the second waits for the first and then stores its record", t.firstRollsBack},
	} {
		if _, err := t.check(ctx, step.name, step.expected, step.try); err != nil {
			return err
		}
	}
	return nil
}

// check runs one check, then rolls back open transactions and deletes the drill's records.
func (t *target) check(ctx context.Context, name, expected string, try func(context.Context) (string, error)) (passed bool, err error) {
	happened, err := try(ctx)
	result := Check{Name: name, Connection: t.name, Expected: expected, Happened: happened}
	var broken *violation
	switch {
	case err == nil:
		result.Passed = true
	case errors.As(err, &broken):
		if lost := t.run.verifyLock(ctx); lost != nil {
			return false, lost
		}
		result.Happened = broken.happened
		result.Reason = broken.reason
	default:
		return false, err
	}
	t.run.report.Checks = append(t.run.report.Checks, result)
	return result.Passed, t.reset(ctx)
}

func (t *target) reset(ctx context.Context) error {
	for _, session := range []*worker{t.first, t.second} {
		if session.tx == nil {
			continue
		}
		if err := session.rollback(ctx); err != nil {
			return err
		}
	}
	if !t.run.dirty {
		return nil
	}
	_, err := t.run.cleanUp(ctx)
	return err
}

// sharesDatabase reports whether the connection reaches the inbox's database. A drill must not write
// to another database, where it could not clean up.
func (t *target) sharesDatabase(ctx context.Context) (shared bool, err error) {
	connection, err := t.config.Connect(ctx, limits())
	if err != nil {
		return false, err
	}
	defer closeQuietly(ctx, connection)
	c := t.run.options.Contract
	verdict, err := samedatabase.Compare(ctx, t.run.cleaner, connection, c.Schema, c.Table)
	if err != nil {
		return false, err
	}
	check := Check{
		Name: "shared transaction", Connection: t.name, Passed: verdict.Shared,
		Expected: "the handlers' transactions are in the inbox's database",
		Happened: verdict.Message,
	}
	if !verdict.Shared {
		check.Reason = verdict.Reason
	}
	t.run.report.Checks = append(t.run.report.Checks, check)
	return verdict.Shared, nil
}

// redeliveryAfterCommit checks that a handled message is recognized as a duplicate.
func (t *target) redeliveryAfterCommit(ctx context.Context) (string, error) {
	if err := t.first.record(ctx, recordID); err != nil {
		return "", err
	}
	if err := t.first.commit(ctx); err != nil {
		return "", err
	}
	if err := t.expectCommitted(ctx, 1, ReasonRecordNotStored, "after the commit", recordID); err != nil {
		return "", err
	}
	if err := t.second.begin(ctx); err != nil {
		return "", err
	}
	again, err := t.second.insert(ctx, recordID)
	if err != nil {
		return "", err
	}
	if !again.duplicate {
		return "", t.diagnoseDuplicate(ctx, again)
	}
	// Symfony skips the handlers of a duplicate and commits.
	if err := t.second.commit(ctx); err != nil {
		return "", err
	}
	return again.String(), t.expectCommitted(ctx, 1, ReasonDuplicateAccepted, "after the redelivery", recordID)
}

// diagnoseDuplicate returns the violation for a duplicate INSERT that did not fail.
func (t *target) diagnoseDuplicate(ctx context.Context, again outcome) error {
	if !again.stored() {
		return violated(ReasonInsertSwallowed, "%s, so a consumer treats the message as new: %s", again, t.run.suspects())
	}
	err := t.second.commit(ctx)
	switch {
	case isDuplicate(err):
		return violated(ReasonKeyDeferrable,
			"the duplicate was refused only at the commit, after the handlers had run: the unique key is deferrable")
	case err != nil:
		return err
	}
	return violated(ReasonDuplicateAccepted,
		"the duplicate was stored and committed: no immediate unique key covers transport and message id")
}

// retryAfterRollback checks that a failed handler leaves nothing behind that blocks its retry. A
// second record in the same transaction represents the handler's effect.
func (t *target) retryAfterRollback(ctx context.Context) (string, error) {
	if err := t.first.record(ctx, effectID, recordID); err != nil {
		return "", err
	}
	if err := t.first.rollback(ctx); err != nil {
		return "", err
	}
	if err := t.expectCommitted(ctx, 0, ReasonNotRolledBack, "after the rollback", effectID, recordID); err != nil {
		return "", err
	}
	if err := t.second.record(ctx, effectID, recordID); err != nil {
		return "", err
	}
	if err := t.second.commit(ctx); err != nil {
		return "", err
	}
	return "the rollback removed both, and the retry stored both",
		t.expectCommitted(ctx, 2, ReasonRecordNotStored, "after the retry", effectID, recordID)
}

// expectCommitted returns a violation unless a separate session sees exactly want of the records.
func (t *target) expectCommitted(ctx context.Context, want int64, reason, when string, ids ...string) error {
	count, err := t.run.countCommitted(ctx, ids...)
	if err != nil {
		return err
	}
	if count != want {
		return violated(reason, "%s the inbox's connection sees %d records instead of %d: %s",
			when, count, want, t.run.suspects())
	}
	return nil
}

// recordIsKept checks that a record is stored unchanged and can be deleted. It runs Symfony's three
// statements (the INSERT, the garbage collection and the DELETE by key) in a transaction that is
// later rolled back. As there is no commit, it fires deferred triggers with SET CONSTRAINTS.
func (t *target) recordIsKept(ctx context.Context) (string, error) {
	if err := t.first.record(ctx, recordID); err != nil {
		return "", err
	}
	ctx, cancel := t.run.roundTrip(ctx)
	defer cancel()
	if _, err := t.first.tx.Exec(ctx, `SET CONSTRAINTS ALL IMMEDIATE`); err != nil {
		return "", t.run.insertError(err)
	}
	count, err := t.run.table.records(ctx, t.first.tx, recordID)
	if err != nil {
		return "", err
	}
	if count != 1 {
		return "", violated(ReasonInsertSwallowed,
			"the INSERT reported 1 row, but the table has %d with its transport and id: %s", count, t.run.suspects())
	}
	if err = t.timeIsKept(ctx); err != nil {
		return "", err
	}
	if _, err = t.first.tx.Exec(ctx, t.run.table.gc, reserved.Drill, recordID); err != nil {
		return "", err
	}
	tag, err := t.first.tx.Exec(ctx, t.run.table.remove, reserved.Drill, allMessageIDs)
	if err != nil {
		return "", err
	}
	if count, err = t.run.table.records(ctx, t.first.tx, recordID); err != nil {
		return "", err
	}
	if count != 0 {
		return "", violated(ReasonDeleteSwallowed,
			"a DELETE reported %d rows but left the record, so records cannot be pruned: %s",
			tag.RowsAffected(), t.run.suspects())
	}
	return "the record was stored, and a DELETE removed it", nil
}

// timeIsKept checks that the record's timestamp, which pruning relies on, matches the database clock
// in UTC.
func (t *target) timeIsKept(ctx context.Context) error {
	var inTolerance bool
	var stored, clock string
	row := t.first.tx.QueryRow(ctx, t.run.table.time, reserved.Drill, recordID)
	if err := row.Scan(&inTolerance, &stored, &clock); err != nil {
		return err
	}
	if !inTolerance {
		return violated(ReasonTimeChanged,
			"the record has the time %s although the database's clock shows %s, so records would be pruned at "+
				"the wrong time: %s",
			stored, clock, t.run.suspects())
	}
	return nil
}

// checkSettings checks the session settings that endanger the contract. fsync=off is allowed,
// because such a server is meant to be disposable.
func (t *target) checkSettings(ctx context.Context) error {
	ctx, cancel := t.run.roundTrip(ctx)
	defer cancel()
	var isolation, commit, role string
	err := t.first.conn.QueryRow(ctx, `SELECT current_setting('default_transaction_isolation'),
		current_setting('synchronous_commit'), current_setting('session_replication_role')`).Scan(&isolation, &commit, &role)
	if err != nil {
		return err
	}
	var problems []violation
	if commit == "off" {
		problems = append(problems, violation{ReasonAsynchronousCommit,
			"synchronous_commit is off, so a crash can lose the records and effects of acknowledged messages. Set it to on"})
	}
	if role == "replica" {
		problems = append(problems, violation{ReasonSessionReplicationRole,
			"session_replication_role is replica, which disables triggers and foreign keys. Set it to origin"})
	}
	t.run.report.add(Check{
		Name: "settings", Connection: t.name, Expected: "transactions survive a crash, and triggers fire",
		Happened: "default_transaction_isolation=" + isolation + ", synchronous_commit=" + commit,
	}, problems...)
	return nil
}
