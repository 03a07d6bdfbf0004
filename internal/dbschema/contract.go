// Package dbschema checks the inbox table against the contract that consumers rely on, and creates
// a missing table or index.
//
// The PostgreSQL catalog is the only state. Inspect reads it, Compare derives findings and a plan,
// and Apply executes the plan. Plans are additive: another framework's table, an unsuitable column
// or duplicate records are reported but never changed.
//
// The package requires PostgreSQL 13 or newer. Apply requires a direct connection, not a pooler.
package dbschema

import (
	"errors"
	"fmt"
	"hash/crc32"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"
)

// ErrInvalidContract is wrapped by every error about names that PostgreSQL could not store.
var ErrInvalidContract = errors.New("invalid table contract")

// maxIdentifierBytes is PostgreSQL's NAMEDATALEN - 1.
const maxIdentifierBytes = 63

// Contract names the inbox table and maps its columns.
type Contract struct {
	// Schema of the table. It must exist; it is never created.
	Schema string `json:"schema,omitempty"`
	// Table name.
	Table string `json:"table,omitempty"`
	// Transport is the column with the name of the transport.
	Transport string `json:"transport,omitempty"`
	// MessageID is the column with the id of the message.
	MessageID string `json:"messageID,omitempty"`
	// HandledAt is the column with the time at which the message was handled.
	HandledAt string `json:"handledAt,omitempty"`
	// Owner is the role that a new table is assigned to. If empty, its creator owns it.
	Owner string `json:"owner,omitempty"`
}

// TimestampIndexName returns the name that Doctrine gives Symfony's index on Transport and HandledAt.
func (c Contract) TimestampIndexName() string {
	return generatedName("idx_", c.Table, c.Transport, c.HandledAt)
}

// UniqueIndexName returns the name for a unique key that is added to an existing table.
func (c Contract) UniqueIndexName() string {
	return generatedName("uniq_", c.Table, c.Transport, c.MessageID)
}

// generatedName joins the unpadded CRC-32 sums of the table and column names, as Doctrine does.
func generatedName(prefix, table, first, second string) string {
	sum := func(name string) uint32 { return crc32.ChecksumIEEE([]byte(name)) }
	return fmt.Sprintf("%s%x%x%x", prefix, sum(table), sum(first), sum(second))
}

// Validate rejects names that PostgreSQL would truncate or reject, and columns that are mapped
// twice. The error wraps ErrInvalidContract.
func (c Contract) Validate() error {
	names := []struct{ role, name string }{
		{"schema", c.Schema},
		{"table", c.Table},
		{"transport column", c.Transport},
		{"message id column", c.MessageID},
		{"handled-at column", c.HandledAt},
	}
	for _, n := range names {
		if problem := identifierProblem(n.name); problem != "" {
			return fmt.Errorf("%w: the name of the %s, %q, %s", ErrInvalidContract, n.role, n.name, problem)
		}
	}
	if c.Transport == c.MessageID || c.MessageID == c.HandledAt || c.Transport == c.HandledAt {
		return fmt.Errorf("%w: transport (%q), message id (%q) and handled-at (%q) must be three different columns",
			ErrInvalidContract, c.Transport, c.MessageID, c.HandledAt)
	}
	return nil
}

func identifierProblem(name string) string {
	switch {
	case name == "":
		return "is empty"
	case len(name) > maxIdentifierBytes:
		return fmt.Sprintf("has %d bytes, but PostgreSQL keeps only %d", len(name), maxIdentifierBytes)
	case strings.ContainsRune(name, 0):
		return "contains a NUL character"
	case !utf8.ValidString(name):
		return "is not valid UTF-8"
	}
	return ""
}

// maps reports whether column is the contract's transport, message id or handled-at column.
func (c Contract) maps(column string) bool {
	return column == c.Transport || column == c.MessageID || column == c.HandledAt
}

// QualifiedTable returns the quoted, schema-qualified name of the table.
func (c Contract) QualifiedTable() string {
	return pgx.Identifier{c.Schema, c.Table}.Sanitize()
}

func quote(name string) string {
	return pgx.Identifier{name}.Sanitize()
}

// quoteAll lists columns. The empty string stands for an expression of an index.
func quoteAll(columns []string) string {
	quoted := make([]string, 0, len(columns))
	for _, column := range columns {
		if column == "" {
			quoted = append(quoted, "an expression")
			continue
		}
		quoted = append(quoted, quote(column))
	}
	return strings.Join(quoted, ", ")
}

// Names returns the replacer that renders every statement on the inbox table. It replaces {schema},
// {table} (schema-qualified), {transport}, {id}, {time}, {owner}, {unique_index} and {timestamp_index}
// with quoted identifiers, and {transportType} and {idType} with the result of Observed.ParameterType.
// It must be applied last, because an identifier may contain braces or a percent sign.
func (c Contract) Names(o Observed) *strings.Replacer {
	return strings.NewReplacer(
		"{schema}", quote(c.Schema), "{table}", c.QualifiedTable(), "{owner}", quote(c.Owner),
		"{transport}", quote(c.Transport), "{id}", quote(c.MessageID), "{time}", quote(c.HandledAt),
		"{unique_index}", quote(c.UniqueIndexName()), "{timestamp_index}", quote(c.TimestampIndexName()),
		"{transportType}", o.ParameterType(c.Transport), "{idType}", o.ParameterType(c.MessageID),
	)
}

// sql renders a statement that has no parameters for the key columns.
func (c Contract) sql(statement string) string { return c.Names(Observed{}).Replace(statement) }
