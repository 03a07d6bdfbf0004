package dbschema

import (
	"fmt"
	"slices"
	"strings"
)

const methodBtree = "btree"

// compareUniqueKey checks the key on the transport and the message id, and plans a missing one if
// that is safe.
func compareUniqueKey(c Contract, o Observed) Verdict {
	if _, found := o.UniqueKey(); found {
		return Verdict{}
	}
	missing := c.sql(`{table} has no valid unique key on exactly ("consumer", "message_id")`) + nearMisses(o)
	switch duplicates := o.Duplicates; {
	case isBeingBuilt(o, isUniqueKey):
		finding := blocking(ReasonUniqueKeyMissing, "%s. It is currently being built.", missing)
		finding.endsWithBuild = true
		return Verdict{Findings: []Finding{finding}}
	case duplicates == nil || !mayAddUniqueKey(c, o):
		return refuse(ReasonUniqueKeyMissing, "%s. "+checkTableName, missing)
	case duplicates.TimedOut:
		return refuse(ReasonUniqueKeyMissing, "%s, and is too large to check for duplicates. Add the key in a migration.", missing)
	case duplicates.Groups > 0:
		return refuse(ReasonDuplicateRecords, "%s, and %d messages are recorded more than once, in %d rows. "+checkTableName,
			missing, duplicates.Groups, duplicates.Rows)
	}
	verdict := refuse(ReasonUniqueKeyMissing, "%s. It has no duplicates, so the key can be added.", missing)
	verdict.Plan.Steps = planIndex(c, o, CreateUniqueIndex, c.UniqueIndexName(), addUniqueIndexSQL)
	return verdict
}

// mayAddUniqueKey reports whether the unique key is missing and the operator may add it, provided
// that there are no duplicate records. The table must have only Symfony's three columns. With
// another column, such as a tenant id, rows might legitimately share a transport and message id.
func mayAddUniqueKey(c Contract, o Observed) bool {
	if _, found := o.UniqueKey(); found || isBeingBuilt(o, isUniqueKey) {
		return false
	}
	onlyInboxColumns := len(o.Columns) == 3 && len(missingColumns(o)) == 0
	if o.Kind != KindTable || o.RowSecurity.Active || !onlyInboxColumns {
		return false
	}
	return !anyBlocking(compareColumns(c, o)) && !anyBlocking(compareNarrowKeys(c, o))
}

// isBeingBuilt reports whether a session is building an index for which the function serves will
// return true once the build is complete.
func isBeingBuilt(o Observed, serves func(Index) bool) bool {
	return slices.ContainsFunc(o.Indexes, func(index Index) bool {
		index.Valid = true
		index.Ready = true
		return index.BeingBuilt && serves(index)
	})
}

// nearMisses explains why each unique index that covers both columns does not qualify as the key.
func nearMisses(o Observed) string {
	var reasons []string
	for _, index := range o.Indexes {
		coversKey := slices.Contains(index.Columns, ColumnTransport) && slices.Contains(index.Columns, ColumnMessageID)
		if index.BeingBuilt || !index.Unique || !coversKey {
			continue
		}
		reasons = append(reasons, fmt.Sprintf("%s %s", quote(index.Name), whyNotTheKey(index)))
	}
	if len(reasons) == 0 {
		return ""
	}
	return " (" + strings.Join(reasons, "; ") + ")"
}

func whyNotTheKey(index Index) string {
	switch {
	case !index.Valid || !index.Ready:
		return "is invalid"
	case index.Partial:
		return "is partial"
	case !index.Immediate:
		return "is deferrable"
	case index.NondeterministicCollation:
		return "has a nondeterministic collation"
	case len(index.Columns) == 2:
		return "has the columns in the opposite order"
	default:
		return "has more columns"
	}
}

