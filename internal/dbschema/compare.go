package dbschema

import (
	"fmt"
	"strings"

	"github.com/messaginginbox/operator/internal/postgres"
)

// Compare returns the differences between the observed table and the contract, and a plan for those
// that the operator can fix. It is a pure function.
func Compare(c Contract, o Observed) Verdict {
	switch {
	case !o.SchemaExists:
		return refuse(ReasonSchemaNotFound, "Schema %s does not exist: create it, or correct spec.database.schema.",
			quote(c.Schema))
	case !o.Exists:
		return compareMissingTable(c, o)
	case o.Kind != KindTable && o.Kind != KindPartitioned:
		return refuse(ReasonNotATable, "%s is %s %s, but the inbox must be a standalone table: %s.",
			c.qualifiedTable(), o.Kind.article(), o.Kind, kindAdvice(o.Kind))
	}
	if columns := queueColumns(o); columns != nil {
		return refuse(ReasonForeignTable, "%s belongs to another package: the columns %s are those of a message queue "+
			"(messenger_messages of Symfony's Doctrine transport, or messenger_inbox of freyr/message-broker). "+
			"Set spec.table.name to a dedicated table.", c.qualifiedTable(), strings.Join(columns, ", "))
	}
	findings := compareColumns(c, o)
	findings = append(findings, compareTable(c, o)...)
	findings = append(findings, compareReplicaIdentity(c, o)...)
	findings = append(findings, compareRules(c, o)...)
	findings = append(findings, compareCollation(c, o)...)
	return compareIndexes(c, o, findings)
}

func refuse(reason, format string, arguments ...any) Verdict {
	return Verdict{Findings: []Finding{blocking(reason, format, arguments...)}}
}

func blocking(reason, format string, arguments ...any) Finding {
	return Finding{Reason: reason, Message: fmt.Sprintf(format, arguments...), Blocking: true}
}

func advisory(reason, format string, arguments ...any) Finding {
	return Finding{Reason: reason, Message: fmt.Sprintf(format, arguments...)}
}

func compareMissingTable(c Contract, o Observed) Verdict {
	if o.ResolvedTable != "" {
		// A new table earlier in the search_path would shadow the consumers' existing records.
		return refuse(ReasonAmbiguousTable,
			"Table %s does not exist, but %s does, and a new table could hide its records from consumers. "+
				"Set spec.database.schema to its schema, or create a separate table in a migration.",
			c.qualifiedTable(), o.ResolvedTable)
	}
	missing := blocking(ReasonTableMissing, "Table %s does not exist.", c.qualifiedTable())
	if !o.TimeZoneValid {
		// Without a valid time zone, timestamps in the new table could not be interpreted.
		return Verdict{Findings: []Finding{invalidTimeZone(c), missing}}
	}
	verdict := Verdict{Findings: []Finding{missing}}
	taken := o.TimestampIndexNameTakenBy
	if c.TimestampIndexName() == c.Table {
		taken = "the table itself"
	}
	if taken != "" {
		verdict.Findings = append(verdict.Findings, timestampNameTaken(c, taken))
	}
	verdict.Plan.Steps = planTable(c, taken == "")
	return verdict
}

// kindAdvice returns the next step for a relation that cannot be an inbox.
func kindAdvice(kind Kind) string {
	switch kind {
	case KindPartition:
		return "a unique key on one partition protects nothing in the others; name the partitioned table in spec.table.name"
	case KindInherited:
		return "its unique key does not hold for the tables that inherit from it; set spec.table.name to another table"
	case KindView, KindMaterializedView, KindForeign:
		return "set spec.table.name to the underlying table"
	default:
		return "set spec.table.name to another name"
	}
}

// queueColumns returns the columns that identify the table as a message queue, or nil. A queue is
// rejected even if the contract maps its columns, because pruning would delete messages.
func queueColumns(o Observed) []string {
	signature := []string{"body", "headers", "queue_name", "available_at", "delivered_at"}
	for _, name := range signature {
		if _, found := o.Column(name); !found {
			return nil
		}
	}
	return signature
}

