package messenger

import (
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestLoad_RefusesUnreadableTransportsOfInboxTransaction(t *testing.T) {
	for arguments, want := range map[string]string{
		"async":           "inbox_transaction is not a list",
		"[[async]]":       "inbox_transaction.0 is not a name",
		"'%transports%'":  "inbox_transaction is unknown",
		"['%env(NAME)%']": "inbox_transaction.0 is unknown. Pass --set-env NAME=",
	} {
		content := "messenger: {transports: {async: 'sync://'}, buses: {main: {middleware: [inbox_transaction: " + arguments + "]}}}"
		must.Get(Load([]Source{{Name: "m.yaml", Content: []byte(content)}}, Options{})).Fails(t, want)
	}
}
