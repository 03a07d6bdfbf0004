//go:build integration && extended

package controllers

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// The database accepts only certificate authentication. Secret changes take effect
// without a restart.
func TestClientCertificate_LoadsFromSecret(t *testing.T) {
	t.Parallel()
	clients := certificates.New(t)
	server := pgtest.Run(t, pgtest.Options{TLS: true, ClientCA: clients.PEM, HBA: []string{"hostssl all app all cert"}})
	url := server.NewDatabase(t)
	pgtest.ExecuteAt(t, url, "CREATE ROLE app LOGIN SUPERUSER")
	_, address, _ := strings.Cut(withoutOptions(url), "@")
	namespace := newManagedNamespace(t)
	own, other := must.Get(clients.IssueClient("app")).Or(t), must.Get(clients.IssueClient("other")).Or(t)
	expired := must.Get(clients.IssueExpiredClient("app")).Or(t)
	put := func(certificate, key []byte) {
		putSecretValues(t, namespace, "client", map[string]string{"tls.crt": string(certificate), "tls.key": string(key)})
	}
	putSecretValues(t, namespace, "database", map[string]string{
		"url": "postgresql://app@" + address, "ca.crt": string(server.CAPEM()),
	})
	inbox := newInbox(t, namespace, `database: {secretRef: {name: database}, caSecretRef: {name: database, `+
		`key: ca.crt}, clientCertificateSecretRef: {name: client}}`)
	apply(t, inbox)
	unreachable := func(reason string, wantText ...string) {
		t.Helper()
		await(t, inbox, v1alpha1.ConditionDatabaseReachable, metav1.ConditionFalse, reason, wantText...)
	}
	unreachable("SecretNotFound", "Secret client")
	put(own.Certificate, other.Key)
	unreachable("TLSFailed", "Secret client", "cannot be loaded")
	put([]byte(strings.Repeat("x", 900_000)), own.Key)
	unreachable("InvalidSecret", "Secret client", "32 KiB")
	put(expired.Certificate, expired.Key)
	unreachable("TLSFailed", "Secret client", "has expired")
	put(own.Certificate, own.Key)
	awaitParity(t, inbox, v1alpha1.ConditionDatabaseReachable, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	put(other.Certificate, other.Key) // another role's certificate must not authenticate
	awaitParity(t, inbox, v1alpha1.ConditionDatabaseReachable, metav1.ConditionFalse, "AuthenticationFailed",
		"client certificate")
}

func TestClientCertificate_AuthenticatesRunToRedis(t *testing.T) {
	t.Parallel()
	ca := certificates.New(t)
	server := brokers.RunRedisTLS(t, must.Get(ca.Issue("127.0.0.1")).Or(t), "--tls-auth-clients", "yes")
	seedRedis(t, server)
	s := newApplicationOf(t, twoFailureQueues("redis",
		"secretRef: {name: redis}, caSecretRef: {name: redis}, clientCertificateSecretRef: {name: client}"))
	putSecretValues(t, s.inbox.Namespace, "redis", map[string]string{"url": server.URL() + "/parked", "ca.crt": string(ca.PEM)})
	put := func(certificate, key []byte) {
		putSecretValues(t, s.inbox.Namespace, "client", map[string]string{"tls.crt": string(certificate), "tls.key": string(key)})
	}
	own := must.Get(ca.IssueClient("app")).Or(t)
	expired := must.Get(ca.IssueExpiredClient("app")).Or(t)

	s.mustFailScan(t, "Secret client", "does not exist")
	put(own.Certificate, expired.Key)
	s.mustFailScan(t, "Secret client", "cannot be loaded")
	put([]byte(strings.Repeat("x", 900_000)), own.Key)
	s.mustFailScan(t, "Secret client", "32 KiB")
	put(expired.Certificate, expired.Key)
	s.mustFailScan(t, "Secret client", "has expired")
	put(own.Certificate, own.Key)
	must.Equal(t, s.mustScan(t).RecordsRenewed, 1)
}
