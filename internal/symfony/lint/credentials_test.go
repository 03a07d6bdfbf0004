package lint

import (
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
	"github.com/messaginginbox/operator/test/support/must"
)

// A password of a variable may be a word that the file has for other reasons; one of the file may be, too.
func TestReport_HandlesDictionaryPasswords(t *testing.T) {
	const content = `
framework:
    messenger:
        transports:
            orders: { dsn: '%env(RABBIT)%/orders', inbox: true }
            mail: 'amqp://app:change@rabbit/%2f/mail'
        routing: { App\Order: orders }
        buses: { app.bus: { middleware: [exchange] } }
`
	for password, want := range map[string][]string{
		"orders": {"6:19 transports.mail"},
		"exch":   {"6:19 transports.mail"},
		"change": {"5:28 transports.orders.dsn", "6:19 transports.mail"},
	} {
		configuration := must.Get(messenger.Load([]messenger.Source{{Name: "m.yaml", Content: []byte(content)}}, messenger.Options{Variables: map[string]string{"RABBIT": "amqp://shop:" + password + "@rabbit/%2f"}})).Or(t)
		findings := Run(configuration, Facts{})
		must.EqualList(t, foundBy(credentialsWrittenOut, findings), want, password, "found")
		var out strings.Builder
		must.Succeed(t, NewReport(findings, configuration.Sources, configuration).WriteText(&out))
		if !strings.Contains(out.String(), "orders has no failure transport") || strings.Contains(out.String(), "change@") {
			t.Errorf("%s: the report hides a name or shows a password:\n%s", password, out.String())
		}
	}
}
