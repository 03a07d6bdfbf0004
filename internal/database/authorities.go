package database

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"runtime"
	"sync"
	"weak"
)

// CABundle are the certificate authorities of a bundle in PEM; nil: none are declared. Those of equal
// bundles are one value while somebody keeps it, since hundreds of connections can name one bundle of
// hundreds of kilobytes.
type CABundle struct {
	pool   *x509.CertPool
	digest string
}

var parsedAuthorities sync.Map // from the digest to a weak.Pointer[CABundle]

// ParseCABundle returns nil when no certificate is in the bundle.
func ParseCABundle(pem []byte) *CABundle {
	sum := sha256.Sum256(pem)
	digest := hex.EncodeToString(sum[:])
	if known, found := parsedAuthorities.Load(digest); found {
		pointer, _ := known.(weak.Pointer[CABundle])
		if authorities := pointer.Value(); authorities != nil {
			return authorities
		}
	}
	authorities := &CABundle{pool: x509.NewCertPool(), digest: digest}
	if !authorities.pool.AppendCertsFromPEM(pem) {
		return nil
	}
	pointer := weak.Make(authorities)
	parsedAuthorities.Store(digest, pointer)
	runtime.AddCleanup(authorities, func(digest string) { parsedAuthorities.CompareAndDelete(digest, pointer) }, digest)
	return authorities
}

// Pool is what crypto/tls takes for the authorities: nil, which stands for the system's, when none are declared.
func (a *CABundle) Pool() *x509.CertPool {
	if a == nil {
		return nil
	}
	return a.pool
}

// Digest tells the authorities from others.
func (a *CABundle) Digest() string {
	if a == nil {
		return ""
	}
	return a.digest
}
