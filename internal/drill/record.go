package drill

import "context"

// recordIsKept runs Symfony's INSERT, garbage collection and forget (a DELETE by key) in a
// transaction that is rolled back. Deferred triggers fire in the transaction.
func (d *drilled) recordIsKept(ctx context.Context) (string, error) {
	if err := d.first.record(ctx, proofID); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	if _, err := d.first.tx.Exec(ctx, `SET CONSTRAINTS ALL IMMEDIATE`); err != nil {
		return "", d.run.refusal(err)
	}
	count, err := d.run.table.records(ctx, d.first.tx, proofID)
	if err != nil {
		return "", err
	}
	if count != 1 {
		return "", violated(ReasonInsertSwallowed, "the INSERT reported 1 row, but the table has %d with its transport and id: %s", count, d.run.suspects())
	}
	if err = d.timeIsKept(ctx); err != nil {
		return "", err
	}
	if _, err = d.first.tx.Exec(ctx, d.run.table.gc, d.run.table.arguments(proofID)...); err != nil {
		return "", err
	}
	tag, err := d.first.tx.Exec(ctx, d.run.table.remove, TransportName, allMessageIDs)
	if err != nil {
		return "", err
	}
	if count, err = d.run.table.records(ctx, d.first.tx, proofID); err != nil {
		return "", err
	}
	if count != 0 {
		return "", violated(ReasonDeleteSwallowed, "a DELETE reported %d rows but left the record, so expired proofs and the drill's records would stay: %s", tag.RowsAffected(), d.run.suspects())
	}
	return "the record was stored, and a DELETE removed it", nil
}

// timeIsKept compares the time of the record, by which it is pruned, with the database's
// clock in the contract's time zone.
func (d *drilled) timeIsKept(ctx context.Context) error {
	var right bool
	var stored, clock string
	if err := d.first.tx.QueryRow(ctx, d.run.table.time, d.run.table.arguments(proofID)...).Scan(&right, &stored, &clock); err != nil {
		return err
	}
	if !right {
		return violated(ReasonTimeChanged, "the record has the time %s although the database's clock shows %s, so proofs would be pruned at the wrong time: %s",
			stored, clock, d.run.suspects())
	}
	return nil
}
