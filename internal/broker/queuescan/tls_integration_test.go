//go:build integration

package queuescan

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/tlscert"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/wait"
)

const (
	untrustedCA = "an untrusted CA"
	caField     = "queue.caSecretRef"
)

// withCA returns a copy of target that trusts the CA, which may be nil.
func withCA(target Target, ca []byte) Target {
	target.CA = tlscert.ParseCABundle(ca)
	return target
}

func TestScan_ReadsStreamOverTLS(t *testing.T) {
	ca, otherCA := certificates.New(t), certificates.New(t)
	valid := brokers.RunRedisTLS(t, must.Get(ca.Issue("127.0.0.1")).Or(t))
	wrongName := brokers.RunRedisTLS(t, must.Get(ca.Issue("cache.example")).Or(t))
	expired := brokers.RunRedisTLS(t, must.Get(ca.IssueExpired("127.0.0.1")).Or(t))
	selfSigned := must.Get(certificates.SelfSigned("127.0.0.1")).Or(t)
	selfSignedServer := brokers.RunRedisTLS(t, selfSigned)
	var ids []string
	for _, server := range []*brokers.Redis{valid, wrongName, expired, selfSignedServer} {
		ids = seedFailed(t, server.Client())
	}
	redisDo(t, valid, "ACL SETUSER reader on >hunter2reader "+readCommands, "CONFIG SET requirepass hunter2default")
	plain := "redis://:hunter2default@" + valid.Address()

	for name, test := range map[string]struct {
		dsn string
		ca  []byte
	}{
		"with the CA and a password":  {"rediss://:hunter2default@" + valid.Address(), ca.PEM},
		"with the CA and an ACL user": {"rediss://reader:hunter2reader@" + valid.Address(), ca.PEM},
		"auth option overrides URL credentials": {
			"rediss://reader:hunter2x@" + valid.Address() + "?auth=hunter2default", ca.PEM,
		},
		"valkeys scheme":            {"valkeys://:hunter2default@" + valid.Address(), ca.PEM},
		"ssl option without scheme": {plain + "?ssl[verify_peer]=1", ca.PEM},
		"Symfony 5 tls option":      {plain + "?tls=1", ca.PEM},
		"bundle of several CAs": {
			"rediss://:hunter2default@" + valid.Address(), append(otherCA.PEM, ca.PEM...),
		},
		"without a CA, unverified": {
			"rediss://:hunter2default@" + valid.Address() + "?ssl[verify_peer]=0", nil,
		},
		"peer_name":                  {wrongName.URL() + "?ssl[peer_name]=cache.example", ca.PEM},
		"verify_peer_name off":       {wrongName.URL() + "?ssl[verify_peer_name]=false", ca.PEM},
		"self-signed, as its own CA": {selfSignedServer.URL(), selfSigned.Certificate},
		"expired, unverified": {
			expired.URL() + "?ssl[verify_peer]=0&ssl[verify_peer_name]=0", nil,
		},
	} {
		t.Run(name, func(t *testing.T) {
			expectIDs(t, withCA(redisTarget(t, test.dsn, nil), test.ca), ids)
		})
	}

	for name, test := range map[string]struct {
		dsn      string
		ca       []byte
		wantText []string
	}{
		"without the CA": {
			valid.URL(), nil, []string{valid.Address(), untrustedCA, caField},
		},
		"with another CA": {
			valid.URL(), otherCA.PEM, []string{untrustedCA, caField},
		},
		"wrong CA overrides verify_peer=0": {
			valid.URL() + "?ssl[verify_peer]=0", otherCA.PEM, []string{untrustedCA},
		},
		"wrong host name": {
			wrongName.URL(), ca.PEM,
			[]string{wrongName.Address(), "another host name", "127.0.0.1"},
		},
		"wrong name with verify_peer=0": {
			wrongName.URL() + "?ssl[verify_peer]=0", nil, []string{"another host name"},
		},
		"self-signed": {
			selfSignedServer.URL(), nil, []string{untrustedCA, caField},
		},
		"allow_self_signed with unknown CA": {
			valid.URL() + "?ssl[allow_self_signed]=1", nil, []string{untrustedCA, caField},
		},
		"expired": {
			expired.URL(), ca.PEM, []string{expired.Address(), "has expired or is not valid yet (valid from"},
		},
		"with a wrong password": {
			"rediss://reader:hunter2x@" + valid.Address(), ca.PEM,
			[]string{valid.Address(), "refused the user or the password"},
		},
		"without a password": {valid.URL(), ca.PEM, []string{"refused the user or the password"}},
		"without TLS": {
			"redis://" + valid.Address(), ca.PEM, []string{valid.Address(), "TLS"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			expectFailure(t, withCA(redisTarget(t, test.dsn, nil), test.ca), test.wantText...)
		})
	}
}

func TestScan_PresentsClientCertificate(t *testing.T) {
	ca := certificates.New(t)
	certificate := must.Get(ca.Issue("127.0.0.1")).Or(t)
	server := brokers.RunRedisTLS(t, certificate, "--tls-auth-clients", "yes")
	ids := seedFailed(t, server.Client())
	anonymous := redisTarget(t, server.URL(), &certificate)
	signedBy := func(issuer *certificates.CA) Target {
		issued := must.Get(issuer.IssueClient("reader")).Or(t)
		target := anonymous
		target.Client = must.Get(tlscert.ParseClientCertificate(issued.Certificate, issued.Key, time.Now())).Or(t)
		return target
	}
	expectIDs(t, signedBy(ca), ids)
	expectAlert(t, anonymous, server.Address(), "requires a client certificate", "queue.clientCertificateSecretRef")
	expectAlert(t, signedBy(certificates.New(t)), server.Address(), "refuses the client certificate")
}

// expectAlert is like expectFailure, but repeats the scan if a connection reset overtakes the TLS alert.
func expectAlert(t *testing.T, target Target, words ...string) {
	t.Helper()
	var err error
	wait.Until(t, "the scan ends without a connection reset", func() bool {
		err = scanError(t, target)
		return !strings.Contains(fmt.Sprint(err), "the connection was lost")
	})
	must.Fail(t, err, words...)
}
