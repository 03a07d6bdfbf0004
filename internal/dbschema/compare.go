package dbschema

import (
	"fmt"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
)

// Finding reasons. Conditions report most of them as SchemaMismatch.
const (
	ReasonSchemaNotFound     = "SchemaNotFound"
	ReasonTableMissing       = "TableMissing"
	ReasonNotATable          = "NotATable"
	ReasonColumnMissing      = "ColumnMissing"
	ReasonColumnTypeMismatch = "ColumnTypeMismatch"
	ReasonColumnNullable     = "ColumnNullable"
	ReasonUniqueKeyMissing   = "UniqueKeyMissing"
	ReasonUniqueKeyTooNarrow = "UniqueKeyTooNarrow"
	ReasonDuplicateRecords   = "DuplicateRecords"
	ReasonUnloggedTable      = "UnloggedTable"
	ReasonReferencedTable    = "ReferencedTable"
	ReasonRowLevelSecurity   = errclass.ReasonRowLevelSecurity
	// ReasonAmbiguousTable is blocking only while the table does not exist.
	ReasonAmbiguousTable         = errclass.ReasonAmbiguousTable
	ReasonColumnsWithoutDefault  = "ColumnsWithoutDefault"
	ReasonColumnGenerated        = "ColumnGenerated"
	ReasonReplicaIdentityMissing = "ReplicaIdentityMissing"
	ReasonInsertSwallowed        = "InsertSwallowed"
	ReasonDeleteSwallowed        = "DeleteSwallowed"
	// The following are never blocking.
	ReasonTimestampIndexMissing = "TimestampIndexMissing"
	ReasonExtraColumn           = "ExtraColumn"
	ReasonTriggersOrRules       = "TriggersOrRules"
)

// Finding is one difference between the table and the contract.
type Finding struct {
	// Reason is one of the Reason constants.
	Reason string
	// Message gives the fact and the next step, in whole sentences.
	Message string
	// Blocking findings violate the contract. Other findings are advisory.
	Blocking bool
	// allowsRenewal marks a blocking finding with which the table is still a writable inbox.
	allowsRenewal bool
	// endsWithBuild marks a blocking finding that a running index build will resolve.
	endsWithBuild bool
}

// Verdict is the outcome of a comparison.
type Verdict struct {
	// Findings in the order in which they should be resolved.
	Findings []Finding
	// Plan fixes the findings that the operator can fix. It is empty while a blocking finding needs
	// manual repair.
	Plan Plan
}

// Met reports whether the contract holds: no finding is blocking.
func (v Verdict) Met() bool {
	return !anyBlocking(v.Findings)
}

// AwaitsUniqueKey reports whether the only violation is a unique key that a session is building now.
func (v Verdict) AwaitsUniqueKey() bool {
	outlastsBuild := func(f Finding) bool { return f.Blocking && !f.endsWithBuild }
	return !v.Met() && !slices.ContainsFunc(v.Findings, outlastsBuild)
}

// RenewalBlocker returns the first finding that forbids renewal, because the table may not be an
// inbox or cannot be written. It returns nil if records and the lease row may be written.
func (v Verdict) RenewalBlocker() *Finding {
	for _, finding := range v.Findings {
		if finding.Blocking && !finding.allowsRenewal {
			return &finding
		}
	}
	return nil
}

func anyBlocking(findings []Finding) bool {
	return slices.ContainsFunc(findings, func(f Finding) bool { return f.Blocking })
}

// checkTableName is the advice that ends a finding if the table may belong to another application.
// Such findings never advise changing columns or keys, because that could break the application.
const checkTableName = "Check that spec.table describes the table of Symfony's inbox."

const checkDatabase = "If that is the wrong database, correct the connection URL."

