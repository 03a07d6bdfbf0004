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
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestAMQP_TLS(t *testing.T) {
	t.Parallel()
	ca, stranger := certificates.New(t), certificates.New(t)
	server := brokers.Run(t,
		func(ctx context.Context) (*brokers.RabbitMQ, error) { return brokers.StartRabbitMQTLS(ctx, ca) })
	first := time.Unix(1700000000, 0).UTC()
	publish(t, channelOf(t, server.URL()), "orders", nil, amqp.Publishing{Timestamp: first},
		amqp.Publishing{Timestamp: first.Add(time.Minute)})
	host := server.ManagementHost()
	want := probe.Observation{Pending: 2, Redelivered: of(int64(0)), Oldest: of(first)}
	place := probe.Place{Queue: "orders"}
	for name, tested := range map[string]struct {
		url string
		ca  []byte
	}{
		"by its own URL":                 {server.SecuredURL(), ca.PEM},
		"from an amqps DSN":              {"amqps://guest:guest@" + net.JoinHostPort(host, "5671") + "/%2f/orders", ca.PEM},
		"without TLS, from an amqp DSN":  {"amqp://guest:guest@" + host + "/%2f/orders", nil},
		"without TLS, with a CA":         {server.ManagementURL(), ca.PEM},
		"from an amqps DSN with no port": {"amqps://guest:guest@" + host, ca.PEM},
	} {
		t.Run(name, func(t *testing.T) {
			eventually(t, withCA(t, target(t, redelivery.AMQP, tested.url, place), tested.ca), want)
		})
	}
	for name, tested := range map[string]struct {
		url  string
		ca   []byte
		says []string
	}{
		"without the CA":           {server.SecuredURL(), nil, []string{host, untrusted, nextStep}},
		"with another CA":          {server.SecuredURL(), stranger.PEM, []string{host, untrusted, nextStep}},
		"amqps DSN without the CA": {"amqps://guest:hunter2@" + host, nil, []string{host, untrusted, nextStep}},
		"TLS at the port that has no TLS": {
			"https://guest:hunter2@" + net.JoinHostPort(host, "15672"), ca.PEM, []string{"does not use TLS"},
		},
		"plaintext on a TLS port": {
			"http://guest:hunter2@" + net.JoinHostPort(host, "15671"), ca.PEM, []string{"https"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			mustFail(t, withCA(t, target(t, redelivery.AMQP, tested.url, place), tested.ca), probe.ReasonTLSFailed,
				tested.says...)
		})
	}
}

func TestDoctrine_SeparateDatabaseWithTLS(t *testing.T) {
	t.Parallel()
	inboxServer := pgtest.Run(t, pgtest.Options{TLS: true})
	server := pgtest.Run(t, pgtest.Options{TLS: true, HBA: []string{"hostnossl all all all reject"}})
	messages := server.NewDatabase(t)
	pgtest.ExecuteAt(t, messages,
		messagesTable+`; INSERT INTO messenger_messages (body, headers, queue_name, created_at, available_at)
		VALUES ('', '[]', 'default', '2024-01-01', '2024-01-01')`)
	bare, _, _ := strings.Cut(messages, "?")
	pools := postgres.NewPools(postgres.PoolOptions{})
	t.Cleanup(pools.Close)
	inboxWith := func(ca []byte) *postgres.Config {
		bareInbox, _, _ := strings.Cut(inboxServer.URL("postgres"), "?")
		config, err := postgres.Parse(bareInbox)
		if err == nil && ca != nil {
			config, err = config.WithCA(ca)
		}
		must.Succeed(t, err)
		return config
	}
	tgt := func(t *testing.T, rawURL string, inbox *postgres.Config) probe.Target {
		t.Helper()
		return must.Get(probe.NewDoctrineTarget("failed", rawURL, probe.Place{}, inbox, pools, t.Name())).Or(t)
	}
	for name, seen := range map[string]probe.Target{
		"by its own CA":                   withCA(t, tgt(t, bare+"?sslmode=verify-full", inboxWith(nil)), server.CAPEM()),
		"by its own CA, not the inbox's":  withCA(t, tgt(t, bare, inboxWith(inboxServer.CAPEM())), server.CAPEM()),
		"by the inbox's CA":               tgt(t, bare+"?sslmode=verify-full", inboxWith(server.CAPEM())),
		"by the CA of its URL":            tgt(t, messages, inboxWith(inboxServer.CAPEM())),
		"without a CA, unverified by URL": tgt(t, bare+"?sslmode=require", inboxWith(nil)),
	} {
		t.Run(name, func(t *testing.T) {
			mustSee(t, mustProbe(t, seen),
				probe.Observation{Pending: 1, Oldest: of(time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC))})
		})
	}
	for name, tested := range map[string]struct {
		target probe.Target
		says   string
	}{
		"inherited CA is wrong": {tgt(t, bare, inboxWith(inboxServer.CAPEM())), untrusted},
		"wrong CA overrides the inbox's": {
			withCA(t, tgt(t, bare, inboxWith(server.CAPEM())), inboxServer.CAPEM()), untrusted,
		},
		"without a CA": {tgt(t, bare+"?sslmode=verify-full", inboxWith(nil)), untrusted},
	} {
		t.Run(name, func(t *testing.T) {
			mustFail(t, tested.target, probe.ReasonTLSFailed, tested.says, nextStep, "spec.database.caSecretRef")
		})
	}
	t.Run("without TLS by its URL, whatever the inbox has", func(t *testing.T) {
		mustFail(t, tgt(t, bare+"?sslmode=disable", inboxWith(server.CAPEM())), probe.ReasonTLSFailed,
			"accepts only encrypted connections")
	})
}

func TestWithAuthorities_RejectsInvalidPEM(t *testing.T) {
	t.Parallel()
	for _, tgt := range map[string]probe.Target{
		"a broker":   target(t, redelivery.Redis, "rediss://127.0.0.1", probe.Place{}),
		"a database": inDatabase(t, "", "postgresql://app:hunter2@127.0.0.1/shop", probe.Place{}),
	} {
		must.Get(tgt.WithAuthorities([]byte("no PEM"))).Fails(t, "PEM")
	}
}
