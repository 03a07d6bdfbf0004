//go:build integration

package database_test

import (
	"testing"

	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/test/must"
	"github.com/messaginginbox/operator/test/postgres"
)

// Such a transaction has no session, and its locks outlive even a restart of the server.
func TestLockHolders_NamesPreparedTransaction(t *testing.T) {
	url := postgres.Run(t, postgres.Options{Settings: map[string]string{"max_prepared_transactions": "1"}}).URL("postgres")
	conn := postgres.Connect(t, url)
	postgres.Execute(t, conn, "CREATE TABLE inbox (id int)", "BEGIN", "LOCK TABLE inbox IN SHARE MODE",
		"PREPARE TRANSACTION 'forgotten'")
	holders := must.Get(database.LockHolders(t.Context(), conn,
		postgres.Value[uint32](t, conn, "SELECT 'inbox'::regclass::oid"))).Or(t)
	must.Equal(t, holders, "the prepared transaction 'forgotten' (role postgres, application ?, ShareLock on inbox)")
	postgres.Execute(t, conn, "ROLLBACK PREPARED 'forgotten'")
}
