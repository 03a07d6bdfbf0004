//go:build integration

package postgres_test

import (
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/tlscert"
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

func TestConnect_ClientCertificate(t *testing.T) {
	t.Parallel()
	clients, otherCA := certificates.New(t), certificates.New(t)
	s := pgtest.Run(t, pgtest.Options{TLS: true, ClientCA: clients.PEM, HBA: []string{"hostssl all app all cert"}})
	pgtest.ExecuteAt(t, s.URL("postgres"), "CREATE ROLE app LOGIN")
	_, address, _ := strings.Cut(strings.Split(s.URL("postgres"), "?")[0], "@")
	bare := "postgresql://app@" + address
	withCertificate := func(t *testing.T, rawURL string, ca []byte, issued certificates.Certificate) *postgres.Config {
		t.Helper()
		certificate := must.Get(tlscert.ParseClientCertificate(issued.Certificate, issued.Key, time.Now())).Or(t)
		return tlsConfig(t, rawURL, ca, certificate)
	}
	own := must.Get(clients.IssueClient("app")).Or(t)
	for name, config := range map[string]*postgres.Config{
		"with the CA":    withCertificate(t, bare+"?sslmode=verify-full", s.CAPEM(), own),
		"without the CA": withCertificate(t, bare, nil, own),
	} {
		t.Run(name, func(t *testing.T) {
			var user, subject string
			err := connect.Limited(t, config, postgres.Limits{}).QueryRow(t.Context(),
				"SELECT current_user, client_dn FROM pg_stat_ssl WHERE pid = pg_backend_pid()").Scan(&user, &subject)
			if err != nil || user != "app" || subject != "/CN=app" {
				t.Errorf("connected as %q by %q: %v", user, subject, err)
			}
		})
	}
	for name, test := range map[string]struct {
		config   *postgres.Config
		reason   string
		wantText string
	}{
		"no certificate": {connect.Config(t, bare+"?sslmode=require"),
			errclass.ReasonAuthenticationFailed, "client certificate"},
		"certificate from another CA": {withCertificate(t, bare, nil, must.Get(otherCA.IssueClient("app")).Or(t)),
			errclass.ReasonTLSFailed, "refuses the client certificate"},
		"certificate for another role": {withCertificate(t, bare, nil, must.Get(clients.IssueClient("other")).Or(t)),
			errclass.ReasonAuthenticationFailed, "certificate"},
		"untrusted server": {withCertificate(t, bare, otherCA.PEM, own), errclass.ReasonTLSFailed,
			"an untrusted CA"},
	} {
		t.Run(name, func(t *testing.T) {
			var f errclass.Failure
			// Retry, because the connection reset can overtake the server's TLS alert.
			wait.Until(t, "the server's answer arrives", func() bool {
				f = connectFailure(t, test.config)
				return f.Reason != errclass.ReasonUnreachable
			})
			if f.Class != errclass.WaitingOnUser || f.Reason != test.reason ||
				!strings.Contains(f.Message, test.wantText) {
				t.Errorf("got %s, %s: %s", f.Class, f.Reason, f.Message)
			}
		})
	}
}
