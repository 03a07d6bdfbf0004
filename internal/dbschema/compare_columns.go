package dbschema

import (
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5/pgtype"
)

// keyLength is the n of the varchar(n) key columns in Symfony's table.
const keyLength = 190

func missingColumns(o Observed) []string {
	return slices.DeleteFunc([]string{ColumnTransport, ColumnMessageID, ColumnHandledAt}, func(name string) bool {
		_, found := o.Column(name)
		return found
	})
}

// compareColumns checks that the transport and message id columns can identify a message, and that
// the handled-at column can order records by time.
func compareColumns(c Contract, o Observed) []Finding {
	transport, _ := o.Column(ColumnTransport)
	messageID, _ := o.Column(ColumnMessageID)
	handledAt, _ := o.Column(ColumnHandledAt)

	var findings []Finding
	findings = append(findings, compareText(c, transport)...)
	findings = append(findings, compareText(c, messageID)...)
	if !handledAt.isTimestamp() {
		findings = append(findings, typeMismatch(c, handledAt, "timestamp without time zone"))
	} else if !handledAt.WithoutTimeZone() {
		findings = append(findings, zonedTime(c, handledAt))
	}
	findings = append(findings, compareNullability(c, o, transport, messageID, handledAt)...)
	findings = append(findings, compareInsert(c, o)...)
	if message := ExtraColumns(c, o); message != "" {
		findings = append(findings, advisory(ReasonExtraColumn, "%s", message))
	}
	return findings
}

// ExtraColumns describes the columns that Symfony's table lacks, or returns "". They forbid deletion,
// because a row may be more than a record. Workers still deduplicate, so the contract is met.
func ExtraColumns(c Contract, o Observed) string {
	var extra []string
	for _, col := range o.Columns {
		if !isInboxColumn(col.Name) {
			extra = append(extra, col.Name)
		}
	}
	if len(extra) == 0 {
		return ""
	}
	return fmt.Sprintf("%s differs from Symfony's table by the extra column %s, so no record is pruned. "+
		"If the column is needed, set spec.pruning.suspend to leave deletion to Symfony.",
		c.QualifiedTable(), quoteAll(extra))
}

// compareText accepts Symfony's type and text. It rejects a nondeterministic collation, with which ids
// that differ in case would collide.
func compareText(c Contract, col Column) []Finding {
	switch {
	case col.TypeOID != pgtype.TextOID && (col.TypeOID != pgtype.VarcharOID || col.MaxLength != keyLength):
		return []Finding{typeMismatch(c, col, fmt.Sprintf("varchar(%d) or text", keyLength))}
	case col.NondeterministicCollation:
		return []Finding{typeMismatch(c, col, "of a deterministic collation")}
	}
	return nil
}

func typeMismatch(c Contract, col Column, wanted string) Finding {
	return blocking(ReasonColumnTypeMismatch,
		"Column %s of %s is %s, but must be %s. "+checkTableName,
		quote(col.Name), c.QualifiedTable(), col.Type, wanted)
}

func compareNullability(c Contract, o Observed, transport, messageID, handledAt Column) []Finding {
	var findings []Finding
	key, found := o.UniqueKey()
	for _, col := range []Column{transport, messageID} {
		if col.Nullable && (!found || !key.NullsNotDistinct) {
			findings = append(findings, blocksOnlyDeletion(ReasonColumnNullable,
				"Column %s of %s accepts NULL, but a unique key treats two NULLs as different. "+checkTableName,
				quote(col.Name), c.QualifiedTable()))
		}
	}
	if handledAt.Nullable {
		findings = append(findings,
			advisory(ReasonColumnNullable, "Column %s of %s accepts NULL: a record without a time is never pruned.",
				quote(handledAt.Name), c.QualifiedTable()))
	}
	return findings
}

// zonedTime reports a timestamptz column. Symfony writes UTC without an offset, which PostgreSQL reads in the
// session's time zone, so a record can look hours older than it is. Renewal writes true instants. The
// ALTER takes the later of both readings, so that no record expires early.
func zonedTime(c Contract, col Column) Finding {
	return blocksOnlyDeletion(ReasonColumnTypeMismatch,
		"Column %s of %s has a time zone, which can shift Symfony's timestamps, so nothing is pruned. "+
			"In the time zone of the workers' sessions, run "+
			"ALTER TABLE %[2]s ALTER %[1]s TYPE timestamp(0) USING greatest(%[1]s::timestamp, %[1]s AT TIME ZONE 'UTC').",
		quote(col.Name), c.QualifiedTable())
}

// compareInsert reports columns that would fail a consumer's INSERT, which sets only Symfony's
// three columns.
func compareInsert(c Contract, o Observed) []Finding {
	var findings []Finding
	var unfilled []string
	for _, col := range o.Columns {
		switch {
		case isInboxColumn(col.Name) && col.Generated:
			findings = append(findings, blocking(ReasonColumnGenerated,
				"Column %s of %s is GENERATED ALWAYS, so workers cannot write it. "+checkTableName, quote(col.Name), c.QualifiedTable()))
		case !isInboxColumn(col.Name) && !col.HasDefault && !col.Nullable:
			unfilled = append(unfilled, col.Name)
		}
	}
	if len(unfilled) > 0 {
		findings = append(findings, blocksOnlyDeletion(ReasonColumnsWithoutDefault,
			"%s requires a value for %s, which Symfony's INSERT does not set. "+checkTableName, c.QualifiedTable(), quoteAll(unfilled)))
	}
	return findings
}
