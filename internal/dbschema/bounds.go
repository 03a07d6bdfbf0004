package dbschema

import (
	"fmt"
	"slices"

	"github.com/messaginginbox/operator/internal/egress"
)

// Limits on the catalog data that a server may return. A table has at most 1600 columns. A name has
// at most 63 bytes in a standard build, but some fields combine several names.
const (
	maxTokens    = 100_000 // JSON tokens
	maxColumns   = 1600
	maxObjects   = 1000
	maxNameBytes = 512
	maxTextRunes = 2000 // characters; longer definitions and comments are cut
)

// check rejects an implausibly large table description and truncates long text, so that a hostile
// server cannot inflate the resource's status.
func (o *Observed) check() error {
	if len(o.Columns) > maxColumns ||
		max(len(o.Indexes), len(o.Triggers), len(o.Rules), len(o.ReplacingRules), len(o.ReferencedBy)) > maxObjects {
		return &egress.ResponseError{Problem: fmt.Sprintf("the table has more than %d columns, "+
			"or more than %d indexes, triggers, rules or references: check that the URL names the right server",
			maxColumns, maxObjects)}
	}
	names := slices.Concat([]string{o.Owner, o.ResolvedTable, string(o.Kind), string(o.Persistence),
		o.TimestampIndexNameTakenBy, o.UniqueIndexNameTakenBy}, o.Triggers, o.Rules, o.ReferencedBy)
	for _, column := range o.Columns {
		names = append(names, column.Name, column.Type)
	}
	for _, rule := range o.ReplacingRules {
		names = append(names, rule.Name, rule.Statement)
	}
	for i := range o.Indexes {
		index := &o.Indexes[i]
		names = append(append(append(names, index.Name, index.Method), index.Columns...), index.IncludedColumns...)
		index.Definition = cut(index.Definition)
	}
	o.Comment = cut(o.Comment)
	for _, name := range names {
		if len(name) > maxNameBytes {
			return &egress.ResponseError{Problem: fmt.Sprintf("a name in the catalog has %d bytes, "+
				"more than PostgreSQL allows: check that the URL names the right server", len(name))}
		}
	}
	return nil
}

func cut(text string) string {
	if runes := []rune(text); len(runes) > maxTextRunes {
		return string(runes[:maxTextRunes]) + "..."
	}
	return text
}
