package messenger

import (
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

// Symfony accepts one child or a list under a singular key, a legacy of its XML format.
func TestLoad_AcceptsSingularKeys(t *testing.T) {
	configuration := load(t, `
messenger:
    transport:
        - { name: orders, dsn: 'amqp://rabbit', option: [{ key: heartbeat, value: 60 }, { key: auto_setup, value: false }] }
        - { name: mail, value: 'sqs://default/mail' }
    bus: { name: commands, middleware: [{ id: doctrine_transaction, argument: ledger }], message: App\Order }
    stop-worker-on-signal: SIGTERM
`)
	must.Equal(t, len(configuration.Unrecognized), 0, "unknown keys")
	orders, mail := configuration.Transport("orders"), configuration.Transport("mail")
	must.Equal(t, orders.Setting("heartbeat").Text()+" "+orders.Setting("auto_setup").Text(), "60 false", "options of orders")
	must.Equal(t, mail.DSN.Text(), "sqs://default/mail", "the DSN of mail")
	must.Equal(t, configuration.Buses[0].Has("doctrine_transaction").Argument(), "ledger", "the connection of the transaction")
}

func TestLoad_RejectsInvalidSingularKeys(t *testing.T) {
	for content, want := range map[string]string{
		"{ transport: { orders: 'amqp://' } }": "m.yaml:1:14: transport declares one of the transports and " +
			"needs the key \"name\": did you mean transports?",
		"{ transport: 5 }":                          "m.yaml:1:14: transport is a number, not a string, list or map",
		"{ transport: [{ name: a }, { name: a }] }": "m.yaml:1:39: transports has two items named a",
		"{ transport: a, transports: true }": "m.yaml:1:14: transport can only be combined with transports " +
			"if that is a list or map",
		"{ transports: { a: { dsn: 'amqp://', option: { x: 1 } } } }": "m.yaml:1:49: " +
			"transports.a.option declares one of the options and needs the key \"key\": did you mean options?",
	} {
		_, err := Load([]Source{{Name: "m.yaml", Content: []byte("messenger: " + content)}}, Options{})
		if err == nil || err.Error() != want {
			t.Errorf("%s:\ngot  %v\nwant %s", content, err, want)
		}
	}
}
