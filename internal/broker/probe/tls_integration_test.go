//go:build integration

package probe_test

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/tlscert"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestRedis_TLS(t *testing.T) {
	t.Parallel()
	ca, otherCA := certificates.New(t), certificates.New(t)
	valid := brokers.RunRedisTLS(t, must.Get(ca.Issue("127.0.0.1")).Or(t))
	wrongName := brokers.RunRedisTLS(t, must.Get(ca.Issue("cache.example")).Or(t))
	expired := brokers.RunRedisTLS(t, must.Get(ca.IssueExpired("127.0.0.1")).Or(t))
	mutualTLS := brokers.RunRedisTLS(t, must.Get(ca.Issue("127.0.0.1")).Or(t), "--tls-auth-clients", "yes")
	selfSigned := must.Get(certificates.SelfSigned("127.0.0.1")).Or(t)
	selfSignedServer := brokers.RunRedisTLS(t, selfSigned)
	for _, server := range []*brokers.Redis{valid, wrongName, expired, mutualTLS, selfSignedServer} {
		seedOrders(t, server.Client())
	}
	redisDoAt(t, valid, "ACL SETUSER prober on >hunter2prober ~* +xinfo|groups +xlen +xpending +xrange +zcount +zrevrange")
	redisDoAt(t, valid, "CONFIG SET requirepass hunter2default")
	const path = "/orders/workers"
	plain := "redis://:hunter2default@" + valid.Address() + path

	for name, test := range map[string]struct {
		dsn string
		ca  []byte
	}{
		"with the CA and a password":  {"rediss://:hunter2default@" + valid.Address() + path, ca.PEM},
		"with the CA and an ACL user": {"rediss://prober:hunter2prober@" + valid.Address() + path, ca.PEM},
		"auth option overrides URL credentials": {
			"rediss://prober:hunter2x@" + valid.Address() + path + "?auth=hunter2default", ca.PEM,
		},
		"valkeys scheme":            {"valkeys://:hunter2default@" + valid.Address() + path, ca.PEM},
		"ssl option without scheme": {plain + "?ssl[verify_peer]=1", ca.PEM},
		"Symfony 5 tls option":      {plain + "?tls=1", ca.PEM},
		"bundle of several CAs": {
			"rediss://:hunter2default@" + valid.Address() + path, append(otherCA.PEM, ca.PEM...),
		},
		"without a CA, unverified": {
			"rediss://:hunter2default@" + valid.Address() + path + "?ssl[verify_peer]=0", nil,
		},
		"peer_name":                  {wrongName.URL() + path + "?ssl[peer_name]=cache.example", ca.PEM},
		"verify_peer_name off":       {wrongName.URL() + path + "?ssl[verify_peer_name]=false", ca.PEM},
		"self-signed, as its own CA": {selfSignedServer.URL() + path, selfSigned.Certificate},
		"expired, unverified": {
			expired.URL() + path + "?ssl[verify_peer]=0&ssl[verify_peer_name]=0", nil,
		},
	} {
		t.Run(name, func(t *testing.T) {
			mustObserve(t, mustProbe(t, withCA(newTarget(t, redelivery.Redis, test.dsn, probe.Place{}), test.ca)),
				seededObservation(1))
		})
	}

	for name, test := range map[string]struct {
		dsn      string
		ca       []byte
		reason   string
		wantText []string
	}{
		"without the CA": {
			valid.URL() + path, nil, probe.ReasonTLSFailed, []string{valid.Address(), untrustedCA, caField},
		},
		"with another CA": {
			valid.URL() + path, otherCA.PEM, probe.ReasonTLSFailed, []string{untrustedCA, caField},
		},
		"wrong CA overrides verify_peer=0": {
			valid.URL() + path + "?ssl[verify_peer]=0", otherCA.PEM, probe.ReasonTLSFailed, []string{untrustedCA},
		},
		"wrong host name": {
			wrongName.URL() + path, ca.PEM, probe.ReasonTLSFailed,
			[]string{wrongName.Address(), "another host name", "127.0.0.1"},
		},
		"wrong name with verify_peer=0": {
			wrongName.URL() + path + "?ssl[verify_peer]=0", nil, probe.ReasonTLSFailed, []string{"another host name"},
		},
		"self-signed": {
			selfSignedServer.URL() + path, nil, probe.ReasonTLSFailed, []string{untrustedCA, caField},
		},
		"allow_self_signed with unknown CA": {
			valid.URL() + path + "?ssl[allow_self_signed]=1", nil, probe.ReasonTLSFailed, []string{untrustedCA, caField},
		},
		"expired": {
			expired.URL() + path, ca.PEM, probe.ReasonTLSFailed, []string{expired.Address(), "has expired or is not valid yet (valid from"},
		},
		"client certificate required": {
			mutualTLS.URL() + path, ca.PEM, probe.ReasonTLSFailed,
			[]string{mutualTLS.Address(), "requires a client certificate"},
		},
		"with a wrong password": {
			"rediss://prober:hunter2x@" + valid.Address() + path, ca.PEM, probe.ReasonAuthenticationFailed,
			[]string{valid.Address()},
		},
		"without a password": {valid.URL() + path, ca.PEM, probe.ReasonAuthenticationFailed, nil},
		"without TLS": {
			"redis://" + valid.Address() + path, ca.PEM, probe.ReasonUnreachable, []string{valid.Address(), "TLS"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			mustFail(t, withCA(newTarget(t, redelivery.Redis, test.dsn, probe.Place{}), test.ca), test.reason,
				test.wantText...)
		})
	}
}

// withClientCert returns a copy of target that presents the certificate.
func withClientCert(t testing.TB, target probe.Target, issued certificates.Certificate) probe.Target {
	t.Helper()
	target.Client = must.Get(tlscert.ParseClientCertificate(issued.Certificate, issued.Key, time.Now())).Or(t)
	return target
}

func TestRedis_ClientCertificate(t *testing.T) {
	t.Parallel()
	ca, otherCA := certificates.New(t), certificates.New(t)
	server := brokers.RunRedisTLS(t, must.Get(ca.Issue("127.0.0.1")).Or(t), "--tls-auth-clients", "yes")
	seedOrders(t, server.Client())
	redisDoAt(t, server, "ACL SETUSER prober on >hunter2prober ~* +xinfo|groups +xlen +xpending +xrange +zcount +zrevrange")
	redisDoAt(t, server, "CONFIG SET requirepass hunter2default")
	target := withCA(newTarget(t, redelivery.Redis, "rediss://prober:hunter2prober@"+server.Address()+"/orders/workers",
		probe.Place{}), ca.PEM)
	mustObserve(t, mustProbe(t, withClientCert(t, target, must.Get(ca.IssueClient("prober")).Or(t))), seededObservation(1))
	mustFail(t, target, probe.ReasonTLSFailed, server.Address(), "requires a client certificate",
		"observe.clientCertificateSecretRef")
	mustFail(t, withClientCert(t, target, must.Get(otherCA.IssueClient("prober")).Or(t)), probe.ReasonTLSFailed,
		server.Address(), "refuses the client certificate")
}
