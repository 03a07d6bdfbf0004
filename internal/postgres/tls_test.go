package postgres

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/tlscert"
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestParseClientCertificate_RejectsInvalidInput(t *testing.T) {
	ca := certificates.New(t)
	own, other := must.Get(ca.IssueClient("app")).Or(t), must.Get(ca.IssueClient("other")).Or(t)
	garbage := []byte("-----BEGIN hunter2-----\naHVudGVyMg==\n-----END hunter2-----\n")
	for name, pair := range map[string][2][]byte{
		"invalid certificate": {garbage, own.Key},
		"invalid key":         {own.Certificate, garbage},
		"mismatched key":      {own.Certificate, other.Key},
		"missing key":         {own.Certificate, nil},
		"swapped":             {own.Key, own.Certificate},
	} {
		_, err := tlscert.ParseClientCertificate(pair[0], pair[1], time.Now())
		must.Fail(t, err, "cannot be loaded")
		must.Equal(t, strings.Contains(err.Error(), "hunter2"), false, name, "quotes its input")
	}
	must.Get(tlscert.ParseClientCertificate(own.Certificate, own.Key, time.Now().AddDate(20, 0, 0))).Fails(t, "has expired")
}

func TestNewConfig_CertificatesRequireTLS(t *testing.T) {
	issued := must.Get(certificates.New(t).IssueClient("app")).Or(t)
	client := must.Get(tlscert.ParseClientCertificate(issued.Certificate, issued.Key, time.Now())).Or(t)
	must.Equal(t, fmt.Sprintf("%+v", client), "a client certificate")
	for _, options := range []Options{{Client: client}, {CA: tlscert.ParseCABundle(issued.CA)}} {
		for _, mode := range []string{"", "allow", "prefer", "require", "verify-full"} {
			settings := must.Get(ParseURL("postgresql://app@db/shop?sslmode=" + mode)).Or(t)
			config := must.Get(NewConfig(settings, options)).Or(t)
			if config.pgx.TLSConfig == nil || len(config.pgx.Fallbacks) > 0 {
				t.Errorf("with %q a connection can be unencrypted", mode)
			}
			if config.Fingerprint() == must.Get(NewConfig(settings, Options{})).Or(t).Fingerprint() {
				t.Errorf("with %q the certificate does not change the fingerprint", mode)
			}
			settings["sslmode"] = "disable"
			must.Get(NewConfig(settings, options)).Fails(t, "sslmode=disable")
		}
	}
}

func TestSettings_VerifiesServer(t *testing.T) {
	for query, want := range map[string]bool{
		"":                                     false,
		"sslmode=require":                      false,
		"sslmode=verify-ca":                    false,
		"sslrootcert=ca.crt":                   false,
		"sslmode=require&sslrootcert=ca.crt":   true,
		"sslmode=verify-ca&sslrootcert=ca.crt": true,
		"sslmode=verify-full":                  true,
		"sslrootcert=system":                   true,
	} {
		must.Equal(t, must.Get(ParseURL("postgresql://app@db/shop?"+query)).Or(t).VerifiesServer(), want, query)
	}
}
