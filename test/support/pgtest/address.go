package pgtest

import (
	"net"
	"net/url"
	"slices"
	"strconv"

	"github.com/messaginginbox/operator/test/support/certificates"
)

// Superuser is the name of the bootstrap superuser.
const Superuser = "postgres"

// Host is the address to connect to.
func (s *Server) Host() string {
	switch s.options.ListenAddress {
	case "", "*", "0.0.0.0":
		return "127.0.0.1"
	default:
		return s.options.ListenAddress
	}
}

// Port is the TCP port.
func (s *Server) Port() int { return s.port }

// Password is the superuser's password.
func (s *Server) Password() string { return s.password }

// SocketDir is the directory of the server's Unix socket.
func (s *Server) SocketDir() string { return s.dir }

// CAPEM is the certificate of the authority that signed the server's; nil without TLS.
func (s *Server) CAPEM() []byte { return slices.Clone(s.ca) }

// URL is the superuser's connection URL of a database: with sslmode=verify-full when the
// server has TLS, else sslmode=disable.
func (s *Server) URL(database string) string {
	return s.URLFor(Superuser, s.password, database)
}

// URLFor is like URL, for another user.
func (s *Server) URLFor(user, password, database string) string {
	query := url.Values{"sslmode": {"disable"}}
	if s.options.TLS {
		query = url.Values{"sslmode": {"verify-full"}, "sslrootcert": {s.path(certificates.AuthorityFile)}}
	}
	u := url.URL{
		Scheme:   "postgresql",
		User:     url.UserPassword(user, password),
		Host:     net.JoinHostPort(s.Host(), strconv.Itoa(s.port)),
		Path:     "/" + database,
		RawQuery: query.Encode(),
	}
	return u.String()
}
