//go:build integration && extended

package controllers

import (
	"strings"
	"testing"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestObserve_SentinelPasswordFromSecret(t *testing.T) {
	t.Parallel()
	sentinel := brokers.RunRedisSentinel(t, brokers.SentinelOptions{Password: "opensesame"})
	messages := must.Get(sentinel.Master(t.Context())).Or(t).Client()
	t.Cleanup(func() { _ = messages.Close() })
	seedRedis(t, messages, 60)
	namespace := newManagedNamespace(t)
	putSecretValues(t, namespace, "database", map[string]string{"url": pgtest.Shared(t).NewDatabase(t)})
	putPassword := func(password string) {
		url := "redis://" + sentinel.Address() + "/orders/workers?sentinel=" + brokers.RedisMasterName
		putSecretValues(t, namespace, "redis", map[string]string{"url": url, "sentinel-password": password})
	}
	putPassword("hunter2")
	inbox := newInbox(t, namespace, `transports: [{name: orders, type: redis, queue: {secretRef: {name: redis}}}]`)
	apply(t, inbox)
	awaitProbeFailure(t, inbox, "orders (AuthenticationFailed)", sentinel.Address(), "sentinel-password")

	putPassword("opensesame")
	mustReportPending(t, inbox, awaitObserved(t, inbox).Name, 50)
	if shown := describe(get(t, inbox)); strings.Contains(shown, "opensesame") || strings.Contains(shown, "hunter2") {
		t.Error("a password is in the status")
	}
}

// externalFailureSpec has a failure transport outside the inbox's database.
const externalFailureSpec = `
  database: {secretRef: {name: database}%s}
  retention: {period: 1000h, applicationPeriod: 1000h}
  transports:
  - {name: failed, type: doctrine, inbox: false, redelivery: {maxAge: 336h}, queue: {secretRef: {name: failed}}}
  - {name: orders, type: amqp, failureTransport: failed}`

func withoutOptions(rawURL string) string {
	bare, _, _ := strings.Cut(rawURL, "?")
	return bare
}

func TestObserve_FailureTransportWithPrivateCA(t *testing.T) {
	t.Parallel()
	server := pgtest.Run(t, pgtest.Options{TLS: true, HBA: []string{"hostnossl all all all reject"}})
	failed := server.NewDatabase(t)
	pgtest.ExecuteAt(t, failed, symfony.MessagesTable,
		`INSERT INTO messenger_messages (body, headers, queue_name, created_at, available_at)
		SELECT '', '[]', 'default', u, u FROM (SELECT now() AT TIME ZONE 'utc' AS u) now`)
	for name, test := range map[string]struct {
		inbox, ca string // for spec.database
	}{
		"separate CA": {pgtest.Shared(t).NewDatabase(t), ""},
		"CA shared with the inbox": {
			withoutOptions(server.NewDatabase(t)),
			", caSecretRef: {name: authority, key: inbox}",
		},
	} {
		t.Run(name, func(t *testing.T) {
			namespace := newManagedNamespace(t)
			putSecretValues(t, namespace, "database", map[string]string{"url": test.inbox})
			putSecretValues(t, namespace, "failed", map[string]string{"url": withoutOptions(failed) + "?sslmode=verify-full"})
			putSecretValues(t, namespace, "authority", map[string]string{
				"inbox": string(server.CAPEM()), "failed": string(server.CAPEM()),
			})
			inbox := newInbox(t, namespace, strings.Replace(externalFailureSpec, "%s", test.ca, 1))
			apply(t, inbox)
			if test.ca == "" {
				awaitProbeFailure(t, inbox, "failed (TLSFailed)", "an untrusted CA", "caSecretRef")
				change(t, inbox, func(spec *v1alpha1.MessagingInboxSpec) {
					spec.Transports[0].Queue.CASecretRef = &v1alpha1.SecretKeyReference{Name: "authority", Key: "failed"}
				})
			}
			mustReportPending(t, inbox, awaitObserved(t, inbox).Name, 1)
		})
	}
}
