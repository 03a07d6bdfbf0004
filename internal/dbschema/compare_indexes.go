package dbschema

import (
	"fmt"
	"slices"
	"strings"
)

const methodBtree = "btree"

// compareIndexes adds the findings about indexes to those of the table, and plans the indexes that
// may be built. It plans nothing for a table that a person must repair first.
func compareIndexes(c Contract, o Observed, findings []Finding) Verdict {
	for _, finding := range findings {
		if finding.Reason == ReasonColumnMissing {
			return Verdict{Findings: findings}
		}
	}
	tableBlocked := anyBlocking(findings)
	keyFindings, keyPlanned := compareUniqueKey(c, o)
	timestampFindings, timestampPlanned := compareTimestampIndex(c, o)

	verdict := Verdict{Findings: slices.Concat(findings, keyFindings, timestampFindings)}
	slices.SortStableFunc(verdict.Findings, blockingFirst)
	if tableBlocked || (anyBlocking(keyFindings) && !keyPlanned) {
		return verdict
	}
	if keyPlanned {
		verdict.Plan.Steps = append(verdict.Plan.Steps, wantedUniqueIndex(c, o).steps(c, o)...)
	}
	if timestampPlanned {
		verdict.Plan.Steps = append(verdict.Plan.Steps, wantedTimestampIndex(c, o).steps(c, o)...)
	}
	verdict.Plan.Steps = append(verdict.Plan.Steps, planStorage(c, o)...)
	verdict.Findings = append(verdict.Findings, compareInvalidIndexes(c, o, verdict.Plan)...)
	return verdict
}

func blockingFirst(a, b Finding) int {
	switch {
	case a.Blocking == b.Blocking:
		return 0
	case a.Blocking:
		return -1
	default:
		return 1
	}
}

// compareUniqueKey returns the findings about the key on (transport, message id). planned says that
// building one would resolve all of them.
func compareUniqueKey(c Contract, o Observed) (findings []Finding, planned bool) {
	findings, planned = compareMissingKey(c, o)
	if drop := leftoverKey(c, o); drop != "" && len(findings) > 0 {
		findings[0].Message += " " + dropAdvice(c, drop)
	}
	return append(compareNarrowKeys(c, o), findings...), planned
}

func compareMissingKey(c Contract, o Observed) (findings []Finding, planned bool) {
	if _, found := o.UniqueKey(c); found {
		return nil, false
	}
	missing := fmt.Sprintf("%s has no valid unique key on exactly (%s, %s)%s",
		c.qualifiedTable(), quote(c.Transport), quote(c.MessageID), nearMisses(c, o))
	wanted := wantedUniqueIndex(c, o)
	if index, found := wanted.building(c, o); found {
		return append(findings, blocking(ReasonUniqueKeyMissing, "%s. Index %s is being built at this moment.", missing, quote(index.Name))), false
	}
	switch duplicates := o.Duplicates; {
	case o.Kind == KindPartitioned:
		return append(findings, blocking(ReasonUniqueKeyMissing, "%s. PostgreSQL cannot build an index concurrently on a partitioned table: add the key in a migration.", missing)), false
	case duplicates == nil || duplicates.TimedOut:
		return append(findings, blocking(ReasonUniqueKeyMissing, "%s, and it is unknown whether the table has duplicates%s. Add the key in a migration.",
			missing, countLimit(duplicates))), false
	case duplicates.Groups > 0:
		return append(findings, blocking(ReasonDuplicateRecords, "%s, and cannot get one: %d messages are recorded more than once, in %d rows. "+
			"Delete all but one row of each; this finds them: SELECT %s, %s, count(*) FROM %s GROUP BY 1, 2 HAVING count(*) > 1.",
			missing, duplicates.Groups, duplicates.Rows, quote(c.Transport), quote(c.MessageID), c.qualifiedTable())), false
	}
	if taken := wanted.nameTaken(o); taken != "" {
		return append(findings, blocking(ReasonUniqueKeyMissing, "%s.", missing),
			blocking(ReasonIndexNameTaken, "The name %s of the unique index is taken by %s: add the key in a migration under another name.", quote(wanted.name), taken)), false
	}
	return append(findings, blocking(ReasonUniqueKeyMissing, "%s, but also no duplicates, so the key can be added.", missing)), true
}

func countLimit(duplicates *DuplicateCount) string {
	if duplicates == nil {
		return ""
	}
	return fmt.Sprintf(", because it has more records than could be compared in %s", duplicates.Limit)
}

// nearMisses says for each unique index with both columns why it is not the key.
func nearMisses(c Contract, o Observed) string {
	var reasons []string
	for _, index := range o.Indexes {
		if index.BeingBuilt || !index.Unique || !slices.Contains(index.Columns, c.Transport) || !slices.Contains(index.Columns, c.MessageID) {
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
	default:
		return "has more columns"
	}
}

// compareTimestampIndex reports a missing index for pruning, and whether building one is planned.
// The findings never block: without the index, pruning reads the whole table.
func compareTimestampIndex(c Contract, o Observed) (findings []Finding, planned bool) {
	if slices.ContainsFunc(o.Indexes, func(index Index) bool { return servesPruning(c, index) }) {
		return nil, false
	}
	missing := fmt.Sprintf("%s has no index on (%s, %s), so pruning reads the whole table",
		c.qualifiedTable(), quote(c.Transport), quote(c.ProcessedAt))
	wanted := wantedTimestampIndex(c, o)
	if index, found := wanted.building(c, o); found {
		return []Finding{remark(ReasonTimestampIndexMissing, "%s; index %s is being built at this moment.", missing, quote(index.Name))}, false
	}
	if o.Kind == KindPartitioned {
		return []Finding{remark(ReasonTimestampIndexMissing, "%s. PostgreSQL cannot build an index concurrently on a partitioned table: add one in a migration.", missing)}, false
	}
	if taken := wanted.nameTaken(o); taken != "" {
		return []Finding{timestampNameTaken(c, taken)}, false
	}
	return []Finding{remark(ReasonTimestampIndexMissing, "%s.", missing)}, true
}

func timestampNameTaken(c Contract, taken string) Finding {
	return remark(ReasonIndexNameTaken, "The name %s of the timestamp index is taken by %s: set spec.table.timestampIndex to another name.",
		quote(c.TimestampIndexName()), taken)
}

// servesPruning reports whether the index finds expired records without a table scan.
func servesPruning(c Contract, index Index) bool {
	return isTransportIndex(c, index) || servesTimestamp(c, index)
}

func isTransportIndex(c Contract, index Index) bool {
	usable := index.Method == methodBtree && index.Valid && index.Ready && !index.Partial
	return usable && len(index.Columns) > 1 && index.Columns[0] == c.Transport && index.Columns[1] == c.ProcessedAt
}

func isUniqueKey(c Contract, index Index) bool {
	pair := len(index.Columns) == 2 && slices.Contains(index.Columns, c.Transport) && slices.Contains(index.Columns, c.MessageID)
	usable := index.Valid && index.Ready && index.Immediate && !index.Partial && !index.NondeterministicCollation
	return index.Unique && pair && usable
}

func servesTimestamp(c Contract, index Index) bool {
	usable := index.Method == methodBtree && index.Valid && index.Ready && !index.Partial
	return usable && len(index.Columns) > 0 && index.Columns[0] == c.ProcessedAt
}
