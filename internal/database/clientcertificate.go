package database

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"maps"
	"strings"
	"time"
)

// Limits of what is read of a client's certificate, in bytes. A Job takes each from its
// environment, where Linux allows 128 KiB for one variable.
const (
	maxClientCertificate = 32 << 10
	maxClientKey         = 16 << 10
)

// ClientCertificate is the certificate by which a server recognises a client, with its private
// key. It never shows the key.
type ClientCertificate struct {
	certificate tls.Certificate
	content     []byte // certificate and key
}

// String names what it is, without its content.
func (c ClientCertificate) String() string { return "a client certificate" }

// GoString is String, so that %#v is redacted too.
func (c ClientCertificate) GoString() string { return c.String() }

// TLS is the answer to a server that asks for a certificate. It ignores which authorities the server
// names: a server that gets a wrong certificate refuses it with a clear error.
func (c *ClientCertificate) TLS(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	return &c.certificate, nil
}

// Content is the certificate and the private key, for comparisons. It is a secret.
func (c *ClientCertificate) Content() []byte { return bytes.Clone(c.content) }

// ClientCertificateError is why a certificate cannot be used. No content is in its text.
type ClientCertificateError struct {
	// InKey says that the private key is wrong, else the certificate is.
	InKey bool
	// Reason is InvalidURL for content that is none, TLSFailed for a certificate that is not valid now.
	Reason string
	// Message says what is wrong and what to do.
	Message string
}

// Error is the message.
func (e *ClientCertificateError) Error() string { return e.Message }

// ParseClientCertificate reads a certificate, followed by its intermediate ones, and its
// private key, in PEM. It must be valid at the time. The error is a *ClientCertificateError.
func ParseClientCertificate(certificate, key []byte, now time.Time) (*ClientCertificate, error) {
	ofCertificate := func(reason, format string, arguments ...any) error {
		return &ClientCertificateError{Reason: reason, Message: fmt.Sprintf(format, arguments...)}
	}
	ofKey := func(format string, arguments ...any) error {
		return &ClientCertificateError{InKey: true, Reason: ReasonInvalidURL, Message: fmt.Sprintf(format, arguments...)}
	}
	switch {
	case len(certificate) > maxClientCertificate:
		return nil, ofCertificate(ReasonInvalidURL, "the client certificate has %d bytes, of which at most %d are read: leave only the certificate and its intermediate ones", len(certificate), maxClientCertificate)
	case len(key) > maxClientKey:
		return nil, ofKey("the private key has %d bytes, of which at most %d are read: leave only the key", len(key), maxClientKey)
	}
	if !hasBlock(certificate, "CERTIFICATE") {
		return nil, ofCertificate(ReasonInvalidURL, "the client certificate is not in PEM: it must begin with -----BEGIN CERTIFICATE-----")
	}
	if !hasBlock(key, "PRIVATE KEY") {
		return nil, ofKey("the private key is not in PEM: it must begin with -----BEGIN PRIVATE KEY-----")
	}
	if hasBlock(key, "ENCRYPTED PRIVATE KEY") || bytes.Contains(key, []byte("Proc-Type: 4,ENCRYPTED")) {
		return nil, ofKey("the private key has a passphrase, which the operator cannot enter: store the key without one")
	}
	// The library's own error can quote what it read.
	pair, err := tls.X509KeyPair(certificate, key)
	switch {
	case err != nil && strings.Contains(err.Error(), "does not match"):
		return nil, ofKey("the private key is not the one of the client certificate: store the two that belong together")
	case err != nil && !isCertificate(certificate):
		return nil, ofCertificate(ReasonInvalidURL, "the client certificate cannot be read: issue it again")
	case err != nil:
		return nil, ofKey("the private key cannot be read: it must be an unencrypted RSA, ECDSA or Ed25519 key")
	}
	if leaf := pair.Leaf; now.Before(leaf.NotBefore) || now.After(leaf.NotAfter) {
		return nil, ofCertificate(ReasonTLSFailed, "the client certificate has expired or is not valid yet (it is from %s to %s): renew it",
			leaf.NotBefore.UTC().Format(time.RFC3339), leaf.NotAfter.UTC().Format(time.RFC3339))
	}
	return &ClientCertificate{certificate: pair, content: bytes.Join([][]byte{certificate, key}, nil)}, nil
}

// hasBlock says whether the content has a PEM block whose type ends with kind.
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

// WithClientCertificate returns the same target, to which the certificate is shown. The
// connection is always encrypted then: sslmode=prefer and allow become require, and
// sslmode=disable is an error, as is sslcertmode=disable.
func (c *Config) WithClientCertificate(certificate *ClientCertificate) (*Config, error) {
	for _, option := range []string{"sslmode", "sslcertmode"} {
		if c.settings[option] == "disable" {
			return nil, invalid(option + "=disable leaves the client certificate unused: remove " + option + " from the URL, or remove the certificate")
		}
	}
	settings := maps.Clone(c.settings)
	switch settings["sslmode"] {
	case "", "prefer", "allow":
		settings["sslmode"] = "require"
	}
	shown, err := newConfig(settings)
	if err != nil {
		return nil, err
	}
	shown.ca, shown.client = c.ca, certificate
	shown.secure()
	return shown, nil
}

// certificateAlerts are what TLS says of a client's certificate (RFC 8446, section 6.2), in
// crypto/tls's words.
var certificateAlerts = []string{
	"certificate required", "unknown certificate authority", "expired certificate", "revoked certificate",
	"unsupported certificate", "unknown certificate", "bad certificate",
	"error decrypting message", // of an authority with the right name and another key
}

// DescribeRefusedCertificate says that a server refused the client's certificate, or asks for one;
// false when the error is about something else. The field is where the certificate is declared.
func DescribeRefusedCertificate(err error, field string) (message string, found bool) {
	_, alert, remote := strings.Cut(err.Error(), "remote error: tls: ")
	if !remote {
		return "", false
	}
	for _, known := range certificateAlerts {
		switch {
		case !strings.HasPrefix(alert, known):
		case known == "certificate required":
			return "the server asks for a certificate of its clients: give it in a Secret of the type kubernetes.io/tls, by " + field, true
		default:
			return "the server refuses the client certificate (" + known + "): have it issued, for client authentication, by an authority that the server trusts, and store it in the Secret of " + field, true
		}
	}
	return "", false
}
