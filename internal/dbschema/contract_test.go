package dbschema

import (
	"errors"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/messaginginbox/operator/test/support/must"
)

var (
	_ Querier = (*pgx.Conn)(nil)
	_ Querier = (*pgxpool.Pool)(nil)
	_ Querier = pgx.Tx(nil)
)

func contract() Contract {
	return Contract{Schema: "app", Table: "inbox"}
}

func TestContract_IndexNamesFitIdentifierLimit(t *testing.T) {
	first, second := Contract{Table: strings.Repeat("a", 62) + "1"}, Contract{Table: strings.Repeat("a", 62) + "2"}
	if first.TimestampIndexName() == second.TimestampIndexName() || first.UniqueIndexName() == second.UniqueIndexName() {
		t.Error("two long tables share an index name")
	}
	must.Equal(t, identifierProblem(first.UniqueIndexName()), "")
}

func TestValidate_RejectsInvalidNames(t *testing.T) {
	for _, test := range []struct {
		name    string
		change  func(*Contract)
		message string
	}{
		{"empty schema", func(c *Contract) { c.Schema = "" }, `the name of the schema, "", is empty`},
		{"64 bytes", func(c *Contract) { c.Table = strings.Repeat("a", 64) }, "has 64 bytes"},
		{"NUL", func(c *Contract) { c.Table = "a\x00" }, "NUL"},
		{"not UTF-8", func(c *Contract) { c.Schema = "\xff" }, "UTF-8"},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := contract()
			test.change(&c)
			err := c.Validate()
			if !errors.Is(err, ErrInvalidContract) || !strings.Contains(err.Error(), test.message) {
				t.Errorf("error is %v, want %q in it", err, test.message)
			}
		})
	}
	for _, name := range []string{`"`, "ü ' ;--", strings.Repeat("a", 63)} {
		c := contract()
		c.Table = name
		if err := c.Validate(); err != nil {
			t.Error(err)
		}
	}
}
