package pgtest

import (
	"strings"
	"testing"
	"time"
)

// minVersions maps SQL fragments to the first major version of PostgreSQL that supports them.
var minVersions = map[string]int{
	"idle_session_timeout": 14,
	"pg_read_all_data":     14,
	"NULLS NOT DISTINCT":   15,
	"LOCALE_PROVIDER":      15,
	"TABLES IN SCHEMA":     15,
}

// Supports reports whether the shared server supports the features that the statements use.
// Table-driven tests call it to omit cases on older versions.
func Supports(t testing.TB, statements ...string) bool {
	t.Helper()
	version := MajorVersion(t)
	for _, statement := range statements {
		for fragment, minVersion := range minVersions {
			if version < minVersion && strings.Contains(statement, fragment) {
				return false
			}
		}
		if strings.Contains(statement, "provider = icu") && !hasICU(t) {
			return false
		}
	}
	return true
}

// hasICU reports whether the shared server was built with ICU. conda-forge's builds of 13 to 16 lack it.
func hasICU(t testing.TB) bool {
	t.Helper()
	return Value[bool](t, Connect(t, Shared(t).URL("postgres")), "SELECT EXISTS (SELECT FROM pg_collation WHERE collprovider = 'i')")
}

// MajorVersion returns the shared server's major version, such as 15.
func MajorVersion(t testing.TB) int {
	t.Helper()
	return Shared(t).version
}

// AwaitStatistics waits until the statistics of closed sessions are visible. Before version 15 they
// are collected asynchronously, with no way to detect completion.
func AwaitStatistics(t testing.TB) {
	t.Helper()
	if MajorVersion(t) < 15 {
		time.Sleep(2 * time.Second)
	}
}

// FlushStatistics publishes the session's pending statistics. Before version 15 a session sends
// them at the end of a transaction, at most twice a second.
func FlushStatistics(t testing.TB, session Session) {
	t.Helper()
	if MajorVersion(t) >= 15 {
		Execute(t, session, "SELECT pg_stat_force_next_flush()")
		return
	}
	Execute(t, session, "SELECT pg_sleep(0.6)", "SELECT 1")
	AwaitStatistics(t)
}
