package dbschema

import (
	"context"
	_ "embed" // inspect.sql
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/postgres/collation"
)

// Querier is implemented by *pgx.Conn, *pgxpool.Pool and pgx.Tx.
type Querier interface {
	QueryRow(ctx context.Context, sql string, arguments ...any) pgx.Row
	Begin(ctx context.Context) (pgx.Tx, error)
}

//go:embed inspect.sql
var inspectTemplate string

var inspectSQL = strings.Replace(inspectTemplate, "{collationChanged}", collation.Changed, 1)

// duplicateCountLimit is the timeout for counting duplicates, which scans the table.
const duplicateCountLimit = 5 * time.Second

// queryCanceled is the SQLSTATE after a statement_timeout or a cancellation.
const queryCanceled = "57014"

// Inspect reads the table's definition from the catalog. That query is read-only, does not block
// writers, and needs no privilege on the table.
//
// Inspect reads the table itself in two cases. If the unique key is missing, it counts duplicates
// for up to five seconds. If the key's collation version has changed, it looks up sample records
// through the key.
func Inspect(ctx context.Context, q Querier, c Contract) (Observed, error) {
	return inspect(ctx, q, c, duplicateCountLimit)
}

func inspect(ctx context.Context, q Querier, c Contract, countLimit time.Duration) (Observed, error) {
	if err := c.Validate(); err != nil {
		return Observed{}, err
	}
	var document []byte
	err := q.QueryRow(ctx, inspectSQL, postgres.Planned{}, c.Schema, c.Table, c.TimestampIndexName(),
		c.UniqueIndexName(), c.timeZone()).Scan(&document)
	if err != nil {
		return Observed{}, fmt.Errorf("inspect table %s: %w", c.qualifiedTable(), err)
	}
	if err = egress.CheckJSON(document, maxTokens); err != nil {
		return Observed{}, err
	}
	var o Observed
	if err = json.Unmarshal(document, &o); err == nil {
		err = o.check()
	}
	if err != nil {
		return Observed{}, fmt.Errorf("read the description of table %s: %w", c.qualifiedTable(), err)
	}
	if key, found := o.UniqueKey(c); found && key.CollationChanged {
		o.KeySearch = collation.Try(ctx, q, c.qualifiedTable(), c.Transport, c.MessageID)
	}
	if !wantsDuplicateCount(c, o) {
		return o, nil
	}
	o.Duplicates, err = countDuplicates(ctx, q, c, countLimit)
	return o, err
}

// wantsDuplicateCount reports whether adding the unique key depends on the duplicate count.
func wantsDuplicateCount(c Contract, o Observed) bool {
	if o.Kind != KindTable || o.RowSecurity.Active || queueColumns(o) != nil || anyBlocking(compareColumns(c, o)) {
		return false
	}
	if _, found := o.UniqueKey(c); found {
		return false
	}
	_, building := wantedUniqueIndex(c, o).building(c, o)
	return !building
}

func countDuplicates(ctx context.Context, q Querier, c Contract, limit time.Duration) (*DuplicateCount, error) {
	count := &DuplicateCount{Limit: limit}
	err := pgx.BeginFunc(ctx, q, func(tx pgx.Tx) error {
		// The lock_timeout distinguishes a locked table from one that is too large to count.
		const bound = "SELECT set_config('statement_timeout', $1, true), set_config('lock_timeout', $2, true), " +
			"set_config('row_security', 'off', true), set_config('jit', 'off', true)"
		if _, err := tx.Exec(ctx, bound, milliseconds(limit), milliseconds(min(limit, defaultLockTimeout))); err != nil {
			return err
		}
		return tx.QueryRow(ctx, fmt.Sprintf("SELECT count(*), coalesce(sum(n), 0)::bigint FROM ("+
			"SELECT count(*) AS n FROM %s GROUP BY %s, %s HAVING count(*) > 1) AS repeated",
			c.qualifiedTable(), quote(c.Transport), quote(c.MessageID))).Scan(&count.Groups, &count.Rows)
	})
	if hasCode(err, queryCanceled) && ctx.Err() == nil {
		return &DuplicateCount{TimedOut: true, Limit: limit}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("count the duplicates in table %s: %w", c.qualifiedTable(), err)
	}
	return count, nil
}

func hasCode(err error, codes ...string) bool {
	var pgErr *pgconn.PgError
	return errors.As(err, &pgErr) && slices.Contains(codes, pgErr.Code)
}

// milliseconds formats a timeout for PostgreSQL; 0 would mean no timeout.
func milliseconds(d time.Duration) string {
	return fmt.Sprintf("%d", max(d.Milliseconds(), 1))
}
