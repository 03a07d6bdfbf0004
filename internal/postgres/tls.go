package postgres

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"strings"
	"sync"
	"time"
	"weak"
)

// CABundle is a set of trusted CA certificates. A nil *CABundle stands for the system's CAs.
type CABundle struct {
	pool   *x509.CertPool
	digest string
}

var bundleCache sync.Map // digest -> weak.Pointer[CABundle]

// ParseCABundle parses PEM data, and returns nil if it contains no certificate. Equal bundles share
// one value, because hundreds of connections may use the same large bundle.
func ParseCABundle(encoded []byte) *CABundle {
	sum := sha256.Sum256(encoded)
	digest := hex.EncodeToString(sum[:])
	if known, found := bundleCache.Load(digest); found {
		pointer, _ := known.(weak.Pointer[CABundle])
		if bundle := pointer.Value(); bundle != nil {
			return bundle
		}
	}
	bundle := &CABundle{pool: x509.NewCertPool(), digest: digest}
	if !bundle.pool.AppendCertsFromPEM(encoded) {
		return nil
	}
	pointer := weak.Make(bundle)
	bundleCache.Store(digest, pointer)
	runtime.AddCleanup(bundle, func(digest string) { bundleCache.CompareAndDelete(digest, pointer) }, digest)
	return bundle
}

// Pool returns the value for tls.Config.RootCAs.
func (b *CABundle) Pool() *x509.CertPool {
	if b == nil {
		return nil
	}
	return b.pool
}

// Digest returns a hash of the bundle, or "" for a nil bundle.
func (b *CABundle) Digest() string {
	if b == nil {
		return ""
	}
	return b.digest
}

// DescribeCertificate describes an error in a server's certificate, if err is one. The message is
// stable across attempts. It ends with caAdvice for an untrusted CA, and with hostAdvice for a host
// name mismatch.
func DescribeCertificate(err error, caAdvice, hostAdvice string) (message string, found bool) {
	var (
		authority x509.UnknownAuthorityError
		host      x509.HostnameError
		invalid   x509.CertificateInvalidError
	)
	switch {
	case errors.As(err, &authority):
		return "the server's certificate is signed by an authority that is not trusted: " + caAdvice, true
	case errors.As(err, &host):
		// The names in the certificate are not shown, because the server chose them.
		return "the server's certificate is for another host name: " + hostAdvice, true
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired && invalid.Cert != nil:
		// The x509 error text contains the current time.
		return fmt.Sprintf("the server's certificate has expired or is not valid yet (valid from %s to %s): renew it",
			invalid.Cert.NotBefore.UTC().Format(time.RFC3339), invalid.Cert.NotAfter.UTC().Format(time.RFC3339)), true
	case errors.As(err, &invalid):
		return fmt.Sprintf("the server's certificate is not valid (reason %d of crypto/x509): renew it", invalid.Reason), true
	}
	return "", false
}

// Size limits in bytes. Jobs receive both values as environment variables, which Linux limits to 128
// KiB each.
const (
	maxClientCertificate = 32 << 10
	maxClientKey         = 16 << 10
)

// ClientCertificate is a TLS client certificate with its private key. Printing it reveals neither.
type ClientCertificate struct {
	certificate tls.Certificate
	content     []byte // certificate and key
}

// String returns a placeholder.
func (c ClientCertificate) String() string { return "a client certificate" }

// GoString is String, so that %#v is redacted too.
func (c ClientCertificate) GoString() string { return c.String() }

// TLS implements tls.Config.GetClientCertificate. It ignores the server's list of acceptable CAs,
// because sending a wrong certificate yields a clearer error than sending none.
func (c *ClientCertificate) TLS(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	return &c.certificate, nil
}

// Content returns the certificate and the private key, for comparisons. Never log it.
func (c *ClientCertificate) Content() []byte { return bytes.Clone(c.content) }

// ClientCertificateError describes an unusable certificate or key without quoting either.
type ClientCertificateError struct {
	// InKey is true if the problem is in the private key, and false if it is in the certificate.
	InKey bool
	// Reason is ReasonInvalidURL for malformed data, and ReasonTLSFailed outside the validity
	// period.
	Reason string
	// Message says what is wrong and what to do.
	Message string
}

func (e *ClientCertificateError) Error() string { return e.Message }

