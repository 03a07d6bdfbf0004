//go:build integration

package postgres_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

func TestConnect_ChannelBinding(t *testing.T) {
	t.Parallel()
	s := pgtest.Run(t, pgtest.Options{TLS: true, HBA: []string{
		"host all trusted all trust", "host all hashed all md5", "host all clear all password",
	}})
	pgtest.ExecuteAt(t, s.URL("postgres"), `CREATE USER app PASSWORD 'p'; CREATE USER clear PASSWORD 'p';
		CREATE USER trusted; SET password_encryption = md5; CREATE USER hashed PASSWORD 'p'`)
	direct := fmt.Sprintf("127.0.0.1:%d", s.Port())
	decrypting := terminateTLS(t, direct, nil)
	reencrypting := terminateTLS(t, direct, certificates.Certificate{CA: s.CAPEM()}.ClientTLS())
	const notOffered = "does not offer channel binding"
	for name, test := range map[string]struct{ user, address, options, failure string }{
		"private certificate":          {"app", direct, "channel_binding=require", ""},
		"no TLS":                       {"app", direct, "channel_binding=require&sslmode=disable", notOffered},
		"trust":                        {"trusted", direct, "channel_binding=require", notOffered},
		"md5":                          {"hashed", direct, "channel_binding=require", notOffered},
		"clear text":                   {"clear", direct, "channel_binding=require", notOffered},
		"md5 by default":               {"hashed", direct, "sslmode=require", ""},
		"decrypting proxy":             {"app", decrypting, "sslmode=require", ""},
		"decrypting proxy, required":   {"app", decrypting, "sslmode=require&channel_binding=require", notOffered},
		"reencrypting proxy":           {"app", reencrypting, "sslmode=require", "set channel_binding=disable"},
		"reencrypting proxy, disabled": {"app", reencrypting, "sslmode=require&channel_binding=disable", ""},
	} {
		t.Run(name, func(t *testing.T) {
			config := connect.Config(t, "postgresql://"+test.user+":p@"+test.address+"/postgres?"+test.options)
			if test.failure == "" {
				must.Succeed(t, connect.Limited(t, config, postgres.Limits{}).Ping(t.Context()))
				return
			}
			failure := connectFailure(t, config)
			must.Equal(t, failure.Class, errclass.WaitingOnUser)
			must.Contain(t, failure.Message, test.failure)
		})
	}
}

// Channel binding needs the hash function of the certificate's signature, and Ed25519 names none.
func TestConnect_KeepsTLSWithEd25519Certificate(t *testing.T) {
	t.Parallel()
	s := pgtest.Run(t, pgtest.Options{TLS: true, HBA: []string{"hostnossl template1 all all reject"}})
	replaceCertificate(t, s, ed25519Certificate(t))
	server := fmt.Sprintf("postgresql://postgres:%s@127.0.0.1:%d/", s.Password(), s.Port())

	for name, target := range map[string]string{
		"default":                      "postgres",
		"prefer":                       "postgres?sslmode=prefer",
		"allow, if the server insists": "template1?sslmode=allow",
		"require, without binding":     "postgres?sslmode=require&channel_binding=disable",
	} {
		t.Run(name, func(t *testing.T) {
			const usesTLS = "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()"
			must.Equal(t, pgtest.Value[bool](t, connect.Open(t, server+target), usesTLS), true, "TLS")
		})
	}
	failure := connectFailure(t, connect.Config(t, server+"postgres?sslmode=require"))
	must.Contain(t, failure.Message, "Ed25519", "set channel_binding=disable")
}

// replaceCertificate makes the running server present certificate. s.URL no longer connects afterwards.
func replaceCertificate(t *testing.T, s *pgtest.Server, certificate certificates.Certificate) {
	t.Helper()
	const loadTime = "SELECT pg_conf_load_time()::text"
	admin := pgtest.Connect(t, s.URL("postgres"))
	before := pgtest.Value[string](t, admin, loadTime)
	must.Get(certificate.WriteTo(s.SocketDir())).Or(t)
	pgtest.Execute(t, admin, "SELECT pg_reload_conf()")
	wait.Until(t, "the server has reloaded", func() bool { return pgtest.Value[string](t, admin, loadTime) != before })
}

// ed25519Certificate returns a self-signed certificate with an Ed25519 signature.
func ed25519Certificate(t *testing.T) certificates.Certificate {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	must.Succeed(t, err)
	template := &x509.Certificate{DNSNames: []string{"localhost"}, NotAfter: time.Now().Add(time.Hour)}
	signed := must.Get(x509.CreateCertificate(rand.Reader, template, template, public, private)).Or(t)
	key := must.Get(x509.MarshalPKCS8PrivateKey(private)).Or(t)
	return certificates.Certificate{
		Certificate: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}),
		Key:         pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
	}
}

// The test is not parallel, because all connections share the response slots.
func TestConnect_LimitsResponsesInsideTLS(t *testing.T) {
	s := pgtest.Run(t, pgtest.Options{TLS: true})
	config := connect.Config(t, fmt.Sprintf("postgresql://postgres:%s@127.0.0.1:%d/postgres?channel_binding=require",
		s.Password(), s.Port()))

	const endless = "SELECT repeat('x', 100000) FROM generate_series(1, 100000)"
	_, err := connect.Limited(t, config, postgres.Short()).Exec(t.Context(), endless)
	must.Equal(t, postgres.Classify(err).Reason, errclass.ReasonProtocolViolation)
	wait.Until(t, "the response slot is free", func() bool { return postgres.LargeResponses() == 0 })

	// pgx writes a batch directly to the connection, not through its frontend.
	var batch pgx.Batch
	batch.Queue("SELECT pg_sleep(5)")
	conn := connect.Limited(t, config, postgres.Limits{ResponseTimeout: 100 * time.Millisecond})
	must.Fail(t, conn.SendBatch(t.Context(), &batch).Close(), "did not answer within 100ms")
}

// terminateTLS starts a proxy with its own certificate, and returns its address. If upstream is nil,
// the proxy reaches the server without TLS.
func terminateTLS(t *testing.T, address string, upstream *tls.Config) string {
	t.Helper()
	issued := must.Get(certificates.SelfSigned("127.0.0.1")).Or(t)
	own := &tls.Config{Certificates: []tls.Certificate{must.Get(tls.X509KeyPair(issued.Certificate, issued.Key)).Or(t)}}
	if upstream != nil {
		upstream.ServerName = "127.0.0.1"
	}
	// An I/O error in the proxy fails the client's login, which the test reports.
	relay := func(client net.Conn) {
		defer func() { _ = client.Close() }()
		server, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
		if err != nil {
			return
		}
		defer func() { _ = server.Close() }()
		const sslRequestSize = 8
		if upstream == nil {
			_, _ = io.CopyN(io.Discard, client, sslRequestSize)
			_, _ = client.Write([]byte("S"))
		} else {
			_, _ = io.CopyN(server, client, sslRequestSize)
			_, _ = io.CopyN(client, server, 1)
			server = tls.Client(server, upstream)
		}
		decrypted := tls.Server(client, own)
		go func() { _, _ = io.Copy(server, decrypted) }()
		_, _ = io.Copy(decrypted, server)
	}
	listener := listen(t)
	must.Cleanup(t, listener.Close)
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go relay(client)
		}
	}()
	return listener.Addr().String()
}
