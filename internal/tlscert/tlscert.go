// Package tlscert parses the CA bundles and client certificates of database and broker connections,
// and explains their errors.
package tlscert

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"runtime"
	"sync"
	"time"
	"weak"

	"github.com/messaginginbox/operator/internal/errclass"
)

// CABundle is a set of trusted CA certificates. A nil *CABundle stands for the system's CAs.
type CABundle struct {
	pool   *x509.CertPool
	digest string
}

var bundleCache sync.Map // digest -> weak.Pointer[CABundle]

// ParseCABundle parses PEM data, and returns nil if it contains no certificate. Equal bundles share
// one value, because a run holds the connection settings of all its queues, which may be hundreds.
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

// ClientCertificate is a TLS client certificate with its private key. Printing it reveals neither.
type ClientCertificate struct{ pair *tls.Certificate }

func (ClientCertificate) String() string { return "a client certificate" }

// ParseClientCertificate parses a PEM certificate chain and its private key, and checks that the
// certificate is valid at now. The error is a *Failure.
func ParseClientCertificate(certificate, key []byte, now time.Time) (*ClientCertificate, error) {
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil { // not returned, because it can quote its input
		return nil, unusable(
			"the client certificate cannot be loaded: store a PEM certificate and its unencrypted PEM private key")
	}
	if now.Before(pair.Leaf.NotBefore) || now.After(pair.Leaf.NotAfter) {
		return nil, unusable("the client certificate " + describeExpiry(pair.Leaf))
	}
	return &ClientCertificate{&pair}, nil
}

// TLS implements tls.Config.GetClientCertificate. It ignores the server's list of acceptable CAs,
// because sending a wrong certificate yields a clearer error than sending none.
func (c *ClientCertificate) TLS(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	if c == nil {
		return &tls.Certificate{}, nil
	}
	return c.pair, nil
}

// Digest returns a hash of the certificate chain, or "" for a nil certificate.
func (c *ClientCertificate) Digest() string {
	if c == nil {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256(bytes.Join(c.pair.Certificate, nil)))
}

func describeExpiry(certificate *x509.Certificate) string {
	return fmt.Sprintf("has expired or is not valid yet (valid from %s to %s): renew it",
		certificate.NotBefore.UTC().Format(time.RFC3339), certificate.NotAfter.UTC().Format(time.RFC3339))
}

// certificateAlert matches the TLS alerts about client certificates. A decryption error means a CA
// with the right name but a different key.
var certificateAlert = regexp.MustCompile(`remote error: tls: ([a-z ]*certificate[a-z ]*|error decrypting message)`)

// Names says where the user sets the CA bundle and the client certificate of a connection: in fields of
// the spec, or in environment variables. The zero value stands for the fields of spec.database.
type Names struct{ CA, Client string }

// QueueFields are the Names of a queue that has its own connection in the spec.
var QueueFields = Names{CA: "queue.caSecretRef", Client: "queue.clientCertificateSecretRef"}

// DescribeError describes an error about the server's or the client's certificate, if err is one. Unlike
// the errors of crypto/x509, the message contains neither the current time nor text that the server chose.
func DescribeError(err error, names Names) (message string, found bool) {
	var rejected x509.CertificateInvalidError
	ca := cmp.Or(names.CA, "caSecretRef")
	client := cmp.Or(names.Client, "clientCertificateSecretRef")
	switch alert := certificateAlert.FindStringSubmatch(err.Error()); {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		message = "the server's certificate is signed by an untrusted CA: " +
			"reference its CA in " + ca
	case errors.As(err, new(x509.HostnameError)):
		message = "the server's certificate is for another host name: connect by a name in the certificate"
	case errors.As(err, &rejected) && rejected.Reason == x509.Expired && rejected.Cert != nil:
		message = "the server's certificate " + describeExpiry(rejected.Cert)
	case errors.As(err, &rejected):
		message = fmt.Sprintf("the server's certificate is not valid (x509 reason %d): renew it", rejected.Reason)
	case alert == nil:
		return "", false
	case alert[1] == "certificate required":
		message = "the server requires a client certificate: set " + client
	default:
		message = "the server refuses the client certificate (" + alert[1] + "): " +
			"reference one that it trusts in " + client
	}
	return message, true
}

func unusable(message string) error {
	return &errclass.Failure{Class: errclass.WaitingOnUser, Reason: errclass.ReasonTLSFailed, Message: message}
}
