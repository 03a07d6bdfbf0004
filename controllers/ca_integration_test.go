//go:build integration

package controllers

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func awaitProbeFailure(t *testing.T, inbox *v1alpha1.MessagingInbox, wantText ...string) {
	t.Helper()
	await(t, inbox, v1alpha1.ConditionTransportsObserved, metav1.ConditionFalse, v1alpha1.ReasonProbeFailed, wantText...)
}

func awaitObserved(t *testing.T, inbox *v1alpha1.MessagingInbox) v1alpha1.TransportStatus {
	t.Helper()
	return awaitParity(t, inbox, v1alpha1.ConditionTransportsObserved, metav1.ConditionTrue,
		v1alpha1.ReasonSucceeded).Status.Transports[0]
}

func TestObserve_RedisWithPrivateCA(t *testing.T) {
	t.Parallel()
	ca, otherCA := certificates.New(t), certificates.New(t)
	broker := brokers.RunRedisTLS(t, must.Get(ca.Issue("127.0.0.1")).Or(t))
	messages := broker.Client()
	t.Cleanup(func() { _ = messages.Close() })
	seedRedis(t, messages, 60)
	namespace := newManagedNamespace(t)
	putSecretValues(t, namespace, "database", map[string]string{"url": pgtest.Shared(t).NewDatabase(t)})
	putSecretValues(t, namespace, "redis", map[string]string{"url": broker.URL() + "/orders/workers"})
	inbox := newInbox(t, namespace, `transports: [{name: orders, type: redis, queue: {secretRef: {name: redis}}}]`)
	apply(t, inbox)
	awaitProbeFailure(t, inbox, "orders (TLSFailed)", broker.Address(), "an untrusted CA", "queue.caSecretRef")

	change(t, inbox, func(spec *v1alpha1.MessagingInboxSpec) {
		spec.Transports[0].Queue.CASecretRef = &v1alpha1.SecretKeyReference{Name: "redis-ca"}
	})
	awaitProbeFailure(t, inbox, "orders (SecretNotFound)", "redis-ca")
	putCA := func(value string) { putSecretValues(t, namespace, "redis-ca", map[string]string{"ca.crt": value}) }
	putCA("no certificate")
	awaitProbeFailure(t, inbox, "InvalidSecret", "Secret redis-ca", "PEM")
	putCA(string(ca.PEM))
	mustReportPending(t, inbox, awaitObserved(t, inbox).Name, 50)
	putCA(string(otherCA.PEM))
	awaitProbeFailure(t, inbox, "orders (TLSFailed)", "an untrusted CA")
	putCA(string(otherCA.PEM) + string(ca.PEM)) // as during a CA rotation
	awaitObserved(t, inbox)
}