// Compare returns the differences between the observed table and the contract, and a plan for those
// that the operator can fix. It is a pure function.
func Compare(c Contract, o Observed) Verdict {
	switch {
	case !o.SchemaExists:
		return refuse(ReasonSchemaNotFound, "Schema %s does not exist in database %s. "+checkDatabase+
			" Otherwise set spec.database.schema to an existing schema.", quote(c.Schema), quote(o.Database))
	case !o.Exists:
		return compareMissingTable(c, o)
	case o.Kind != KindTable && o.Kind != KindPartitioned:
		return refuse(ReasonNotATable, "%s is not a standalone table (found: %s). "+checkTableName, c.QualifiedTable(), o.Kind)
	}
	if missing := missingColumns(o); len(missing) > 0 {
		return refuse(ReasonColumnMissing, "%s has no column %s. "+checkTableName, c.QualifiedTable(), quoteAll(missing))
	}

	findings := slices.Concat(compareColumns(c, o), compareTable(c, o), compareRules(c, o), compareNarrowKeys(c, o))
	key := compareUniqueKey(c, o)
	index := compareTimestampIndex(c, o)
	verdict := Verdict{Findings: slices.Concat(findings, key.Findings, index.Findings)}
	slices.SortStableFunc(verdict.Findings, blockingFirst)
	keyExistsOrPlanned := key.Met() || !key.Plan.Empty()
	if !anyBlocking(findings) && keyExistsOrPlanned {
		verdict.Plan.Steps = slices.Concat(key.Plan.Steps, index.Plan.Steps)
	}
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

func refuse(reason, format string, arguments ...any) Verdict {
	return Verdict{Findings: []Finding{blocking(reason, format, arguments...)}}
}

func blocking(reason, format string, arguments ...any) Finding {
	return Finding{Reason: reason, Message: fmt.Sprintf(format, arguments...), Blocking: true}
}

// blocksOnlyDeletion returns a blocking finding that does not prevent renewal.
func blocksOnlyDeletion(reason, format string, arguments ...any) Finding {
	return Finding{Reason: reason, Message: fmt.Sprintf(format, arguments...), Blocking: true, allowsRenewal: true}
}

func advisory(reason, format string, arguments ...any) Finding {
	return Finding{Reason: reason, Message: fmt.Sprintf(format, arguments...)}
}

func compareMissingTable(c Contract, o Observed) Verdict {
	if o.ResolvedTable != "" {
		// A new table earlier in the search_path would shadow the consumers' existing records.
		return refuse(ReasonAmbiguousTable,
			"Table %s does not exist, but %s does, and a new table could hide its records from the workers. "+
				"If spec.database.schema is right, create the table in an application migration.",
			c.QualifiedTable(), o.ResolvedTable)
	}
	missing := blocking(ReasonTableMissing, "Table %s does not exist in database %s. "+checkDatabase,
		c.QualifiedTable(), quote(o.Database))
	return Verdict{Findings: []Finding{missing}, Plan: Plan{Steps: planTable(c)}}
}

// compareTable compares the properties of the table as a whole.
func compareTable(c Contract, o Observed) []Finding {
	var findings []Finding
	if o.ResolvedTable != "" {
		findings = append(findings,
			advisory(ReasonAmbiguousTable, "With this connection's search_path, unqualified queries do not use %s but %s. "+
				"If consumers use that table, set spec.database.schema to its schema.", c.QualifiedTable(), o.ResolvedTable))
	}
	if o.Persistence != Permanent {
		findings = append(findings, blocksOnlyDeletion(ReasonUnloggedTable, "%s is %s, so a server crash would delete every record. "+
			"Run ALTER TABLE %s SET LOGGED to prevent that.", c.QualifiedTable(), o.Persistence, c.QualifiedTable()))
	}
	if o.RowSecurity.Active {
		findings = append(findings,
			blocking(ReasonRowLevelSecurity,
				"Row-level security may hide records of %s from the role %s: %s.", c.QualifiedTable(), quote(o.RowSecurity.Role),
				postgres.RowSecurityAdvice(quote(o.RowSecurity.Role), c.QualifiedTable(), o.RowSecurity.Owner)))
	}
	if len(o.ReferencedBy) > 0 {
		findings = append(findings, blocksOnlyDeletion(ReasonReferencedTable,
			"The foreign key %s references %s, so pruning would fail or change other tables. "+checkTableName,
			o.ReferencedBy[0], c.QualifiedTable()))
	}
	if o.NoReplicaIdentity != "" {
		findings = append(findings, blocking(ReasonReplicaIdentityMissing,
			"%s is published without a replica identity, so PostgreSQL refuses to delete from it. "+
				"Run ALTER TABLE %[1]s REPLICA IDENTITY FULL to give it one.", o.NoReplicaIdentity))
	}
	if names := slices.Concat(o.Triggers, o.Rules); len(names) > 0 {
		findings = append(findings, advisory(ReasonTriggersOrRules,
			"%s has triggers or rules, which also run for each inserted or pruned record: %s.",
			c.QualifiedTable(), strings.Join(names, ", ")))
	}
	return findings
}

// compareRules reports DO INSTEAD rules on INSERT or DELETE. With such a rule, the server returns
// the result of the rule's statement instead of the original's.
func compareRules(c Contract, o Observed) []Finding {
	const message = "The rule %s of %s replaces %s, so %s. " + checkTableName
	var findings []Finding
	for _, rule := range o.ReplacingRules {
		if rule.Statement == "DELETE" {
			findings = append(findings, blocksOnlyDeletion(ReasonDeleteSwallowed, message,
				quote(rule.Name), c.QualifiedTable(), rule.Statement, "deletions cannot be verified and nothing is pruned"))
			continue
		}
		findings = append(findings, blocking(ReasonInsertSwallowed, message,
			quote(rule.Name), c.QualifiedTable(), rule.Statement, "consumers handle messages without recording them"))
	}
	return findings
}
