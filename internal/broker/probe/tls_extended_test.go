//go:build integration && extended

package probe_test

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/must"
)

// Either the TLS handshake or the first reply takes ten seconds.
func TestRedis_TimesOutWithTLS(t *testing.T) {
	ca := certificates.New(t)
	unresponsiveAddress, _ := unresponsiveBroker(t)
	slow := brokers.RunRedisTLS(t, must.Get(ca.Issue("127.0.0.1")).Or(t))
	seedOrders(t, slow.Client())
	for name, test := range map[string]struct {
		address  string
		wantText string
	}{
		"handshake":   {unresponsiveAddress, "did not answer"},
		"first reply": {slow.Address(), "did not answer"},
	} {
		t.Run(name, func(t *testing.T) {
			if test.address == slow.Address() {
				redisDoAt(t, slow, "CLIENT PAUSE 10000 ALL")
			}
			mustFail(t, withCA(newTarget(t, redelivery.Redis, "rediss://"+test.address+"/orders/workers",
				probe.Place{}), ca.PEM), probe.ReasonNoAnswer, test.address, test.wantText)
		})
	}
}

func TestAMQP_TLS(t *testing.T) {
	t.Parallel()
	server := brokers.SharedRabbitMQ(t)
	ca, otherCA := server.CA(), certificates.New(t)
	first := time.Unix(1700000000, 0).UTC()
	publish(t, openChannel(t, server.URL()), "payments", nil, amqp.Publishing{Timestamp: first},
		amqp.Publishing{Timestamp: first.Add(time.Minute)})
	host := server.ManagementHost()
	want := queuestate.Observation{Pending: 2, Oldest: new(first)}
	targetAt := func(url string, trusted []byte) probe.Target {
		target := withCA(newTarget(t, redelivery.AMQP, url, probe.Place{Queue: "payments"}), trusted)
		if strings.HasPrefix(url, "amqps:") {
			return probe.WithManagementPort(target, server.ManagementTLSPort())
		}
		return probe.WithManagementPort(target, server.ManagementPort())
	}
	for name, test := range map[string]struct {
		url string
		ca  []byte
	}{
		"management URL":                 {server.ManagementTLSURL(), ca.PEM},
		"from an amqps DSN":              {"amqps://guest:guest@" + net.JoinHostPort(host, "5671") + "/%2f/payments", ca.PEM},
		"without TLS, from an amqp DSN":  {"amqp://guest:guest@" + host + "/%2f/payments", nil},
		"without TLS, with a CA":         {server.ManagementURL(), ca.PEM},
		"from an amqps DSN with no port": {"amqps://guest:guest@" + host, ca.PEM},
	} {
		t.Run(name, func(t *testing.T) {
			awaitObservation(t, targetAt(test.url, test.ca), want)
		})
	}
	for name, test := range map[string]struct {
		url      string
		ca       []byte
		wantText []string
	}{
		"without the CA":           {server.ManagementTLSURL(), nil, []string{host, untrustedCA, caField}},
		"with another CA":          {server.ManagementTLSURL(), otherCA.PEM, []string{host, untrustedCA, caField}},
		"amqps DSN without the CA": {"amqps://guest:hunter2@" + host, nil, []string{host, untrustedCA, caField}},
		"TLS on a plaintext port": {
			"https://guest:hunter2@" + net.JoinHostPort(host, server.ManagementPort()), ca.PEM, []string{"does not use TLS"},
		},
		"plaintext on a TLS port": {
			"http://guest:hunter2@" + net.JoinHostPort(host, server.ManagementTLSPort()), ca.PEM, []string{"https"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			mustFail(t, targetAt(test.url, test.ca), probe.ReasonTLSFailed, test.wantText...)
		})
	}
}

func TestAMQP_ClientCertificate(t *testing.T) {
	t.Parallel()
	ca, otherCA := certificates.New(t), certificates.New(t)
	server := brokers.Run(t, func(ctx context.Context) (*brokers.RabbitMQ, error) {
		return brokers.StartRabbitMQTLS(ctx, ca, "management.ssl.verify = verify_peer",
			"management.ssl.fail_if_no_peer_cert = true", "management.path_prefix = /behind/rabbit")
	})
	first := time.Unix(1700000000, 0).UTC()
	publish(t, openChannel(t, server.URL()), "orders", nil, amqp.Publishing{Timestamp: first})
	place, own := probe.Place{Queue: "orders"}, must.Get(ca.IssueClient("prober")).Or(t)
	want := queuestate.Observation{Pending: 1, Oldest: new(first)}
	address := server.ManagementTLSURL()
	if !strings.HasSuffix(address, "/behind/rabbit") {
		t.Fatalf("the API is not behind a prefix: %s", server.ManagementHost())
	}
	target := withCA(newTarget(t, redelivery.AMQP, address, place), ca.PEM)
	awaitObservation(t, withClientCert(t, target, own), want)
	awaitObservation(t, withClientCert(t, withCA(newTarget(t, redelivery.AMQP, address+"/", place), ca.PEM), own), want)
	mustFail(t, target, probe.ReasonTLSFailed, "observe.clientCertificateSecretRef")
	mustFail(t, withClientCert(t, target, must.Get(otherCA.IssueClient("prober")).Or(t)), probe.ReasonTLSFailed,
		"refuses the client certificate")
}
