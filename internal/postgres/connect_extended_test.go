//go:build integration && extended

package postgres_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/pgbouncer"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// A role, database or server can set output formats that pgx does not expect.
func TestConnect_OverridesOutputFormats(t *testing.T) {
	s := pgtest.Shared(t)
	pooler := pgbouncer.Run(t, s, pgbouncer.Options{Mode: pgbouncer.Transaction, PoolSize: 1})
	for _, style := range []string{
		"datestyle = 'German'", "datestyle = 'SQL, DMY'", "datestyle = 'SQL, MDY'", "datestyle = 'Postgres, DMY'",
		"datestyle = 'ISO, DMY'",
		"intervalstyle = 'iso_8601'", "intervalstyle = 'sql_standard'", "bytea_output = 'escape'",
		"extra_float_digits = -15", "timezone = 'Asia/Kolkata'",
	} {
		t.Run(style, func(t *testing.T) {
			direct := s.NewDatabase(t)
			name := pgtest.DatabaseOf(t, direct)
			pgtest.ExecuteAt(t, direct, fmt.Sprintf("ALTER ROLE postgres IN DATABASE %q SET %s", name, style))
			for route, url := range map[string]string{"direct": direct, "through PgBouncer": pooler.URL(name)} {
				t.Run(route, func(t *testing.T) {
					assertDecodesTimes(t, connect.Open(t, url))
					assertDecodesTimes(t, mustOpen(t, connect.Config(t, url), postgres.Limits{}))
				})
			}
		})
	}
}

func assertDecodesTimes(t *testing.T, q postgres.Querier) {
	t.Helper()
	facts, err := postgres.ReadFacts(t.Context(), q)
	if err != nil || time.Since(facts.Now).Abs() > time.Minute {
		t.Errorf("got %+v, %v", facts, err)
	}
	instant := time.Date(2026, 2, 3, 4, 5, 6, 789_000_000, time.UTC)
	var withZone, without, day time.Time
	var later bool
	err = q.QueryRow(t.Context(), `SELECT $1::timestamptz, $1::timestamptz AT TIME ZONE 'UTC', $1::timestamptz::date,
		$1::timestamptz + $2::interval = '2026-02-03 05:35:06.789+00'`, instant, 90*time.Minute).Scan(&withZone, &without, &day, &later)
	if err != nil || !withZone.Equal(instant) || !without.Equal(instant) || !day.Equal(instant.Truncate(24*time.Hour)) ||
		!later {
		t.Errorf("got %s, %s, %s, %t, %v", withZone, without, day, later, err)
	}
}
