package manifest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/reserved"
	"github.com/messaginginbox/operator/test/support/manifests"
	"github.com/messaginginbox/operator/test/support/must"
)

// manifestHeader is the start of a manifest. Further fields of the spec can be appended.
const manifestHeader = `
apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata: {name: shop}
spec:
  database: {secretRef: {name: shop-database}}
`

func manifestWith(spec string) []byte {
	return []byte(manifests.WithDefaultRetention(manifestHeader + spec))
}

const oneTransport = "  transports: [{name: orders, type: amqp}]\n"

func TestParse_AppliesDefaults(t *testing.T) {
	inboxes := must.Get(Parse("shop.yaml", manifestWith(oneTransport))).Or(t)
	spec := inboxes[0].Spec
	if spec.Table.Name != "messenger_inbox" {
		t.Errorf("table = %+v", spec.Table)
	}
	if spec.Retention.Period != nil || *spec.Retention.MarginPercent != 10 {
		t.Errorf("retention = %+v", spec.Retention)
	}
	if spec.Migration.Policy != v1alpha1.MigrationPolicyApply || spec.Suspend {
		t.Errorf("schema = %+v, suspend = %t", spec.Migration, spec.Suspend)
	}
	must.Equal(t, *spec.Redelivery.MaxDowntime, hours(24), "maxDowntime")
	must.Equal(t, spec.Redelivery.LostAcks, 1, "lostAcks")
	must.Equal(t, *spec.Redelivery.MaxHandlerTime, minutes(1), "maxHandlerTime")
	must.Equal(t, *spec.Redelivery.MaxWorkerHang, hours(2), "maxWorkerHang")
	if !*spec.Transports[0].Inbox || spec.Transports[0].BatchHandlers {
		t.Errorf("transport = %+v", spec.Transports[0])
	}
	if spec.Pruning.Schedule != "H * * * *" || spec.Pruning.MaxDuration != minutes(10) {
		t.Errorf("pruning = %+v", spec.Pruning)
	}
}

func TestGetters_ReturnDefaultsOfCRD(t *testing.T) {
	defaulted := must.Get(Parse("shop.yaml", manifestWith(oneTransport))).Or(t)[0].Spec
	unset := v1alpha1.MessagingInboxSpec{Transports: []v1alpha1.Transport{{}}}
	must.Equal(t, unset.Transports[0].HasInbox(), defaulted.Transports[0].HasInbox())
	must.Equal(t, unset.Retention.GetMarginPercent(), defaulted.Retention.GetMarginPercent())
	must.Equal(t, unset.Redelivery.GetMaxDowntime(), defaulted.Redelivery.GetMaxDowntime())
	must.Equal(t, unset.Redelivery.GetMaxHandlerTime(), defaulted.Redelivery.GetMaxHandlerTime())
	must.Equal(t, unset.Redelivery.GetMaxWorkerHang(), defaulted.Redelivery.GetMaxWorkerHang())
}

func TestParse_RequiresApplicationPeriod(t *testing.T) {
	for _, retention := range []string{"", "  retention:", "  retention: {period: 30d}", "  retention: {applicationPeriod: null}"} {
		_, err := Parse("shop.yaml", []byte(manifestHeader+oneTransport+retention))
		must.Fail(t, err, "spec.retention.applicationPeriod: Required value",
			"Symfony's inbox.retention, which is 7d unless it was changed")
	}
}

