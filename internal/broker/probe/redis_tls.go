package probe

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"slices"

	"github.com/messaginginbox/operator/internal/broker/dsn"
	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/postgres"
)

// tlsOptions holds the TLS settings of a Redis DSN, which follow PHP's SSL context options.
type tlsOptions struct {
	caBundle   *x509.CertPool // nil for the system CAs
	name       string         // expected certificate name; defaults to the host
	skipCA     bool
	skipName   bool
	selfSigned bool                        // also accept self-signed certificates
	client     *postgres.ClientCertificate // optional
}

// tlsOptions returns nil if the DSN does not use TLS. As in Symfony, the scheme or any ssl[...]
// option enables it. Options that name files are ignored, because the files belong to the
// application. A CA bundle overrides verify_peer and allow_self_signed.
func (t Target) tlsOptions() *tlsOptions {
	options := t.subOptions("ssl")
	secure := []string{"rediss", "valkeys"}
	if !slices.Contains(secure, t.dsn.Scheme) && !dsn.IsTrue(t.dsn.Option("tls")) && len(options) == 0 {
		return nil
	}
	isOff := func(name string) bool {
		value, found := options[name]
		return found && !dsn.IsTrue(value)
	}
	noBundle := t.caBundle == nil
	return &tlsOptions{
		caBundle:   t.caBundle.Pool(),
		client:     t.client,
		name:       options["peer_name"],
		skipCA:     noBundle && isOff("verify_peer"),
		skipName:   isOff("verify_peer_name"),
		selfSigned: noBundle && dsn.IsTrue(options["allow_self_signed"]),
	}
}

// dial opens a TLS connection.
func (o *tlsOptions) dial(ctx context.Context, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	config, asked := o.config(host), false
	config.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		asked = true
		if o.client != nil {
			return o.client.TLS(request)
		}
		return &tls.Certificate{}, nil // send no certificate
	}
	connection, err := dialTLS(ctx, address, config)
	switch {
	case !asked:
		return connection, err
	case err != nil && !timedOut(err):
		return nil, o.refused() // the server's certificate was already verified at this point
	case err != nil:
		return nil, err
	}
	return &clientAuthConn{Conn: connection, refused: o.refused()}, nil
}

func (o *tlsOptions) refused() error {
	if o.client != nil {
		return errCertificateRefused
	}
	return errClientCertificate
}

func dialTLS(ctx context.Context, address string, config *tls.Config) (net.Conn, error) {
	plain, err := egress.Current().Dial(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	encrypted := tls.Client(plain, config)
	if err := encrypted.HandshakeContext(ctx); err != nil {
		_ = plain.Close()
		return nil, err
	}
	return encrypted, nil
}

// Errors for a server that closes the connection after requesting a client certificate.
var (
	errClientCertificate  = errors.New("no certificate of the client")
	errCertificateRefused = errors.New("the certificate of the client is refused")
)

// clientAuthConn is a connection whose server requested a client certificate. In TLS 1.3 a rejection
// arrives after the handshake, and a concurrent write can turn the alert into a connection reset. A
// connection lost before the first reply therefore counts as a rejection.
type clientAuthConn struct {
	net.Conn
	refused  error // returned if the connection is lost before the first reply
	answered bool
}

// Read implements net.Conn.
func (c *clientAuthConn) Read(p []byte) (int, error) {
	read, err := c.Conn.Read(p)
	c.answered = c.answered || read > 0
	return read, c.explain(err)
}

// Write implements net.Conn.
func (c *clientAuthConn) Write(p []byte) (int, error) {
	written, err := c.Conn.Write(p)
	return written, c.explain(err)
}

func (c *clientAuthConn) explain(err error) error {
	if err == nil || c.answered || timedOut(err) {
		return err
	}
	return c.refused
}

// config returns the TLS configuration for host.
func (o *tlsOptions) config(host string) *tls.Config {
	name := cmp.Or(o.name, host)
	config := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: o.caBundle, ServerName: name}
	if o.skipCA || o.skipName || o.selfSigned {
		config.InsecureSkipVerify = true // VerifyConnection runs the checks that remain enabled
		config.VerifyConnection = func(state tls.ConnectionState) error { return o.verify(name, state.PeerCertificates) }
	}
	return config
}

// verify checks the server's certificate chain, which starts with the leaf.
func (o *tlsOptions) verify(name string, chain []*x509.Certificate) error {
	leaf := chain[0]
	if o.skipCA {
		if o.skipName {
			return nil
		}
		return leaf.VerifyHostname(name)
	}
	options := x509.VerifyOptions{Roots: o.caBundle, Intermediates: x509.NewCertPool()}
	if !o.skipName {
		options.DNSName = name
	}
	for _, intermediate := range chain[1:] {
		options.Intermediates.AddCert(intermediate)
	}
	_, err := leaf.Verify(options)
	var unknown x509.UnknownAuthorityError
	if errors.As(err, &unknown) && o.selfSigned && isSelfSigned(leaf) {
		options.Roots = x509.NewCertPool()
		options.Roots.AddCert(leaf)
		_, err = leaf.Verify(options)
	}
	return err
}

func isSelfSigned(certificate *x509.Certificate) bool {
	return bytes.Equal(certificate.RawIssuer, certificate.RawSubject) &&
		certificate.CheckSignature(certificate.SignatureAlgorithm, certificate.RawTBSCertificate,
			certificate.Signature) == nil
}
