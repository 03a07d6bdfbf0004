package postgres

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/messaginginbox/operator/internal/errclass"
)

// MinimumMajor is the oldest major version of PostgreSQL that is supported.
const MinimumMajor = 13

// Facts are what a server reports about itself and the connection.
type Facts struct {
	VersionNum       int    // server_version_num, such as 150018 for 15.18
	InRecovery       bool   // a standby
	ReadOnly         bool   // a new transaction cannot write: a standby, or default_transaction_read_only
	SystemIdentifier string // shared with replicas and clones; empty if the role may not read it
	Database         string
	User             string
	Now              time.Time // the server's clock, in UTC
}

const factsSQL = `SELECT current_setting('server_version_num')::int, pg_is_in_recovery(),
	current_setting('transaction_read_only')::bool, current_database()::text, current_user::text,
	clock_timestamp(), has_function_privilege('pg_control_system()', 'EXECUTE')`

// ReadFacts queries the server's Facts.
func ReadFacts(ctx context.Context, q Querier) (Facts, error) {
	var f Facts
	var identifiable bool
	err := q.QueryRow(ctx, factsSQL).
		Scan(&f.VersionNum, &f.InRecovery, &f.ReadOnly, &f.Database, &f.User, &f.Now, &identifiable)
	if err != nil {
		return Facts{}, err
	}
	f.Now = f.Now.UTC()
	if identifiable {
		err = q.QueryRow(ctx, `SELECT system_identifier::text FROM pg_control_system()`).Scan(&f.SystemIdentifier)
	}
	return f, err
}

// Check returns an *errclass.Failure unless the server is supported and writable.
func (f Facts) Check() error {
	switch {
	case f.VersionNum < MinimumMajor*10000:
		return new(terminal(errclass.ReasonUnsupportedDatabase,
			fmt.Sprintf("the server is PostgreSQL %d, %d or later is needed: upgrade it", f.VersionNum/10000, MinimumMajor)))
	case f.InRecovery:
		return new(waitingOnUser(errclass.ReasonReadOnly,
			"the server is a read-only replica (in recovery): point the URL at the primary"))
	case f.ReadOnly:
		return new(waitingOnUser(errclass.ReasonReadOnly,
			"transactions are read-only (default_transaction_read_only is on): turn it off for this role and database"))
	}
	return nil
}

// CheckSearchPath returns an *errclass.Failure if another schema could shadow pg_catalog. It does not
// change search_path: behind a pooler that would affect other clients, and the path may be needed to
// find the application's tables.
func CheckSearchPath(ctx context.Context, q Querier) error {
	var schemas []string
	if err := q.QueryRow(ctx, "SELECT pg_catalog.current_schemas(true)").Scan(&schemas); err != nil {
		return err
	}
	for _, schema := range schemas {
		if schema == "pg_catalog" {
			return nil
		}
		if !strings.HasPrefix(schema, "pg_temp") { // neither functions nor operators are looked up there
			break
		}
	}
	return new(waitingOnUser(errclass.ReasonUnsafeSearchPath,
		"search_path lists a schema before pg_catalog, where it could shadow built-in functions: "+
			"remove pg_catalog from the search_path of the URL or the role"))
}
