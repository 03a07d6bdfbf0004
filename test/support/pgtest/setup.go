package pgtest

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/process"
)

// prepare finds the binaries and creates the directories for a new server.
func prepare(o Options) (*Server, error) {
	bin, err := findBinaries()
	if err != nil {
		return nil, err
	}
	account, err := process.Unprivileged("postgres", "nobody")
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "postgres-")
	if err != nil {
		return nil, err
	}
	s := &Server{options: o, bin: bin, account: account, dir: dir}
	s.data = s.path("data")
	if err := os.MkdirAll(s.data, 0o700); err != nil {
		return nil, errors.Join(err, s.removeFiles())
	}
	for _, path := range []string{s.dir, s.data} {
		if err := account.Own(path); err != nil {
			return nil, errors.Join(err, s.removeFiles())
		}
	}
	return s, nil
}

// initDB creates the database cluster.
func (s *Server) initDB(ctx context.Context) error {
	random := make([]byte, 16)
	if _, err := rand.Read(random); err != nil {
		return err
	}
	s.password = hex.EncodeToString(random)
	if err := s.writeFile(s.path("password"), []byte(s.password)); err != nil {
		return err
	}
	return run(s.command(ctx, "initdb", "--pgdata", s.data, "--username", Superuser, "--pwfile", s.path("password"),
		"--auth=scram-sha-256", "--encoding=UTF8", "--locale=C", "--no-sync"))
}

// settings writes the server's configuration files and returns its command-line parameters.
func (s *Server) settings() (map[string]string, error) {
	settings := map[string]string{
		"listen_addresses":        s.options.ListenAddress,
		"unix_socket_directories": s.dir,
		"hba_file":                s.path("pg_hba.conf"),
		"logging_collector":       "off",
		"fsync":                   "off",
		"full_page_writes":        "off",
		// -parallel does not bound connections: a test keeps its own while its subtests wait for a turn.
		"max_connections": "500",
	}
	if s.options.ListenAddress == "" {
		settings["listen_addresses"] = "127.0.0.1"
	}
	rules := append(slices.Clone(s.options.HBA),
		"local all         all     scram-sha-256",
		"host  all         all all scram-sha-256",
		"host  replication all all scram-sha-256", "")
	if err := s.writeFile(s.path("pg_hba.conf"), []byte(strings.Join(rules, "\n"))); err != nil {
		return nil, err
	}
	if s.options.TLS {
		if err := s.writeCertificates(); err != nil {
			return nil, err
		}
		settings["ssl"] = "on"
		settings["ssl_cert_file"] = s.path(certificates.CertificateFile)
		settings["ssl_key_file"] = s.path(certificates.KeyFile)
		if ca := s.options.ClientCA; ca != nil {
			settings["ssl_ca_file"] = s.path("clients.pem")
			if err := s.writeFile(s.path("clients.pem"), ca); err != nil {
				return nil, err
			}
		}
	}
	maps.Copy(settings, s.options.Settings)
	return settings, nil
}

func (s *Server) path(name string) string { return filepath.Join(s.dir, name) }

// writeFile writes a file that only the server's account can read.
func (s *Server) writeFile(path string, content []byte) error {
	if err := os.WriteFile(path, content, 0o600); err != nil {
		return err
	}
	return s.account.Own(path)
}

func (s *Server) removeFiles() error { return os.RemoveAll(s.dir) }

func (s *Server) command(ctx context.Context, name string, arguments ...string) *exec.Cmd {
	command := exec.CommandContext(ctx, filepath.Join(s.bin, name), arguments...) // #nosec G204 -- a test tool
	command.Dir = s.dir
	command.Env = []string{"PATH=" + s.bin + ":/usr/bin:/bin", "LC_ALL=C", "HOME=" + s.dir}
	// When the parent exits, SIGQUIT triggers an immediate shutdown, which also terminates the backends.
	command.SysProcAttr = s.account.Attributes(syscall.SIGQUIT)
	return command
}

func run(command *exec.Cmd) error {
	output, err := command.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w\n%s", filepath.Base(command.Path), err, output)
	}
	return nil
}
