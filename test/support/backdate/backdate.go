// Package backdate lets time pass for the table messenger_inbox by moving its times into the past.
// A lease row has times in its message id too, so an UPDATE of handled_at alone ages only part of it.
package backdate

import (
	"regexp"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

const (
	selectLeaseRows = `SELECT message_id FROM messenger_inbox WHERE consumer = $1 AND starts_with(message_id, $2)`
	updateLeaseRow  = `UPDATE messenger_inbox SET message_id = $3, handled_at = handled_at - $4::interval
		WHERE consumer = $1 AND message_id = $2`
	updateRecords = `UPDATE messenger_inbox SET handled_at = handled_at - $2::interval WHERE consumer <> $1`
)

var leaseTime = regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ`)

// Inbox makes all records and all leases older by age.
func Inbox(t testing.TB, databaseURL string, age time.Duration) {
	t.Helper()
	Leases(t, databaseURL, age)
	conn := must.Get(pgx.Connect(t.Context(), databaseURL)).Or(t)
	defer func() { _ = conn.Close(t.Context()) }()
	must.Get(conn.Exec(t.Context(), updateRecords, lease.TransportName, age)).Or(t)
}

// Leases makes all leases older by age, and leaves the records unchanged.
func Leases(t testing.TB, databaseURL string, age time.Duration) {
	t.Helper()
	Lease(t, databaseURL, "", age)
}

// Lease makes the lease with the given id older by age. An empty id selects all leases.
func Lease(t testing.TB, databaseURL, id string, age time.Duration) {
	t.Helper()
	conn := must.Get(pgx.Connect(t.Context(), databaseURL)).Or(t)
	defer func() { _ = conn.Close(t.Context()) }()
	for _, row := range pgtest.Values[string](t, conn, selectLeaseRows, lease.TransportName, id) {
		aged := leaseTime.ReplaceAllStringFunc(row, func(text string) string {
			return must.Get(time.Parse(time.RFC3339, text)).Or(t).Add(-age).Format(time.RFC3339)
		})
		must.Get(conn.Exec(t.Context(), updateLeaseRow, lease.TransportName, row, aged, age)).Or(t)
	}
}