// ParseClientCertificate parses a PEM certificate chain and its private key, and checks that the
// certificate is valid at now. The error is a *ClientCertificateError.
func ParseClientCertificate(certificate, key []byte, now time.Time) (*ClientCertificate, error) {
	certError := func(reason, format string, arguments ...any) error {
		return &ClientCertificateError{Reason: reason, Message: fmt.Sprintf(format, arguments...)}
	}
	keyError := func(format string, arguments ...any) error {
		return &ClientCertificateError{InKey: true, Reason: ReasonInvalidURL, Message: fmt.Sprintf(format, arguments...)}
	}
	switch {
	case len(certificate) > maxClientCertificate:
		return nil, certError(ReasonInvalidURL,
			"the client certificate has %d bytes, but the limit is %d: "+
				"keep only the certificate and its intermediates", len(certificate), maxClientCertificate)
	case len(key) > maxClientKey:
		return nil, keyError("the private key has %d bytes, but the limit is %d: keep only the key", len(key), maxClientKey)
	}
	if !hasBlock(certificate, "CERTIFICATE") {
		return nil, certError(ReasonInvalidURL,
			"the client certificate is not in PEM: it must begin with -----BEGIN CERTIFICATE-----")
	}
	if !hasBlock(key, "PRIVATE KEY") {
		return nil, keyError("the private key is not in PEM: it must begin with -----BEGIN PRIVATE KEY-----")
	}
	if hasBlock(key, "ENCRYPTED PRIVATE KEY") || bytes.Contains(key, []byte("Proc-Type: 4,ENCRYPTED")) {
		return nil, keyError("the private key has a passphrase: store the key unencrypted")
	}
	// Do not return the crypto/tls error: it can quote its input.
	pair, err := tls.X509KeyPair(certificate, key)
	switch {
	case err != nil && strings.Contains(err.Error(), "does not match"):
		return nil, keyError("the private key does not match the client certificate: " +
			"store a key and certificate that belong together")
	case err != nil && !isCertificate(certificate):
		return nil, certError(ReasonInvalidURL, "the client certificate cannot be read: issue it again")
	case err != nil:
		return nil, keyError("the private key cannot be read: it must be an unencrypted RSA, ECDSA or Ed25519 key")
	}
	if leaf := pair.Leaf; now.Before(leaf.NotBefore) || now.After(leaf.NotAfter) {
		return nil, certError(ReasonTLSFailed,
			"the client certificate has expired or is not valid yet (valid from %s to %s): renew it",
			leaf.NotBefore.UTC().Format(time.RFC3339), leaf.NotAfter.UTC().Format(time.RFC3339))
	}
	return &ClientCertificate{certificate: pair, content: bytes.Join([][]byte{certificate, key}, nil)}, nil
}

// hasBlock reports whether the content has a PEM block whose type ends with kind.
func hasBlock(content []byte, kind string) bool {
	for block, rest := pem.Decode(content); block != nil; block, rest = pem.Decode(rest) {
		if strings.HasSuffix(block.Type, kind) {
			return true
		}
	}
	return false
}

func isCertificate(content []byte) bool {
	for block, rest := pem.Decode(content); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		if _, err := x509.ParseCertificate(block.Bytes); err != nil {
			return false
		}
	}
	return true
}

// WithClientCertificate returns a copy of c that presents the certificate. The copy always uses TLS:
// sslmode=prefer and allow become require. Disabling sslmode or sslcertmode is an error.
func (c *Config) WithClientCertificate(certificate *ClientCertificate) (*Config, error) {
	for _, option := range []string{"sslmode", "sslcertmode"} {
		if c.settings[option] == "disable" {
			return nil, invalid(option + "=disable leaves the client certificate unused: remove " + option +
				" from the URL, or remove the certificate")
		}
	}
	settings := maps.Clone(c.settings)
	switch settings["sslmode"] {
	case "", "prefer", "allow":
		settings["sslmode"] = "require"
	}
	withCert, err := newConfig(settings)
	if err != nil {
		return nil, err
	}
	withCert.ca, withCert.client = c.ca, certificate
	withCert.applyTLS()
	return withCert, nil
}

// certificateAlerts are the crypto/tls texts of the alerts about client certificates (RFC 8446,
// section 6.2).
var certificateAlerts = []string{
	"certificate required", "unknown certificate authority", "expired certificate", "revoked certificate",
	"unsupported certificate", "unknown certificate", "bad certificate",
	"error decrypting message", // issued by a CA with the right name but a different key
}

// DescribeRefusedCertificate describes a missing or rejected client certificate, if err reports one.
// field is the spec field that references the certificate.
func DescribeRefusedCertificate(err error, field string) (message string, found bool) {
	_, alert, remote := strings.Cut(err.Error(), "remote error: tls: ")
	if !remote {
		return "", false
	}
	for _, known := range certificateAlerts {
		switch {
		case !strings.HasPrefix(alert, known):
		case known == "certificate required":
			return "the server asks for a certificate of its clients: reference a kubernetes.io/tls Secret in " + field, true
		default:
			return "the server refuses the client certificate (" + known +
				"): reference a client certificate from a CA that the server trusts in " + field, true
		}
	}
	return "", false
}
