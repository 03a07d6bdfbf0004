package tablestats

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/internal/dbschema"
)

// Limits of a look at the names of transports.
const (
	// endRecords is how many records are read at each end of the index on the time.
	endRecords = 500
	// maxNames is how many other names are returned, and maxNameLength how much of each, in
	// characters: a longer one cannot be declared.
	maxNames      = 100
	maxNameLength = 190
	// transportsTimeout limits each statement of the look.
	transportsTimeout = 2 * time.Second
)

// Transports are the transport names that a look found in the table.
type Transports struct {
	// Others are at most 100 names beside the known ones, in their order, each cut at 190 characters.
	Others []string
	// All says that the look saw every name of the table: no record has another one. Otherwise a
	// name that is not here may be there all the same.
	All bool
	// LastRecords are the times of the newest known records of the covered transports that have any. Where no
	// index tells the newest one, a transport with few records has an older one, or is left out.
	LastRecords map[string]time.Time
}

// Names are what a look at the transports in the table asks about.
type Names struct {
	// Known names are no news.
	Known []string
	// Covered are the transports whose newest records are searched for.
	Covered []string
	// Unseen are those of them of which no look ever found a record: none of them is overlooked.
	Unseen []string
}

// byTime reads the newest and the oldest records. A transport at work writes new ones. One that nobody
// prunes has the oldest ones, because those of the others are deleted.
// It is the fallback for a table in which no index begins with the transport.
const byTime = `WITH newest AS MATERIALIZED (SELECT {transport}::text AS name FROM {table} ORDER BY {time} DESC LIMIT %[1]d),
	oldest AS MATERIALIZED (SELECT {transport}::text AS name FROM {table} ORDER BY {time} LIMIT %[1]d),
	found (name) AS (SELECT name FROM newest UNION SELECT name FROM oldest)
	SELECT (SELECT count(*) < %[1]d FROM newest), `

// byName reads every name.
const byName = `
	SELECT (SELECT count(*) < %d FROM found), `

const otherNames = `(SELECT coalesce(array_agg(name ORDER BY name), '{}')
	FROM (SELECT DISTINCT left(name::text, %d) COLLATE "C" AS name FROM found WHERE name IS NOT NULL AND name::text <> ALL ($1::text[]) ORDER BY name LIMIT %d) AS others)`

// ReadTransports looks for transport names beside the known ones, and for the newest records of the covered
// ones, without a search through the table: by the index that Symfony makes, or else by a unique key that begins
// with the transport, or by a btree index on the time. With none of them it finds nothing. It needs
// SELECT on the table. Errors are PostgreSQL's, wrapped.
func ReadTransports(ctx context.Context, on database.Beginner, contract dbschema.Contract, observed dbschema.Observed, names Names) (Transports, error) {
	order := orderOf(contract, observed)
	key, _ := observed.UniqueKey(contract)
	var statement string
	switch {
	case order.ofEach, len(key.Columns) > 0 && key.Columns[0] == contract.Transport:
		statement = order.stepwise() + fmt.Sprintf(byName, maxSteps)
	case order.ofAll:
		statement = fmt.Sprintf(byTime, endRecords)
	default:
		return Transports{}, nil
	}
	statement = order.fill(statement) + fmt.Sprintf(otherNames, maxNameLength, maxNames)
	var found Transports
	limits := database.Limits{StatementTimeout: transportsTimeout, LockTimeout: transportsTimeout / 2}
	err := byOrder(ctx, on, limits, func(tx pgx.Tx) error {
		// No names are an empty list: no name is unequal to all of NULL.
		if err := tx.QueryRow(ctx, statement, append([]string{}, names.Known...)).Scan(&found.All, &found.Others); err != nil {
			return err
		}
		var err error
		found.LastRecords, err = order.lastRecords(ctx, tx, names)
		return err
	})
	if err != nil {
		return Transports{}, fmt.Errorf("reading the names of the transports in %s.%s: %w", contract.Schema, contract.Table, err)
	}
	// A database in SQL_ASCII returns any bytes. A status has only UTF-8: the next look would take the name
	// there for another one.
	for n, name := range found.Others {
		found.Others[n] = strings.ToValidUTF8(name, string(utf8.RuneError))
	}
	found.Others = slices.Compact(found.Others)
	return found, nil
}
