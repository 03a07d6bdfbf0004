package dbschema

import (
	"strings"
	"testing"
)

func TestObserved_RejectsOversizedCatalogData(t *testing.T) {
	long := strings.Repeat("x", 600)
	many := make([]string, 1001)
	for name, observed := range map[string]Observed{
		"the name of a column":   {Columns: []Column{{Name: long}}},
		"the type of a column":   {Columns: []Column{{Type: long}}},
		"a column of an index":   {Indexes: []Index{{Columns: []string{long}}}},
		"the owner":              {Owner: long},
		"a trigger":              {Triggers: []string{long}},
		"a rule":                 {ReplacingRules: []ReplacingRule{{Name: long}}},
		"a reference":            {ReferencedBy: []string{long}},
		"too many columns":       {Columns: make([]Column, 1601)},
		"too many indexes":       {Indexes: make([]Index, 1001)},
		"too many triggers":      {Triggers: many},
		"a conflicting relation": {TimestampIndexNameTakenBy: long},
	} {
		if err := observed.check(); err == nil || strings.Contains(err.Error(), "xxx") {
			t.Errorf("%s: %v", name, err)
		}
	}
	plausible := Observed{Columns: make([]Column, 1600), Comment: strings.Repeat("x", 1<<20),
		Indexes: []Index{{Definition: strings.Repeat("ä", 1<<20)}}}
	if err := plausible.check(); err != nil || len(plausible.Comment) > 2100 || len(plausible.Indexes[0].Definition) > 4100 {
		t.Errorf("%v; a comment of %d bytes, a definition of %d", err, len(plausible.Comment), len(plausible.Indexes[0].Definition))
	}
}
