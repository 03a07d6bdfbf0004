package pgtest

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

// since is the version of PostgreSQL that each of these words needs.
var since = map[string]int{
	"idle_session_timeout": 14,
	"pg_read_all_data":     14,
	"NULLS NOT DISTINCT":   15,
	"LOCALE_PROVIDER":      15,
	"TABLES IN SCHEMA":     15,
}

// Knows tells whether the shared server knows what the statements are written with. A case of a
// table that needs more does not exist on that server.
func Knows(t testing.TB, statements ...string) bool {
	t.Helper()
	version := MajorVersion(t)
	for _, statement := range statements {
		for words, first := range since {
			if version < first && strings.Contains(statement, words) {
				return false
			}
		}
		if strings.Contains(statement, "provider = icu") && !hasICU(t) {
			return false
		}
	}
	return true
}

// hasICU tells whether the shared server was built with ICU: conda-forge's builds of 13 to 16 were not.
func hasICU(t testing.TB) bool {
	t.Helper()
	var found bool
	must.Succeed(t, Connect(t, Shared(t).URL("postgres")).QueryRow(context.Background(), "SELECT EXISTS (SELECT FROM pg_collation WHERE collprovider = 'i')").Scan(&found))
	return found
}

// MajorVersion is that of the shared server, such as 15.
func MajorVersion(t testing.TB) int {
	t.Helper()
	var number string
	must.Succeed(t, Connect(t, Shared(t).URL("postgres")).QueryRow(context.Background(), "SHOW server_version_num").Scan(&number))
	return must.Get(strconv.Atoi(number)).Or(t) / 10000
}

// AwaitStatistics waits for the numbers of sessions that ended. Before version 15 another process
// collects them, and nothing tells when it has.
func AwaitStatistics(t testing.TB) {
	t.Helper()
	if MajorVersion(t) < 15 {
		time.Sleep(2 * time.Second)
	}
}

// FlushStatistics makes what the session did so far count in PostgreSQL's statistics. Before
// version 15 a session sends them at the end of a transaction, at most twice a second.
func FlushStatistics(t testing.TB, session Session) {
	t.Helper()
	if MajorVersion(t) >= 15 {
		Execute(t, session, "SELECT pg_stat_force_next_flush()")
		return
	}
	Execute(t, session, "SELECT pg_sleep(0.6)", "SELECT 1")
	AwaitStatistics(t)
}
