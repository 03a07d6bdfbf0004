// Package backdate lets time pass for the table messenger_inbox by moving its times into the past.
// A lease row has times in its message id too, so an UPDATE of handled_at alone ages only part of it.
package backdate

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/inbox/reserved"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

const (
	selectLeaseRows = `SELECT message_id FROM messenger_inbox WHERE consumer = $1`
	updateLeaseRow  = `UPDATE messenger_inbox SET message_id = $3, handled_at = handled_at - $4::interval
		WHERE consumer = $1 AND message_id = $2`
	updateRecords = `UPDATE messenger_inbox SET handled_at = handled_at - $2::interval WHERE consumer <> $1`
)

// Inbox makes all records and all lease rows older by age.
func Inbox(t testing.TB, databaseURL string, age time.Duration) {
	t.Helper()
	conn := must.Get(pgx.Connect(t.Context(), databaseURL)).Or(t)
	defer func() { _ = conn.Close(t.Context()) }()
	updateLeases(t, conn, age)
	must.Get(conn.Exec(t.Context(), updateRecords, reserved.Lease, age)).Or(t)
}

// Leases makes all lease rows older by age, and leaves the records unchanged.
func Leases(t testing.TB, databaseURL string, age time.Duration) {
	t.Helper()
	conn := must.Get(pgx.Connect(t.Context(), databaseURL)).Or(t)
	defer func() { _ = conn.Close(t.Context()) }()
	updateLeases(t, conn, age)
}

func updateLeases(t testing.TB, conn *pgx.Conn, age time.Duration) {
	t.Helper()
	// An id has whole seconds, and would round a fraction so that the row seems younger.
	if fraction := age % time.Second; fraction > 0 {
		age += time.Second - fraction
	}
	for _, id := range pgtest.Values[string](t, conn, selectLeaseRows, reserved.Lease) {
		must.Get(conn.Exec(t.Context(), updateLeaseRow, reserved.Lease, id, LeaseID(id, age), age)).Or(t)
	}
}

// LeaseID returns the id of a lease row with all its times older by age. An id of another format is unchanged.
func LeaseID(id string, age time.Duration) string {
	row := lease.Decode(id, time.Time{})
	if !row.Scans() {
		return id
	}
	for _, field := range []*time.Time{&row.Since, &row.Cutoffs[0], &row.Cutoffs[1], &row.Cutoffs[2], &row.LastEnded} {
		if !field.IsZero() {
			*field = field.Add(-age)
		}
	}
	return row.NewID()
}
