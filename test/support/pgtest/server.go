// Package pgtest runs private PostgreSQL servers for tests and the demo. Each server has its own
// data directory and port, and exits with the process that started it.
package pgtest

import (
	"context"
	"errors"
	"syscall"

	"github.com/messaginginbox/operator/test/support/process"
)

// Options configures a Server. The zero value suits most tests.
type Options struct {
	// ListenAddress defaults to 127.0.0.1.
	ListenAddress string
	// Settings overrides configuration parameters. The defaults include fsync=off, so data survives
	// a server crash but not a machine crash.
	Settings map[string]string
	// HBA holds pg_hba.conf lines that precede the default rules, which require a password.
	HBA []string
	// TLS enables TLS with a certificate from a private CA.
	TLS bool
	// Names lists additional host names for the server's certificate.
	Names []string
	// ClientCA is the PEM-encoded CA for client certificates, and requires TLS. If nil, the server
	// does not request client certificates.
	ClientCA []byte
}

// Server is a running PostgreSQL server.
type Server struct {
	options  Options
	bin      string
	account  process.Account
	dir      string
	data     string
	port     int
	version  int // the major version, such as 15
	password string
	ca       []byte
	process  *process.Process
}

// Start creates a database cluster and waits until it accepts connections. ctx bounds only the startup.
func Start(ctx context.Context, o Options) (*Server, error) {
	s, err := prepare(o)
	if err != nil {
		return nil, err
	}
	if err := s.initDB(ctx); err != nil {
		return nil, errors.Join(err, s.removeFiles())
	}
	if err := s.launch(ctx); err != nil {
		return nil, errors.Join(err, s.removeFiles())
	}
	// Make older versions match the default of PostgreSQL 15.
	if err := s.Exec(ctx, "template1", "REVOKE CREATE ON SCHEMA public FROM PUBLIC"); err != nil {
		return nil, errors.Join(err, s.Stop())
	}
	return s, nil
}

// Stop shuts the server down, terminating its sessions, and removes its temporary files.
func (s *Server) Stop() error {
	return errors.Join(s.Resume(), s.ShutDown(), s.removeFiles())
}

// Restart shuts the server down, terminating its sessions, and starts it again on the same port.
func (s *Server) Restart(ctx context.Context) error {
	if err := s.ShutDown(); err != nil {
		return err
	}
	return s.StartAgain(ctx)
}

// StartAgain starts the server on the same port after ShutDown.
func (s *Server) StartAgain(ctx context.Context) error { return s.launch(ctx) }

// Crash performs an immediate shutdown and restarts the server on the same port. Asynchronous
// commits may be lost.
func (s *Server) Crash(ctx context.Context) error {
	if err := s.process.Stop(syscall.SIGQUIT); err != nil {
		return err
	}
	return s.launch(ctx)
}
