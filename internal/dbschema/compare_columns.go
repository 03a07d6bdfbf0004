package dbschema

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"
)

// minTextLength is the minimum n of a varchar(n) or char(n) key column, because Symfony's default
// message id has 32 characters. A custom id that does not fit cannot be mistaken for another id:
// PostgreSQL rejects the insert instead of truncating it.
const minTextLength = 32

// messageStoreNames matches the names that queues and transactional inboxes use for a message's
// content or processing state.
var messageStoreNames = regexp.MustCompile(
	`(?i)^(message|event)$|body|payload|content|data|envelope|headers|status|state|processed|consumed|delivered|completed|done`)

// messageStoreColumn looks for an additional column, such as a payload or a status, which suggests
// that the table stores messages waiting to be processed. Pruning such a table would lose messages.
// In Symfony's inbox, a row only records that a message has been handled.
func messageStoreColumn(c Contract, o Observed) (name string, found bool) {
	documentTypes := []uint32{pgtype.JSONOID, pgtype.JSONBOID, pgtype.XMLOID, pgtype.ByteaOID}
	for _, col := range o.Columns {
		setLater := col.isTimestamp() && col.Nullable && !col.HasDefault
		if !c.maps(col.Name) && (setLater || slices.Contains(documentTypes, col.TypeOID) || messageStoreNames.MatchString(col.Name)) {
			return col.Name, true
		}
	}
	return "", false
}

// isExtendedInbox reports whether a table that messageStoreColumn suspects is more likely an inbox
// with additional columns: it has Symfony's column names, and no name suggests a payload or a status.
// That is enough to renew its records, but not to delete them.
func isExtendedInbox(c Contract, o Observed) bool {
	if c.Transport != "consumer" || c.MessageID != "message_id" || c.HandledAt != "handled_at" {
		return false
	}
	return len(missingColumns(c, o)) == 0 && !slices.ContainsFunc(o.Columns, func(col Column) bool {
		return messageStoreNames.MatchString(strings.ReplaceAll(strings.ToLower(col.Name), "metadata", ""))
	})
}

func missingColumns(c Contract, o Observed) []string {
	return slices.DeleteFunc([]string{c.Transport, c.MessageID, c.HandledAt}, func(name string) bool {
		_, found := o.Column(name)
		return found
	})
}

// compareColumns checks that the transport and message id columns can identify a message, and that
// the handled-at column can order records by time.
func compareColumns(c Contract, o Observed) []Finding {
	transport, _ := o.Column(c.Transport)
	messageID, _ := o.Column(c.MessageID)
	handledAt, _ := o.Column(c.HandledAt)

	var findings []Finding
	findings = append(findings, compareText(c, transport, false)...)
	findings = append(findings, compareText(c, messageID, true)...)
	if !handledAt.isTimestamp() {
		findings = append(findings, typeMismatch(c, handledAt, "timestamp without time zone"))
	} else if !handledAt.WithoutTimeZone() {
		findings = append(findings, zonedTime(c, handledAt))
	}
	findings = append(findings, compareNullability(c, o, transport, messageID, handledAt)...)
	findings = append(findings, compareInsert(c, o)...)
	return findings
}

// compareText accepts types that keep distinct strings distinct: text, varchar and char. An id may
// also be a uuid, which stores Symfony's 32 hex digits and raises an error for other ids.
//
// It rejects citext and nondeterministic collations (ids that differ in case would collide), name
// (truncates silently), and domains and bytea (consumers bind text).
func compareText(c Contract, col Column, allowUUID bool) []Finding {
	wanted := fmt.Sprintf("text, varchar(n) or char(n) with n >= %d", minTextLength)
	if allowUUID {
		wanted += ", or uuid"
	}
	switch {
	case allowUUID && col.TypeOID == pgtype.UUIDOID:
		return nil
	case col.TypeOID != pgtype.TextOID && col.TypeOID != pgtype.VarcharOID && col.TypeOID != pgtype.BPCharOID:
		return []Finding{typeMismatch(c, col, wanted)}
	case col.MaxLength > 0 && col.MaxLength < minTextLength:
		return []Finding{typeMismatch(c, col, wanted)}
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
	key, found := o.UniqueKey(c)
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
			"Run ALTER TABLE %[2]s ALTER %[1]s TYPE timestamp(0) USING greatest(%[1]s::timestamp, %[1]s AT TIME ZONE 'UTC').",
		quote(col.Name), c.QualifiedTable())
}

// compareInsert reports columns that would fail a consumer's INSERT, which sets only the three
// mapped columns.
func compareInsert(c Contract, o Observed) []Finding {
	var findings []Finding
	var unfilled []string
	for _, col := range o.Columns {
		switch {
		case c.maps(col.Name) && col.Generated:
			findings = append(findings, blocking(ReasonColumnGenerated,
				"Column %s of %s is GENERATED ALWAYS, so workers cannot write it. "+checkTableName, quote(col.Name), c.QualifiedTable()))
		case !c.maps(col.Name) && !col.HasDefault && !col.Nullable:
			unfilled = append(unfilled, col.Name)
		}
	}
	if len(unfilled) > 0 {
		findings = append(findings, blocking(ReasonColumnsWithoutDefault,
			"%s requires a value for %s, which Symfony's INSERT does not set. "+checkTableName, c.QualifiedTable(), quoteAll(unfilled)))
	}
	return findings
}
