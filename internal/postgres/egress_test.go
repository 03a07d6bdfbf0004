package postgres

import (
	"errors"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestConnect_RefusesCloudMetadata(t *testing.T) {
	for _, host := range []string{"169.254.169.254", "[::ffff:169.254.169.254]", "[fd00:ec2::254]",
		"169.254.169.254,169.254.170.2"} {
		c := must.Get(Parse("postgresql://inbox:Xk29-fqLm-77@" + host + "/shop?sslmode=disable")).Or(t)
		_, err := c.Connect(t.Context(), Limits{})
		f := Classify(err)
		if f.Reason != errclass.ReasonAddressNotAllowed || f.Class != errclass.WaitingOnUser ||
			!strings.Contains(f.Message, "--allow-link-local") || !strings.HasPrefix(f.Message, c.String()+": ") {
			t.Errorf("%s: %s, %s", host, f.Reason, f.Message)
		}
	}
}

func TestParse_RejectsLocalFiles(t *testing.T) {
	for rawURL, wantText := range map[string]string{
		"postgresql://u:p@h/d?sslrootcert=/var/run/ca.crt":             "caSecretRef",
		"postgresql://u:p@h/d?sslcert=/a&sslkey=/b":                    "clientCertificateSecretRef",
		"postgresql://u:p@h/d?sslkey=/var/run/secrets/key":             "clientCertificateSecretRef",
		"postgresql://u:p@%2Fvar%2Frun%2Fpostgresql/d":                 "is a socket",
		"postgresql://u@/d?host=/var/run/postgresql":                   "is a socket",
		"postgresql://u@/d?host=db,/var/run/postgresql":                "is a socket",
		"postgresql://u@/d?host=@abstract":                             "is a socket",
		"postgresql://u:p@h/d?passfile=/etc/passwd":                    "passfile is not supported",
		"postgresql://u:p@h/d?service=x&servicefile=/etc/pg_service":   "is not supported",
		"postgresql://u:p@/d?host=/var/run/postgresql&sslmode=disable": "is a socket",
	} {
		_, err := ParseWith(rawURL, &egress.Policy{})
		var refused *errclass.Failure
		if !errors.As(err, &refused) || !strings.Contains(err.Error(), wantText) {
			t.Errorf("%s: %v", rawURL, err)
		}
	}
	if _, err := ParseWith("postgresql://u:p@h/d?sslrootcert=system&sslmode=verify-full", &egress.Policy{}); err != nil {
		t.Error("sslrootcert=system was rejected:", err)
	}
	if _, err := ParseWith("postgresql://u@/d?host=/var/run/postgresql", &egress.Policy{LocalFiles: true}); err != nil {
		t.Error("LocalFiles should allow sockets:", err)
	}
}
