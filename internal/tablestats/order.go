package tablestats

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/internal/dbschema"
)

// maxSteps is how many transport names are read from an index.
const maxSteps = 1000

// order reads the records of a table in the order of time, without reading the whole table.
type order struct {
	contract dbschema.Contract
	observed dbschema.Observed
	// ofAll says that an index on the time returns all records in this order. Symfony makes another one: it
	// returns those of each transport in this order (ofEach), so that they have to be merged.
	ofAll, ofEach bool
}

func orderOf(contract dbschema.Contract, observed dbschema.Observed) order {
	_, ofAll := observed.TimestampIndex(contract)
	_, ofEach := observed.TransportIndex(contract)
	return order{contract: contract, observed: observed, ofAll: ofAll, ofEach: ofEach}
}

func (o order) possible() bool { return o.ofAll || o.ofEach }

// byOrder calls read in a transaction in which PostgreSQL takes the index that returns records in the wanted
// order, whatever it expects of others.
// Row-level security makes it report an error instead of hiding records.
func byOrder(ctx context.Context, on database.Beginner, limits database.Limits, read func(pgx.Tx) error) error {
	return limits.Read(ctx, on, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `SELECT set_config(name, 'off', true) FROM unnest(ARRAY['enable_seqscan', 'enable_sort', 'enable_incremental_sort']) AS name`)
		if err != nil {
			return err
		}
		return read(tx)
	})
}

// fill writes the names of the table and its columns into a statement.
func (o order) fill(statement string) string {
	quote := func(name string) string { return pgx.Identifier{name}.Sanitize() }
	return strings.NewReplacer("{table}", pgx.Identifier{o.contract.Schema, o.contract.Table}.Sanitize(), "{time}", quote(o.contract.ProcessedAt),
		"{transport}", quote(o.contract.Transport), "{id}", quote(o.contract.MessageID), "{type}", o.observed.ParameterType(o.contract.Transport),
		"{idType}", o.observed.ParameterType(o.contract.MessageID)).Replace(statement)
}

// stepwise goes from each transport's name to the next one in an index that begins with it. The last name is
// NULL, unless there are too many. It goes backwards, because the newest records of a transport are there,
// while a run may just have deleted the oldest ones: until a vacuum, PostgreSQL reads past all of those.
func (o order) stepwise() string {
	by := "{transport} DESC"
	if index, _ := o.observed.TransportIndex(o.contract); o.ofEach && index.Opposed {
		by += ", {time}"
	} else if o.ofEach {
		by += ", {time} DESC"
	}
	return fmt.Sprintf(`WITH RECURSIVE found (name, step) AS (
		SELECT (SELECT {transport} FROM {table} WHERE {transport} IS NOT NULL ORDER BY %[1]s LIMIT 1), 1
		UNION ALL SELECT (SELECT {transport} FROM {table} WHERE {transport} < name ORDER BY %[1]s LIMIT 1), step + 1
		FROM found WHERE name IS NOT NULL AND step < %[2]d)`, by, maxSteps)
}

// transports are the names of all transports in the table. all is false when there are too many.
func (o order) transports(ctx context.Context, tx pgx.Tx) (names []string, all bool, err error) {
	rows, err := tx.Query(ctx, o.fill(o.stepwise()+` SELECT name::text FROM found ORDER BY step`))
	if err != nil {
		return nil, false, err
	}
	steps, err := pgx.CollectRows(rows, pgx.RowTo[*string])
	for _, name := range steps {
		if name == nil {
			return names, true, nil
		}
		names = append(names, *name)
	}
	return nil, false, err
}

// records is what a statement reads from, the newest first: the table, or the records of these transports,
// merged. The names of the columns are to be filled in, as in the rest of the statement.
func (o order) records(given *arguments, transports []string) string {
	if o.ofAll {
		return "{table}"
	}
	names := given.add(transports)
	ofEach := make([]string, len(transports))
	for n := range ofEach {
		ofEach[n] = fmt.Sprintf("(SELECT {transport}, {id}, {time} FROM {table} WHERE {transport} = (%s::{type}[])[%d] ORDER BY {time} DESC)", names, n+1)
	}
	return "(" + strings.Join(ofEach, " UNION ALL ") + ")"
}

// inZone converts between an instant and a value of the time column, in either direction.
func (o order) inZone(given *arguments, value string) string {
	if column, _ := o.observed.Column(o.contract.ProcessedAt); column.WithoutTimeZone() {
		return value + " AT TIME ZONE " + given.add(o.contract.TimeZone)
	}
	return value
}

// arguments are those of one statement.
type arguments []any

// add returns the placeholder of one more.
func (a *arguments) add(value any) string {
	*a = append(*a, value)
	return "$" + strconv.Itoa(len(*a))
}