func TestParse_AcceptsValidManifests(t *testing.T) {
	for name, spec := range map[string]string{
		"quote in a table name":  oneTransport + `  table: {name: "in\"box"}`,
		"identifier of 63 bytes": oneTransport + "  table: {name: " + strings.Repeat("a", 63) + "}",
		"300 transports":         manyTransports(300),
		"multiplier as a number or a string": "  transports: [{name: a, type: amqp, " +
			"redelivery: {retryStrategy: {multiplier: 2, jitter: \"0.1\"}}}]",
		"dispatch to a transport with an outbox": "  transports: [{name: a, type: amqp, outbox: o, " +
			"dispatchesAfterCurrentBus: [a]}, {name: o, type: doctrine}]",
		"quantities of every kind": oneTransport + "  job: " +
			"{resources: {limits: {cpu: 1, memory: 134217728}, requests: {cpu: 100m, memory: 128Mi}}}",
		"zero retention":                   oneTransport + "  retention: {period: 0s}",
		"custom transport with its window": "  transports: [{name: a, type: custom, redelivery: {window: 96h}}]",
		"sync that retries and forwards": "  transports: [{name: a, type: sync, failureTransport: f, " +
			"redelivery: {retryStrategy: {maxRetries: 2}}}, {name: f, " +
			"type: mongodb, redelivery: {redeliverTimeout: 1h, maxAge: 1h}}]",
		"options of the right type": "  transports: [{name: a, type: amqp, redelivery: " +
			"{heartbeat: 10s}}, {name: b, type: ampSQL, redelivery: {redeliverTimeout: 1h}}]",
		"failure transport cycle": "  transports: [{name: a, type: amqp, " +
			"failureTransport: f}, {name: f, type: amqp, failureTransport: a}]",
		"schedule that never fires": oneTransport + "  pruning: {schedule: '0 0 30 2 *', timeZone: Mars/Olympus}",
		"days": oneTransport +
			"  retention: {period: 99999d9999h9999h9999h, applicationPeriod: 30d}\n  pruning: {maxDuration: 1d}",
		"node affinity": oneTransport + "  job: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: " +
			"{nodeSelectorTerms: [{matchExpressions: [{key: spot, operator: DoesNotExist}]}]}}}",
		"days with a fraction of a second": oneTransport + "  retention: {period: 3d0.000000001s, applicationPeriod: 364d18h0m7.7s}",
		"pod settings": oneTransport +
			"  pruning: {maxReplicaLag: 1s}\n  job: {serviceAccountName: pruner.of-1}",
		"empty pod settings": oneTransport +
			"  job: {serviceAccountName: ''}",
		"schedule descriptor": oneTransport + "  pruning: {schedule: '@hourly'}",
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := Parse("shop.yaml", manifestWith(spec)); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestParse_RejectsInvalidManifests(t *testing.T) {
	for name, test := range map[string]struct{ spec, want string }{
		"no transports": {"  transports: []", "at least 1 items"},
		"applicationPeriod that is no duration": {
			oneTransport + "  retention: {applicationPeriod: Never, period: 30d}", "must be a duration such as",
		},
		"too many transports": {manyTransports(321), "must have at most 320 items"},
		"duplicate transport name": {
			"  transports: [{name: a, type: amqp}, {name: a, type: redis}]", "spec.transports[1]: Duplicate value",
		},
		"undeclared failure transport": {
			"  transports: [{name: a, type: amqp, failureTransport: failed}]",
			"transport a: failureTransport must name another transport in spec.transports, not failed",
		},
		"itself as failure transport": {
			"  transports: [{name: a, type: amqp, failureTransport: a}]",
			"transport a: failureTransport must name another transport in spec.transports",
		},
		"undeclared outbox": {
			"  transports: [{name: a, type: amqp, outbox: o}]",
			"transport a: outbox must name another transport in spec.transports",
		},
		"itself as outbox": {
			"  transports: [{name: a, type: amqp, outbox: a}]",
			"transport a: outbox must name another transport in spec.transports",
		},
		"dispatch after the current bus without outbox": {
			"  transports: [{name: a, type: amqp, dispatchesAfterCurrentBus: [b]}, {name: b, type: amqp}]",
			"each transport in dispatchesAfterCurrentBus must be declared in spec.transports and have " +
				"an outbox",
		},
		"dispatch to an undeclared transport": {
			"  transports: [{name: a, type: amqp, dispatchesAfterCurrentBus: [mail]}]",
			"each transport in dispatchesAfterCurrentBus must be declared",
		},
		"name reserved for lease rows": {
			"  transports: [{name: messaginginbox.lease, type: amqp}]", "is reserved",
		},
		"name reserved for drills": {
			"  transports: [{name: messaginginbox.drill, type: amqp}]", "is reserved",
		},
		"unknown type": {
			"  transports: [{name: a, type: kafka}]", `supported values: "amqp"`,
		},
		"redeliverTimeout on beanstalkd": {
			"  transports: [{name: a, type: beanstalkd, redelivery: {redeliverTimeout: 1h}}]",
			"requires type doctrine, redis",
		},
		"queue on amqp": {
			"  transports: [{name: a, type: amqp, queue: {name: a}}]",
			"spec.transports[0].queue: Invalid value: only Doctrine and Redis queues can be scanned: remove queue",
		},
		"queue on sqs": {
			"  transports: [{name: a, type: sqs, queue: {secretRef: {name: sqs}}}]", "only Doctrine and Redis queues can be scanned",
		},
		"unknown field of a transport": {
			"  transports: [{name: a, type: doctrine, observe: {}}]",
			"spec.transports[0].observe: Forbidden: unknown field; valid fields: ",
		},
		"unknown field of a queue": {
			"  transports: [{name: a, type: redis, queue: {secretRef: {name: a}, group: symfony}}]",
			"spec.transports[0].queue.group: Forbidden: unknown field; valid fields: " +
				"caSecretRef, clientCertificateSecretRef, name, secretRef, table",
		},
		"option of another type": {
			"  transports: [{name: a, type: amqp, redelivery: {ttr: 90s}}]",
			"spec.transports[0].redelivery.ttr: Invalid value: requires type beanstalkd",
		},
		"URL in place of a Secret's name": {
			"  transports: [{name: a, type: redis, queue: {secretRef: {name: 'redis://redis/a'}}}]",
			"queue.secretRef: Invalid value: must refer to a Secret",
		},
		"URL in place of a Secret's key": {
			"  transports: [{name: a, type: redis, queue: {secretRef: {name: a, key: 'redis://redis/a'}}}]",
			"must refer to a Secret",
		},
		"retry service with delay": {
			"  transports: [{name: a, type: amqp, redelivery: {retryStrategy: {service: x, delay: 3s}}}]",
			"service excludes delay",
		},
		"maxTotal without service": {
			"  transports: [{name: a, type: amqp, redelivery: {retryStrategy: {maxTotal: 1h}}}]",
			"maxTotal requires service",
		},
		"multiplier below one": {
			"  transports: [{name: a, type: amqp, redelivery: {retryStrategy: {multiplier: \"0.5\"}}}]",
			"must be from 1 to 1000",
		},
		"jitter above one": {
			"  transports: [{name: a, type: amqp, redelivery: {retryStrategy: {jitter: 2}}}]", "must be from 0 to 1",
		},
		"multiplier with a huge exponent": {
			"  transports: [{name: a, type: amqp, redelivery: {retryStrategy: {multiplier: \"1e-999999999\"}}}]",
			"should match",
		},
		"memory with a huge exponent": {
			oneTransport + "  job: {resources: {limits: {memory: \"1e-999999999\"}}}",
			"should match",
		},
		"fractional exponent": {
			oneTransport + "  job: {resources: {limits: {memory: \"1e1.5\"}}}",
			"should match",
		},
		"negative CPU": {
			oneTransport + "  job: {resources: {requests: {cpu: -1}}}", "must not be negative",
		},
		"terminal escape in a name": {
			`  transports: [{name: "a\e[2J", type: amqp}]`, "spec.transports[0].name: Invalid value",
		},
		"no lost acknowledgements": {
			oneTransport + "  redelivery: {lostAcks: 0}", "spec.redelivery.lostAcks: Invalid value",
		},
		"negative duration": {
			oneTransport + "  retention: {period: -1h}", "must be a duration such as",
		},
		"schema in the table name": {
			oneTransport + "  table: {name: shop.messenger_inbox}", "set spec.database.schema instead",
		},
		"fractional days": {
			oneTransport + "  retention: {period: 1.5d}", "must be a duration such as",
		},
		"duration in words": {
			oneTransport + "  retention: {period: 7 days}", "must be a duration such as",
		},
		"duration that overflows": {
			oneTransport + "  retention: {period: 9999999999h}", "spec.retention.period",
		},
		"maxDuration of two days": {
			oneTransport + "  pruning: {maxDuration: 2d}", "maxDuration must be from 1s to 24h",
		},
		"maxReplicaLag of zero days": {
			oneTransport + "  pruning: {maxReplicaLag: 0d}", "maxReplicaLag must be more than 0s",
		},
		"zero maxDuration": {
			oneTransport + "  pruning: {maxDuration: 0s}", "maxDuration must be from 1s to 24h",
		},
		"zero maxReplicaLag": {
			oneTransport + "  pruning: {maxReplicaLag: 0s}",
			"maxReplicaLag must be more than 0s",
		},
		"invalid service account": {
			oneTransport + "  job: {serviceAccountName: Not_A_Name}",
			"spec.job.serviceAccountName: Invalid value",
		},
		"priority class of a tenant": {
			oneTransport + "  job: {priorityClassName: system-node-critical}", "priorityClassName",
		},
		"identifier of 64 bytes in 32 characters": {
			oneTransport + "  table: {name: " + strings.Repeat("ä", 32) + "}", "at most 63 bytes",
		},
		"NUL in a table name": {
			oneTransport + `  table: {name: "in\0box"}`, "cannot contain a NUL",
		},
		"column names": {
			oneTransport + "  table: {columns: {transport: receiver}}", "spec.table.columns: Forbidden: unknown field",
		},
		"schedule of six fields": {
			oneTransport + "  pruning: {schedule: '0 */15 * * * *'}", "cron expression of five fields",
		},
		"time zone inside the schedule": {
			oneTransport + "  pruning: {schedule: 'TZ=UTC * * * * *'}", "the time zone has its own field",
		},
		"time zone of the table": {
			oneTransport + "  table: {timeZone: UTC}", "spec.table.timeZone: Forbidden: unknown field",
		},
		"invalid plan digest": {
			oneTransport + "  migration: {approvedPlan: latest}", "spec.migration.approvedPlan",
		},
		"unknown field": {
			oneTransport + "  retention: {days: 7}", "spec.retention.days: Forbidden: unknown field",
		},
		"duplicate field": {
			oneTransport + "  suspend: true\n  suspend: false", `key "suspend" already set`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Parse("shop.yaml", manifestWith(test.spec))
			must.Fail(t, err, test.want)
		})
	}
}

// The CRD's rule cannot refer to Go's constants.
func TestParse_RejectsEveryReservedTransportName(t *testing.T) {
	for _, name := range reserved.Names() {
		_, err := Parse("shop.yaml", manifestWith("  transports: [{name: "+name+", type: amqp}]"))
		must.Fail(t, err, "this name is reserved")
	}
}

func TestParse_ShowsValidDurationForYearsAndBareNumbers(t *testing.T) {
	for field, spec := range map[string]string{
		"spec.retention.applicationPeriod":     oneTransport + "  retention: {applicationPeriod: VALUE}",
		"spec.retention.period":                oneTransport + "  retention: {period: VALUE}",
		"spec.pruning.maxReplicaLag":           oneTransport + "  pruning: {maxReplicaLag: VALUE}",
		"spec.transports[0].redelivery.maxAge": "  transports: [{name: a, type: amqp, redelivery: {maxAge: VALUE}}]",
	} {
		for value, want := range map[string]string{
			"1y": "a duration such as", "1.5": "a duration such as",
			"31536000": "write 365d", `"31536000"`: "write 365d", "3600": "write 1h", "0": "write 0s",
		} {
			content := manifestWith(strings.Replace(spec, "VALUE", value, 1))
			_, err := Parse("shop.yaml", content)
			must.Fail(t, err, field, want)
		}
	}
}

func TestParse_HandlesMultipleDocuments(t *testing.T) {
	secret := "apiVersion: v1\nkind: Secret\nmetadata: {name: shop-database}\n"
	good := string(manifestWith(oneTransport))

	inboxes, err := Parse("all.yaml", []byte(secret+"---\n"+good+"---\n"+good))
	if err != nil || len(inboxes) != 2 {
		t.Errorf("got %d resources, error %v; want 2, with the Secret skipped", len(inboxes), err)
	}
	for name, test := range map[string]struct{ content, want string }{
		"only other kinds": {secret, "all.yaml holds no MessagingInbox"},
		"empty file":       {"", "all.yaml holds no MessagingInbox"},
		"misspelled kind": {
			good + "---\n" + strings.Replace(good, "kind: MessagingInbox", "kind: MessagingInbx", 1),
			`document 2: the kind is "MessagingInbx"`,
		},
		"no kind": {
			good + "---\n" + strings.Replace(good, "kind: MessagingInbox\n", "", 1), `document 2: the kind is ""`,
		},
		"inside a list": {
			good + "---\napiVersion: v1\nkind: List\nitems: [{kind: MessagingInbox}]\n",
			"document 2: it is a List that holds a MessagingInbox",
		},
		"neither kind nor version": {
			good + "---\nmetadata: {name: mail}\nspec: {suspend: true}\n", "document 2: it has a spec, but no kind",
		},
		"inside a nested list": {
			good + "---\nkind: List\nitems: [{kind: List, items: [{kind: MessagingInbox}]}]\n",
			"document 2: in a List: it is a List that holds a MessagingInbox",
		},
		"later version": {strings.Replace(good, "v1alpha1", "v9", 1), "apiVersion is"},
		"stream of JSON": {
			`{"kind": "Secret"}` + "\n" + `{"kind": "MessagingInbox"}`, "document 1: it contains several objects",
		},
		"after an end marker":     {good + "...\n" + good, "document 1: it contains several objects"},
		"invalid second document": {good + "---\nkind: [", "all.yaml, document 2: not valid YAML"},
		"no name":                 {strings.Replace(good, "{name: shop}", "{}", 1), "metadata.name: Required"},
		"name in upper case":      {strings.Replace(good, "{name: shop}", "{name: Shop}", 1), "metadata.name: Invalid value"},
		"binary content":          {"\x00\x01\x02\xff", "all.yaml, document 1: not valid YAML"},
	} {
		t.Run(name, func(t *testing.T) {
			must.Get(Parse("all.yaml", []byte(test.content))).Fails(t, test.want)
		})
	}
	must.Get(Read("does-not-exist.yaml")).Fails(t, "does-not-exist.yaml")
}

func manyTransports(n int) string {
	list := "  transports:\n"
	for i := range n {
		list += fmt.Sprintf("  - {name: transport-%d, type: amqp}\n", i)
	}
	return list
}

func hours(n int) v1alpha1.Duration { return minutes(60 * n) }

func minutes(n int) v1alpha1.Duration {
	return v1alpha1.Duration{Duration: metav1.Duration{Duration: time.Duration(n) * time.Minute}}
}

func TestParse_OffersUnitOnlyInPlaceOfFormatError(t *testing.T) {
	_, err := Parse("inbox.yaml", manifestWith(`  pruning: {maxDuration: 0}
  transports: [{name: a, type: amqp, redelivery: {retryStrategy: {multiplier: "0"}}}]`))
	must.Fail(t, err, "write 0s", "maxDuration must be from 1s to 24h", "must be from 1 to 1000")
}
