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

// The columns of Symfony's inbox table.
const (
	ColumnTransport = "consumer"
	ColumnMessageID = "message_id"
	ColumnHandledAt = "handled_at"
)

// Contract names the inbox table.
type Contract struct {
	// Schema of the table. It must exist; it is never created.
	Schema string `json:"schema,omitempty"`
	// Table name.
	Table string `json:"table,omitempty"`
	// Owner is the role that a new table is assigned to. If empty, its creator owns it.
	Owner string `json:"owner,omitempty"`
}

// TimestampIndexName returns the name that Doctrine gives Symfony's index on the transport and the time.
func (c Contract) TimestampIndexName() string {
	return generatedName("idx_", c.Table, ColumnHandledAt)
}

// UniqueIndexName returns the name for a unique key that is added to an existing table.
func (c Contract) UniqueIndexName() string {
	return generatedName("uniq_", c.Table, ColumnMessageID)
}

// generatedName joins the unpadded CRC-32 sums of the table and column names, as Doctrine does.
// The first column of both indexes is the transport.
func generatedName(prefix, table, secondColumn string) string {
	sum := func(name string) uint32 { return crc32.ChecksumIEEE([]byte(name)) }
	return fmt.Sprintf("%s%x%x%x", prefix, sum(table), sum(ColumnTransport), sum(secondColumn))
}

// Validate rejects names that PostgreSQL would truncate or reject. The error wraps ErrInvalidContract.
func (c Contract) Validate() error {
	names := []struct{ role, name string }{
		{"schema", c.Schema},
		{"table", c.Table},
	}
	for _, n := range names {
		if problem := identifierProblem(n.name); problem != "" {
			return fmt.Errorf("%w: the name of the %s, %q, %s", ErrInvalidContract, n.role, n.name, problem)
		}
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

// isInboxColumn reports whether Symfony's table has the column.
func isInboxColumn(column string) bool {
	return column == ColumnTransport || column == ColumnMessageID || column == ColumnHandledAt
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
// {table} (schema-qualified), {owner}, {unique_index} and {timestamp_index} with quoted identifiers.
// It must be applied last, because an identifier may contain braces or a percent sign.
func (c Contract) Names() *strings.Replacer {
	return strings.NewReplacer(
		"{schema}", quote(c.Schema), "{table}", c.QualifiedTable(), "{owner}", quote(c.Owner),
		"{unique_index}", quote(c.UniqueIndexName()), "{timestamp_index}", quote(c.TimestampIndexName()),
	)
}

// sql renders a statement; see Names.
func (c Contract) sql(statement string) string { return c.Names().Replace(statement) }
