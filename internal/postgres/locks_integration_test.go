//go:build integration

package postgres_test

import (
	"testing"

	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// Such a transaction has no session, and its locks outlive even a restart of the server.
func TestLockHolders_NamesPreparedTransaction(t *testing.T) {
	url := pgtest.Run(t, pgtest.Options{Settings: map[string]string{"max_prepared_transactions": "1"}}).URL("postgres")
	conn := pgtest.Connect(t, url)
	pgtest.Execute(t, conn, "CREATE TABLE inbox (id int)", "BEGIN", "LOCK TABLE inbox IN SHARE MODE",
		"PREPARE TRANSACTION 'forgotten'")
	holders := must.Get(postgres.LockHolders(t.Context(), conn,
		pgtest.Value[uint32](t, conn, "SELECT 'inbox'::regclass::oid"))).Or(t)
	must.Equal(t, holders, "the prepared transaction 'forgotten' (role postgres, application ?, ShareLock on inbox)")
	pgtest.Execute(t, conn, "ROLLBACK PREPARED 'forgotten'")
}
