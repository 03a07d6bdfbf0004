package dbschema

import (
	"fmt"
	"slices"
	"strings"
)

// storageParameter is a setting of one table.
type storageParameter struct{ name, value string }

// storageParameters suit a table whose records are inserted once and deleted once, in the order of time: vacuum and
// analyze start at 2 % of dead or changed rows instead of 20 % and 10 %. The other defaults fit. A
// renewal changes an indexed column, so a lower fillfactor would not help;
// and vacuums for dead rows come more often than those for inserted ones.
var storageParameters = []storageParameter{
	{"autovacuum_vacuum_scale_factor", "0.02"},
	{"autovacuum_analyze_scale_factor", "0.02"},
}

// assignments lists the parameters as SQL.
func assignments(parameters []storageParameter) string {
	list := make([]string, 0, len(parameters))
	for _, p := range parameters {
		list = append(list, p.name+" = "+p.value)
	}
	return strings.Join(list, ", ")
}

// planStorage sets the parameters that have no value in a table that the operator made. A table that
// it adopted stays as its owner made it.
func planStorage(c Contract, o Observed) []Step {
	missing := slices.DeleteFunc(slices.Clone(storageParameters), func(p storageParameter) bool { return slices.Contains(o.StorageParameters, p.name) })
	if !o.MadeByOperator() || o.Kind != KindTable || len(missing) == 0 {
		return nil
	}
	return []Step{{
		Kind:        SetStorageParameters,
		Description: fmt.Sprintf("let autovacuum come earlier to table %s, which deletes as much as it inserts", c.qualifiedTable()),
		SQL:         fmt.Sprintf("ALTER TABLE %s SET (%s)", c.qualifiedTable(), assignments(missing)),
		Concurrent:  true,
	}}
}