// compareTable compares the properties of the table as a whole.
func compareTable(c Contract, o Observed) []Finding {
	var findings []Finding
	if o.ResolvedTable != "" {
		findings = append(findings,
			advisory(ReasonAmbiguousTable, "With this connection's search_path, unqualified queries do not use %s but %s. "+
				"If consumers use that table, set spec.database.schema to its schema.", c.qualifiedTable(), o.ResolvedTable))
	}
	if o.Persistence != Permanent {
		findings = append(findings, blocking(ReasonUnloggedTable, "%s is %s, so a server crash would delete every record. "+
			"Run ALTER TABLE %s SET LOGGED.", c.qualifiedTable(), o.Persistence, c.qualifiedTable()))
	}
	if o.RowSecurity.Active {
		findings = append(findings,
			blocking(ReasonRowLevelSecurity,
				"Row-level security of %s applies to the role %s, so hidden records would seem lost, "+
					"and expired ones would never be deleted. "+
					"Make all records visible: %s.", c.qualifiedTable(), quote(o.RowSecurity.Role),
				postgres.RowSecurityAdvice(quote(o.RowSecurity.Role), c.qualifiedTable(), o.RowSecurity.Owner)))
	}
	if len(o.ReferencedBy) > 0 {
		findings = append(findings, blocking(ReasonReferencedTable,
			"The foreign key %[2]s references %[1]s, so pruning would fail or change other tables: "+
				"drop it, or keep the reference in a column without a foreign key.",
			c.qualifiedTable(), strings.Join(o.ReferencedBy, ", ")))
	}
	if names := append(append([]string{}, o.Triggers...), o.Rules...); len(names) > 0 {
		findings = append(findings, advisory(ReasonTriggersOrRules,
			"%s has triggers or rules, which also run for each inserted or pruned record: %s.",
			c.qualifiedTable(), strings.Join(names, ", ")))
	}
	return findings
}

// compareRules reports DO INSTEAD rules on INSERT or DELETE. With such a rule, the server returns
// the result of the rule's statement instead of the original's.
func compareRules(c Contract, o Observed) []Finding {
	var findings []Finding
	for _, rule := range o.ReplacingRules {
		reason, consequence := ReasonInsertSwallowed, "consumers handle messages without recording them"
		if rule.Statement == "DELETE" {
			reason, consequence = ReasonDeleteSwallowed, "deletions cannot be verified and nothing is pruned"
		}
		findings = append(findings, blocking(reason, "The rule %s of %s replaces %s, so %s. Run DROP RULE %[1]s ON %[2]s.",
			quote(rule.Name), c.qualifiedTable(), rule.Statement, consequence))
	}
	return findings
}

// compareCollation reports a unique key that was built under a different collation version. Such an
// index can miss existing records, so a redelivered message would be handled again.
func compareCollation(c Contract, o Observed) []Finding {
	if key, found := o.UniqueKey(c); !found || !key.CollationChanged {
		return nil
	}
	const changed = "The collation version changed after the indexes of %[1]s were built. "
	if o.KeySearch.Missed > 0 {
		return []Finding{blocking(ReasonCollationChanged,
			changed+"The unique key misses existing records, so their messages would be handled again. "+
				"Run REINDEX TABLE CONCURRENTLY %[1]s. If it reports duplicates, delete the extra rows first.",
			c.qualifiedTable())}
	}
	// Omit counts: they vary between samples and would cause status updates.
	tried := "The unique key found all sampled records, but may miss others"
	if o.KeySearch.Sampled == 0 {
		tried = "The unique key could not be tested and may miss records"
	}
	return []Finding{advisory(ReasonCollationChanged, changed+tried+", whose messages would be handled again. "+
		"Run REINDEX TABLE CONCURRENTLY %[1]s. After reindexing all tables, run ALTER DATABASE or ALTER COLLATION "+
		"with REFRESH VERSION.", c.qualifiedTable())}
}
