package postgres

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestParseClientCertificate_RejectsInvalidInput(t *testing.T) {
	authority := certificates.New(t)
	own, other := must.Get(authority.IssueClient("app")).Or(t), must.Get(authority.IssueClient("other")).Or(t)
	expired := must.Get(authority.IssueExpiredClient("app")).Or(t)
	megabyte := bytes.Repeat([]byte("x"), 1<<20)
	for name, tested := range map[string]struct {
		certificate, key []byte
		inKey            bool
		reason, wantText string
	}{
		"a certificate of 1 MiB":        {megabyte, own.Key, false, ReasonInvalidURL, "1048576 bytes"},
		"a key of 1 MiB":                {own.Certificate, megabyte, true, ReasonInvalidURL, "1048576 bytes"},
		"a certificate that is garbage": {[]byte("hunter2"), own.Key, false, ReasonInvalidURL, "BEGIN CERTIFICATE"},
		"a certificate of garbage in PEM": {[]byte("-----BEGIN CERTIFICATE-----\naHVudGVyMg==\n-----END " +
			"CERTIFICATE-----\n"), own.Key, false, ReasonInvalidURL, "issue it again"},
		"a key that is garbage": {own.Certificate, []byte("hunter2"), true, ReasonInvalidURL,
			"BEGIN PRIVATE KEY"},
		"a key of garbage in PEM": {own.Certificate,
			[]byte("-----BEGIN PRIVATE KEY-----\naHVudGVyMg==\n-----END PRIVATE KEY-----\n"), true, ReasonInvalidURL,
			"unencrypted RSA, ECDSA or Ed25519"},
		"a key with a passphrase": {own.Certificate,
			[]byte("-----BEGIN ENCRYPTED PRIVATE KEY-----\naHVudGVyMg==\n-----END ENCRYPTED PRIVATE KEY-----\n"),
			true, ReasonInvalidURL, "passphrase"},
		"the key of another certificate":          {own.Certificate, other.Key, true, ReasonInvalidURL, "belong together"},
		"no key":                                  {own.Certificate, nil, true, ReasonInvalidURL, "BEGIN PRIVATE KEY"},
		"certificate and key, exchanged":          {own.Key, own.Certificate, false, ReasonInvalidURL, "BEGIN CERTIFICATE"},
		"a certificate that expired a minute ago": {expired.Certificate, expired.Key, false, ReasonTLSFailed, "has expired"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := ParseClientCertificate(tested.certificate, tested.key, time.Now())
			var wrong *ClientCertificateError
			if !errors.As(err, &wrong) {
				t.Fatalf("the error is %v", err)
			}
			if wrong.InKey != tested.inKey || wrong.Reason != tested.reason ||
				!strings.Contains(wrong.Message, tested.wantText) {
				t.Errorf("of the key %t, reason %s: %s", wrong.InKey, wrong.Reason, wrong.Message)
			}
			if strings.Contains(wrong.Message, "hunter2") || strings.Contains(wrong.Message, "aHVu") {
				t.Errorf("the content is in the message: %s", wrong.Message)
			}
		})
	}
}

func TestClientCertificate_RequiresTLSAndIsRedacted(t *testing.T) {
	issued := must.Get(certificates.New(t).IssueClient("app")).Or(t)
	certificate := must.Get(ParseClientCertificate(issued.Certificate, issued.Key, time.Now())).Or(t)
	if withCert := fmt.Sprintf("%v %+v %#v", *certificate, certificate, *certificate); strings.Contains(withCert,
		"PRIVATE") || strings.Contains(withCert, "[45 45") {
		t.Errorf("printed as %s", withCert)
	}
	for _, mode := range []string{"", "?sslmode=prefer", "?sslmode=allow", "?sslmode=require", "?sslmode=verify-full"} {
		config := must.Get(Parse("postgresql://app@db.example/shop" + mode)).Or(t)
		withCert := must.Get(config.WithClientCertificate(certificate)).Or(t)
		if withCert.pgx.TLSConfig == nil || len(withCert.pgx.Fallbacks) > 0 {
			t.Errorf("with %q a connection can be unencrypted", mode)
		}
		if withCert.Fingerprint() == config.Fingerprint() {
			t.Errorf("with %q the certificate does not change the fingerprint", mode)
		}
	}
	for _, option := range []string{"sslmode", "sslcertmode"} {
		config := must.Get(Parse("postgresql://app@db.example/shop?" + option + "=disable")).Or(t)
		must.Get(config.WithClientCertificate(certificate)).Fails(t, option+"=disable")
	}
}
