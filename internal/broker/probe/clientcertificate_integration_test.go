//go:build integration

package probe_test

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/must"
)

// withClientCert returns a copy of target that presents the certificate.
func withClientCert(t testing.TB, target probe.Target, issued certificates.Certificate) probe.Target {
	t.Helper()
	certificate := must.Get(postgres.ParseClientCertificate(issued.Certificate, issued.Key, time.Now())).Or(t)
	return must.Get(target.WithClientCertificate(certificate)).Or(t)
}

func TestRedis_ClientCertificate(t *testing.T) {
	t.Parallel()
	ca, strangers := certificates.New(t), certificates.New(t)
	server := brokers.RunRedisTLS(t, must.Get(ca.Issue("127.0.0.1")).Or(t), "--tls-auth-clients", "yes")
	seedOrders(t, server.Client())
	doOnce(t, server, "ACL SETUSER prober on >hunter2prober ~* +xinfo|groups +xlen +xpending +xrange +zcount +zcard")
	doOnce(t, server, "CONFIG SET requirepass hunter2default")
	tgt := withCA(t, target(t, redelivery.Redis, "rediss://prober:hunter2prober@"+server.Address()+"/orders/workers",
		probe.Place{}), ca.PEM)
	mustSee(t, mustProbe(t, withClientCert(t, tgt, must.Get(ca.IssueClient("prober")).Or(t))), seeded(1))
	mustFail(t, tgt, probe.ReasonTLSFailed, server.Address(), "requires a client certificate",
		"observe.clientCertificateSecretRef")
	mustFail(t, withClientCert(t, tgt, must.Get(strangers.IssueClient("prober")).Or(t)), probe.ReasonTLSFailed,
		server.Address(), "refuses the client certificate")
}

func TestAMQP_ClientCertificate(t *testing.T) {
	t.Parallel()
	ca, strangers := certificates.New(t), certificates.New(t)
	server := brokers.Run(t, func(ctx context.Context) (*brokers.RabbitMQ, error) {
		return brokers.StartRabbitMQTLS(ctx, ca, "management.ssl.verify = verify_peer",
			"management.ssl.fail_if_no_peer_cert = true", "management.path_prefix = /behind/rabbit")
	})
	first := time.Unix(1700000000, 0).UTC()
	publish(t, channelOf(t, server.URL()), "orders", nil, amqp.Publishing{Timestamp: first})
	place, own := probe.Place{Queue: "orders"}, must.Get(ca.IssueClient("prober")).Or(t)
	want := probe.Observation{Pending: 1, Redelivered: of(int64(0)), Oldest: of(first)}
	address := server.SecuredURL()
	if !strings.HasSuffix(address, "/behind/rabbit") {
		t.Fatalf("the API is not behind a prefix: %s", server.ManagementHost())
	}
	tgt := withCA(t, target(t, redelivery.AMQP, address, place), ca.PEM)
	eventually(t, withClientCert(t, tgt, own), want)
	eventually(t, withClientCert(t, withCA(t, target(t, redelivery.AMQP, address+"/", place), ca.PEM), own), want)
	mustFail(t, tgt, probe.ReasonTLSFailed, "observe.clientCertificateSecretRef")
	mustFail(t, withClientCert(t, tgt, must.Get(strangers.IssueClient("prober")).Or(t)), probe.ReasonTLSFailed,
		"refuses the client certificate")
}

func TestWithClientCertificate_RequiresTLS(t *testing.T) {
	t.Parallel()
	issued := must.Get(certificates.New(t).IssueClient("prober")).Or(t)
	certificate := must.Get(postgres.ParseClientCertificate(issued.Certificate, issued.Key, time.Now())).Or(t)
	address := net.JoinHostPort("127.0.0.1", "1")
	for name, tested := range map[string]struct {
		target probe.Target
		says   string
	}{
		"redis":              {target(t, redelivery.Redis, "redis://:hunter2@"+address, probe.Place{}), "rediss://"},
		"amqp":               {target(t, redelivery.AMQP, "amqp://u:hunter2@"+address, probe.Place{}), "amqps://"},
		"the management API": {target(t, redelivery.AMQP, "http://u:hunter2@"+address, probe.Place{}), "https://"},
		"sqs": {
			target(t, redelivery.SQS, "sqs://key:hunter2@"+address+"/orders?sslmode=disable", probe.Place{}),
			"sslmode=disable",
		},
		"beanstalkd": {
			target(t, redelivery.Beanstalkd, "beanstalkd://"+address, probe.Place{}), "does not support TLS",
		},
	} {
		if _, err := tested.target.WithClientCertificate(certificate); err == nil ||
			!strings.Contains(err.Error(), tested.says) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
