package runconfig

import (
	"fmt"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestForPrune_ListsScannedOutboxes(t *testing.T) {
	const (
		broker = "{name: orders, type: amqp, outbox: out}, "
		table  = "{name: orders, type: doctrine, outbox: out, queue: {table: public.messenger_messages}}, "
	)
	for transports, want := range map[string]string{
		broker + "{name: out, type: doctrine, inbox: false}":                        "[{out false}]",
		broker + "{name: out, type: amqp, inbox: false}":                            "[]",
		table + "{name: out, type: doctrine, inbox: false}":                         "[{out true}]",
		table + "{name: out, type: doctrine, inbox: false, queue: {table: outbox}}": "[{out false}]",
	} {
		decision := policy.Evaluate(parse(t, "transports: ["+transports+"]"), &policy.Facts{}, time.Now())
		must.Equal(t, fmt.Sprint(ForPrune(decision).Prune.Outboxes), want, transports)
	}
}
