//go:build integration

package controllers

import (
	"testing"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestQueue_RedisWithPrivateCA(t *testing.T) {
	t.Parallel()
	ca, otherCA := certificates.New(t), certificates.New(t)
	broker := brokers.RunRedisTLS(t, must.Get(ca.Issue("127.0.0.1")).Or(t))
	seedRedis(t, broker)
	s := newApplicationOf(t, twoFailureQueues("redis", "secretRef: {name: redis}"))
	namespace := s.inbox.Namespace
	putSecretValues(t, namespace, "redis", map[string]string{"url": broker.URL() + "/parked"})
	s.mustFailScan(t, broker.Address(), "an untrusted CA", "queue.caSecretRef")

	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) {
		spec.Transports[parked].Queue.CASecretRef = &v1alpha1.SecretKeyReference{Name: "redis-ca"}
	})
	s.mustFailScan(t, "Secret redis-ca", "does not exist")
	putCA := func(value string) { putSecretValues(t, namespace, "redis-ca", map[string]string{"ca.crt": value}) }
	putCA("no certificate")
	s.mustFailScan(t, "Secret redis-ca", "PEM")
	putCA(string(ca.PEM))
	must.Equal(t, s.mustScan(t).RecordsRenewed, 1)
	putCA(string(otherCA.PEM))
	s.mustFailScan(t, "an untrusted CA")
	putCA(string(otherCA.PEM) + string(ca.PEM)) // as during a CA rotation
	s.mustScan(t)
}
