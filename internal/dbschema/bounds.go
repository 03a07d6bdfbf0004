package dbschema

import (
	"fmt"
	"slices"

	"github.com/messaginginbox/operator/internal/boundary"
)

// The most that is accepted from a catalogue. A table has at most 1600 columns. A name has at most
// 63 bytes unless the server was compiled differently, and a description has several names.
const (
	mostTokens  = 100_000 // of the document in JSON
	mostColumns = 1600
	mostOthers  = 1000
	longestName = 512
	longestText = 2000 // characters; longer definitions and comments are cut
)

// check refuses a description that is larger than any real catalogue's: it would go into the
// status, and everybody who watches the resource would have to keep it.
func (o *Observed) check() error {
	if len(o.Columns) > mostColumns || max(len(o.Indexes), len(o.Triggers), len(o.Rules), len(o.ReplacingRules), len(o.ReferencedBy)) > mostOthers {
		return &boundary.ResponseError{Problem: fmt.Sprintf("the table has more than %d columns, or more than %d indexes, triggers, rules or references: check that the URL names the right server", mostColumns, mostOthers)}
	}
	names := slices.Concat([]string{o.Owner, o.Meant, string(o.Kind), string(o.Persistence), o.TimestampIndexNameTakenBy, o.UniqueIndexNameTakenBy}, o.Triggers, o.Rules, o.ReferencedBy)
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
		if len(name) > longestName {
			return &boundary.ResponseError{Problem: fmt.Sprintf("a name in the catalogue has %d bytes, more than PostgreSQL allows: check that the URL names the right server", len(name))}
		}
	}
	return nil
}

func cut(text string) string {
	if runes := []rune(text); len(runes) > longestText {
		return string(runes[:longestText]) + "..."
	}
	return text
}
