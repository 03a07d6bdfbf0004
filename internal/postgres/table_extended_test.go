//go:build integration && extended

package postgres_test

import (
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/pgbouncer"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// A pooler rejects row_security as a startup parameter, so the transaction must set it.
func TestRead_RejectsRowLevelSecurityBehindPooler(t *testing.T) {
	t.Parallel()
	target := pgtest.Shared(t).NewDatabase(t)
	pgtest.ExecuteAt(t, target, `CREATE TABLE queue AS SELECT id FROM generate_series(1, 500) AS id`)
	role := pgtest.NewRole(t, target, `GRANT SELECT ON queue TO {role}`,
		`ALTER TABLE queue ENABLE ROW LEVEL SECURITY`, `CREATE POLICY tenant ON queue USING (id <= 100)`)
	pooler := pgbouncer.Run(t, pgtest.Shared(t), pgbouncer.Options{Mode: pgbouncer.Transaction, PoolSize: 1})
	conn := connect.Open(t, pooler.URL(pgtest.DatabaseOf(t, target)))
	for filtered, want := range map[bool]int{false: 0, true: 100} {
		var rows int
		err := postgres.Limits{FilteredRows: filtered}.Read(t.Context(), conn, func(tx pgx.Tx) error {
			if _, err := tx.Exec(t.Context(), `SET LOCAL ROLE `+role.Name); err != nil {
				return err
			}
			return tx.QueryRow(t.Context(), `SELECT count(*) FROM queue`).Scan(&rows)
		})
		if rows != want || postgres.HidesRows(err) == filtered {
			t.Errorf("with FilteredRows %t: %d rows and %v, want %d", filtered, rows, err, want)
		}
	}
}
