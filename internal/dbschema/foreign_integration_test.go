//go:build integration

package dbschema

import (
	"regexp"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

const (
	keyColumns   = "consumer text NOT NULL, message_id text NOT NULL, "
	inboxColumns = keyColumns + "handled_at timestamp NOT NULL, "
	primaryKey   = "PRIMARY KEY (consumer, message_id)"
)

func TestCompare_NeverChangesTableOfOtherFramework(t *testing.T) {
	t.Parallel()
	advisesChange := regexp.MustCompile(`(?i)\b(alter|drop|delete the|change its|add)\b`)
	for name, test := range map[string]struct{ columns, reason string }{
		"bigint time":        {keyColumns + "handled_at bigint, " + primaryKey, ReasonColumnTypeMismatch},
		"key on the id":      {inboxColumns + "PRIMARY KEY (message_id)", ReasonUniqueKeyTooNarrow},
		"required column":    {inboxColumns + "lock_id uuid NOT NULL, " + primaryKey, ReasonColumnsWithoutDefault},
		"key with a tenant":  {inboxColumns + "tenant text, UNIQUE (tenant, consumer, message_id)", ReasonUniqueKeyMissing},
		"log of deliveries":  {inboxColumns + "id bigserial PRIMARY KEY", ReasonUniqueKeyMissing},
		"nullable transport": {"id serial, consumer text, message_id text, handled_at timestamp", ReasonColumnNullable},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			verdict := newDatabase(t, "CREATE TABLE messenger_inbox ("+test.columns+")").compare(defaultContract)
			if verdict.Met() {
				t.Fatal("the table is accepted")
			}
			must.Equal(t, verdict.Findings[0].Reason, test.reason)
			assertSteps(t, verdict)
			for _, finding := range verdict.Findings {
				if advisesChange.MatchString(finding.Message) {
					t.Errorf("the message advises a change: %s", finding.Message)
				}
			}
		})
	}
}