// compareTimestampIndex checks for an index of any name that serves pruning, and plans a missing
// one. Its finding never blocks.
func compareTimestampIndex(c Contract, o Observed) (verdict Verdict) {
	if _, found := o.TransportIndex(); found {
		return verdict
	}
	message := c.sql(`{table} has no index on ("consumer", "handled_at"), so no record is pruned.`)
	switch {
	case isBeingBuilt(o, servesPruning):
		message += " The index is currently being built."
	case o.Kind == KindPartitioned: // PostgreSQL cannot index a partitioned table concurrently.
		message += " Add the index in a migration: " + c.sql(createTimestampIndexSQL) + ";"
	default:
		verdict.Plan.Steps = planIndex(c, o, CreateTimestampIndex, c.TimestampIndexName(), addTimestampIndexSQL)
	}
	verdict.Findings = []Finding{advisory(ReasonTimestampIndexMissing, "%s", message)}
	return verdict
}

// MissingTimestampIndex describes a table that has no index for pruning, and ends with the SQL that
// adds one. It returns "" if the table has such an index.
func MissingTimestampIndex(c Contract, o Observed) string {
	verdict := compareTimestampIndex(c, o)
	if len(verdict.Findings) == 0 {
		return ""
	}
	message := verdict.Findings[0].Message
	if !verdict.Plan.Empty() {
		message += " Run"
	}
	for _, step := range verdict.Plan.Steps {
		message += " " + step.SQL + ";"
	}
	return message
}

// servesPruning reports whether the index finds expired records without a table scan: it is a valid,
// non-partial btree that starts like Symfony's.
func servesPruning(index Index) bool {
	ordered := index.Method == methodBtree && !index.Opposed
	startsLikeSymfonys := len(index.Columns) >= 2 && index.Columns[0] == ColumnTransport && index.Columns[1] == ColumnHandledAt
	return coversAllRows(index) && ordered && startsLikeSymfonys
}

func isUniqueKey(index Index) bool {
	onKeyColumns := slices.Equal(index.Columns, []string{ColumnTransport, ColumnMessageID})
	rejectsExactDuplicates := index.Unique && index.Immediate && !index.NondeterministicCollation
	return coversAllRows(index) && onKeyColumns && rejectsExactDuplicates
}

// coversAllRows reports whether the index is completely built and has no WHERE clause.
func coversAllRows(index Index) bool {
	return index.Valid && index.Ready && !index.Partial
}

// compareNarrowKeys reports unique indexes and exclusion constraints that reject distinct messages.
// For example, a message routed to two transports has the same id on both, so an index on the id
// alone would treat the second copy as a redelivery.
func compareNarrowKeys(c Contract, o Observed) []Finding {
	var findings []Finding
	for _, index := range o.Indexes {
		excludes := len(index.ExclusionOperators) > 0
		rejectsRows := index.Unique || excludes
		if !rejectsRows || distinguishesMessages(index) || mayDiffer(index) {
			continue
		}
		what := "Unique index"
		if excludes {
			what = "Exclusion constraint"
		}
		findings = append(findings,
			blocksOnlyDeletion(ReasonUniqueKeyTooNarrow, "%s %s on (%s) of %s treats two different messages as one. "+checkTableName,
				what, quote(index.Name), quoteAll(index.Columns), c.QualifiedTable()))
	}
	return findings
}

// distinguishesMessages reports whether two records conflict only if both transport and message id
// are equal.
func distinguishesMessages(index Index) bool {
	compares := func(column string) bool {
		position := slices.Index(index.Columns, column)
		equal := position >= 0 && position < len(index.ExclusionOperators) && index.ExclusionOperators[position] == "="
		return position >= 0 && (index.Unique || equal)
	}
	return compares(ColumnTransport) && compares(ColumnMessageID) && !index.NondeterministicCollation
}

// mayDiffer reports whether the index includes an expression or an extra column, which may keep two
// records from conflicting.
func mayDiffer(index Index) bool {
	return slices.ContainsFunc(index.Columns, func(name string) bool { return !isInboxColumn(name) })
}
