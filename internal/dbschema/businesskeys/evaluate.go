package businesskeys

import (
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// Finding says whether one key is enforced.
type Finding struct {
	// Enforced is true if PostgreSQL rejects a duplicate immediately.
	Enforced bool
	// Index that enforces the key.
	Index string
	// Missing says why the key is not enforced.
	Missing string
	// SQL is the statement that enforces the key. It is empty if no fix is
	// needed or if the fix requires a human decision.
	SQL string
}

// relkinds of pg_class. https://www.postgresql.org/docs/current/catalog-pg-class.html
const (
	kindTable       = "r"
	kindPartitioned = "p"
)

var otherKinds = map[string]string{
	"v": "a view", "m": "a materialized view", "f": "a foreign table", "S": "a sequence", "i": "an index",
	"I": "an index", "c": "a type",
}

// Evaluate determines whether table enforces key. It is a pure function.
func Evaluate(key Key, table Table) Finding {
	if problem := tableProblem(key, table); problem != "" {
		return Finding{Missing: problem}
	}
	var nullable []string
	for _, column := range key.Columns {
		if !table.Columns[column] {
			nullable = append(nullable, quote(column))
		}
	}
	var flawed []string
	for _, index := range table.Indexes {
		if !sameColumns(index.Columns, key.Columns) {
			continue
		}
		flaw := indexProblem(index)
		if flaw == "" && len(nullable) > 0 && !index.NullsNotDistinct {
			return acceptsNulls(key, table, index, nullable)
		}
		if flaw == "" {
			return Finding{Enforced: true, Index: index.Name}
		}
		flawed = append(flawed, fmt.Sprintf("%s %s", quote(index.Name), flaw))
	}
	return noIndex(key, table, flawed, len(nullable) > 0)
}

// tableProblem returns why no index on the table could enforce the key, or "".
func tableProblem(key Key, table Table) string {
	if table.Kind == "" {
		return fmt.Sprintf("table %s does not exist in the inbox's database", key.table())
	}
	if table.Kind != kindTable && table.Kind != kindPartitioned {
		kind, known := otherKinds[table.Kind]
		if !known {
			kind = "not a table"
		}
		return fmt.Sprintf("%s is %s, so it cannot have a unique index", key.table(), kind)
	}
	var missing []string
	for _, column := range key.Columns {
		if _, found := table.Columns[column]; !found {
			missing = append(missing, quote(column))
		}
	}
	switch {
	case len(missing) > 0:
		return fmt.Sprintf("table %s has no column %s", key.table(), strings.Join(missing, ", "))
	case table.Inherited:
		return fmt.Sprintf("other tables inherit from %s, and a unique index does not cover those", key.table())
	default:
		return ""
	}
}

func acceptsNulls(key Key, table Table, index Index, nullable []string) Finding {
	var changes []string
	for _, column := range nullable {
		changes = append(changes, fmt.Sprintf("ALTER COLUMN %s SET NOT NULL", column))
	}
	missing := fmt.Sprintf("unique index %s of %s treats two NULLs as different, and %s can be NULL",
		quote(index.Name), key.table(), strings.Join(nullable, ", "))
	if table.NullsNotDistinct {
		missing += " (an index with NULLS NOT DISTINCT would also be enough)"
	}
	return Finding{Missing: missing,
		SQL: fmt.Sprintf("ALTER TABLE %s %s", key.table(), strings.Join(changes, ", "))}
}

func noIndex(key Key, table Table, flawed []string, nullable bool) Finding {
	columns := make([]string, 0, len(key.Columns))
	for _, column := range key.Columns {
		columns = append(columns, quote(column))
	}
	list := strings.Join(columns, ", ")
	missing := fmt.Sprintf("table %s has no unique index on exactly (%s)", key.table(), list)
	if len(flawed) > 0 {
		missing += " that enforces it: " + strings.Join(flawed, "; ")
	}
	concurrently := " CONCURRENTLY"
	if table.Kind == kindPartitioned {
		concurrently = "" // PostgreSQL does not support it on a partitioned table
	}
	nulls := ""
	if nullable {
		if table.NullsNotDistinct {
			nulls = " NULLS NOT DISTINCT"
		}
		missing += ", and one of its columns can be NULL"
	}
	return Finding{Missing: missing,
		SQL: fmt.Sprintf("CREATE UNIQUE INDEX%s ON %s (%s)%s", concurrently, key.table(), list, nulls)}
}

// indexProblem returns why an index on the right columns does not reject duplicates immediately, or
// "".
func indexProblem(index Index) string {
	switch {
	case !index.Valid || !index.Ready:
		return "is invalid (its build failed or is still running; drop it first if it is not being built)"
	case index.Partial:
		return "is partial, so it allows duplicates outside its WHERE clause"
	case !index.Immediate:
		return "is deferrable, so the second row may be refused only at its commit"
	default:
		return ""
	}
}

func sameColumns(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

func quote(name string) string { return pgx.Identifier{name}.Sanitize() }
