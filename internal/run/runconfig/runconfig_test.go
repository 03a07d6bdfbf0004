package runconfig

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/test/support/manifests"
	"github.com/messaginginbox/operator/test/support/must"
)

func parse(t *testing.T, spec string) *v1alpha1.MessagingInbox {
	t.Helper()
	document := manifests.WithDefaultRetention(`{apiVersion: messaginginbox.dev/v1alpha1, kind: MessagingInbox,
		metadata: {name: orders}, spec: {database: {secretRef: {name: d}}, ` + spec + "}}")
	return must.Get(manifest.Parse("test", []byte(document))).Or(t)[0]
}

func TestArgs_RoundTripWithoutDollarSigns(t *testing.T) {
	inbox := parse(t, `pruning: {maxReplicaLag: 30s}, transports: [
		{name: '\$(INBOX_DATABASE_URL)', type: amqp, failureTransport: f}, {name: f, type: doctrine, queue: {name: $$}}]`)
	prune, table := ForPrune(policy.Evaluate(inbox, &policy.Facts{}, time.Now())), Contract(&inbox.Spec)
	for _, config := range []Config{prune, ForMigrate(table, dbschema.Plan{})} {
		args := config.Args()
		if strings.Contains(args[1], "$") {
			t.Errorf("the kubelet would expand %s", args[1])
		}
		if got := must.Get(FromArgs(args)).Or(t); !reflect.DeepEqual(got, config) {
			t.Errorf("%s was decoded as %s", args, got.Args())
		}
	}
}

func TestDecode_RejectsInvalidInput(t *testing.T) {
	for text, want := range map[string]string{
		`{"version":2,"new":{}}`:                "has version 2",
		`{"migrate":{}}`:                        "has version 0",
		`{"version":1,"prune":{"new":1}}`:       `unknown field "new"`,
		`{"version":1}`:                         "exactly one",
		`{"version":1,"migrate":{},"prune":{}}`: "exactly one",
		`{"version":1,"migrate":{}} {}`:         "invalid Job configuration",
	} {
		if _, err := Decode(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Decode(%s) returned %v, want %q", text, err, want)
		}
	}
}

func TestQueues_HaveDistinctVariables(t *testing.T) {
	inbox := parse(t, `transports: [{name: a-b, type: doctrine}, {name: a_b_2, type: doctrine}, {name: a.b, type: redis}]`)
	for i, want := range []string{"INBOX_QUEUE_A_B", "INBOX_QUEUE_A_B_2", "INBOX_QUEUE_A_B_3"} {
		must.Equal(t, Queues(&inbox.Spec)[i].EnvPrefix, want)
	}
}

func TestForScan_OrdersScannedQueues(t *testing.T) {
	const withQueue = "inbox: false, queue: {secretRef: {name: s}}"
	for name, test := range map[string]struct{ transports, want string }{
		"outbox before failure transport": {`
			{name: a, type: amqp, failureTransport: f, outbox: o},
			{name: f, type: redis, ` + withQueue + `},
			{name: o, type: doctrine, ` + withQueue + `}`, "o f"},
		"failure transport of an outbox": {`
			{name: a, type: sync, outbox: o},
			{name: o, type: doctrine, failureTransport: f, inbox: false},
			{name: f, type: doctrine, ` + withQueue + `}`, "o f"},
		"chain of failure transports": {`
			{name: p, type: doctrine, ` + withQueue + `},
			{name: a, type: amqp, failureTransport: f},
			{name: f, type: doctrine, failureTransport: p, ` + withQueue + `}`, "f p"},
		"chain behind an outbox": {`
			{name: p, type: redis, ` + withQueue + `},
			{name: q, type: redis, failureTransport: p, ` + withQueue + `},
			{name: a, type: amqp, outbox: o},
			{name: o, type: doctrine, failureTransport: q, ` + withQueue + `}`, "o q p"},
		"outbox that is also a failure transport": {`
			{name: a, type: amqp, outbox: o},
			{name: b, type: amqp, failureTransport: f},
			{name: o, type: doctrine, ` + withQueue + `},
			{name: f, type: doctrine, failureTransport: o, ` + withQueue + `}`, "f o"},
		"batch handlers": {`
			{name: b, type: amqp, batchHandlers: true, failureTransport: f},
			{name: f, type: doctrine, ` + withQueue + `}`, "f"},
		"sync with and without a failure transport": {`
			{name: a, type: sync},
			{name: b, type: sync, failureTransport: g},
			{name: f, type: redis, ` + withQueue + `},
			{name: g, type: redis, ` + withQueue + `}`, "g f"}, // f is on no route, so it comes last.
		"shared failure transport": {`
			{name: a, type: amqp, failureTransport: f},
			{name: b, type: amqp, failureTransport: f},
			{name: f, type: doctrine, ` + withQueue + `}`, "f"},
		"doctrine without queue": {`
			{name: a, type: amqp, failureTransport: f},
			{name: f, type: doctrine, inbox: false}`, "f"},
		"unscannable broker": {`
			{name: a, type: amqp, failureTransport: f},
			{name: f, type: amqp, inbox: false}`, ""},
		"transports without an inbox": {`
			{name: a, type: amqp, inbox: false, failureTransport: f},
			{name: b, type: amqp, inbox: false, outbox: f},
			{name: f, type: doctrine, ` + withQueue + `}`, ""},
		"work queues with and without a URL": {`
			{name: a, type: redis, queue: {secretRef: {name: s}}},
			{name: b, type: redis}`, "a"},
	} {
		t.Run(name, func(t *testing.T) {
			var names []string
			for _, queue := range ForScan(&parse(t, "transports: ["+test.transports+"]").Spec).Prune.Queues {
				names = append(names, queue.Name)
			}
			must.Equal(t, strings.Join(names, " "), test.want, "scanned queues")
		})
	}
}
