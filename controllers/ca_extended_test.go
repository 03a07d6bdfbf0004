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

func TestQueue_SentinelPasswordFromSecret(t *testing.T) {
	t.Parallel()
	sentinel := brokers.RunRedisSentinel(t, brokers.SentinelOptions{Password: "opensesame"})
	seedRedis(t, must.Get(sentinel.Master(t.Context())).Or(t))
	s := newApplicationOf(t, twoFailureQueues("redis", "secretRef: {name: redis}"))
	putPassword := func(password string) {
		url := "redis://" + sentinel.Address() + "/parked?sentinel=" + brokers.RedisMasterName
		putSecretValues(t, s.inbox.Namespace, "redis", map[string]string{"url": url, "sentinel-password": password})
	}
	putPassword("hunter2")
	s.mustFailScan(t, sentinel.Address(), "sentinel-password")
	must.Equal(t, strings.Contains(describe(s.inbox), "hunter2"), false, "the password is in the status")

	putPassword("opensesame")
	must.Equal(t, s.mustScan(t).RecordsRenewed, 1)
	must.Equal(t, strings.Contains(describe(s.inbox), "opensesame"), false, "the password is in the status")
}

func withoutOptions(rawURL string) string {
	bare, _, _ := strings.Cut(rawURL, "?")
	return bare
}

func TestQueue_FailureTransportWithPrivateCA(t *testing.T) {
	t.Parallel()
	server := pgtest.Run(t, pgtest.Options{TLS: true, HBA: []string{"hostnossl all all all reject"}})
	queueURL := server.NewDatabase(t)
	seedTable(t, queueURL)
	inboxURL := server.NewDatabase(t)
	pgtest.ExecuteAt(t, inboxURL, symfony.MessagesTable)
	ca := &v1alpha1.SecretKeyReference{Name: "authority", Key: "pem"}
	newResource := func(t *testing.T) *harness {
		t.Helper()
		s := newApplicationOf(t, twoFailureQueues("doctrine", "secretRef: {name: parked}"))
		putSecretValues(t, s.inbox.Namespace, "parked", map[string]string{"url": withoutOptions(queueURL) + "?sslmode=verify-full"})
		putSecretValues(t, s.inbox.Namespace, ca.Name, map[string]string{ca.Key: string(server.CAPEM())})
		return s
	}

	t.Run("separate CA", func(t *testing.T) {
		s := newResource(t)
		s.mustFailScan(t, "an untrusted CA", "caSecretRef")
		change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Transports[parked].Queue.CASecretRef = ca })
		must.Equal(t, s.mustScan(t).RecordsRenewed, 1)
	})
	t.Run("CA shared with the inbox", func(t *testing.T) {
		s := newResource(t)
		putSecret(t, s.inbox.Namespace, "url", withoutOptions(inboxURL))
		change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) { spec.Database.CASecretRef = ca })
		s.mustScan(t)
	})
}
