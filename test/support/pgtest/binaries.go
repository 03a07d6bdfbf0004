package pgtest

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// binariesVariable names the environment variable that selects another PostgreSQL installation.
const binariesVariable = "POSTGRES_BIN"

// Binary returns the path of a program of the server's version, such as pg_dump.
func (s *Server) Binary(name string) string { return filepath.Join(s.bin, name) }

// findBinaries returns POSTGRES_BIN if set, or else the binary directory of the newest installed version.
func findBinaries() (string, error) {
	if directory := os.Getenv(binariesVariable); directory != "" {
		return directory, nil
	}
	candidates, err := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	if err != nil {
		return "", err
	}
	newest, directory := 0.0, ""
	for _, candidate := range candidates {
		bin := filepath.Dir(candidate)
		version, parseErr := strconv.ParseFloat(filepath.Base(filepath.Dir(bin)), 64)
		if parseErr == nil && version > newest {
			newest, directory = version, bin
		}
	}
	if directory != "" {
		return directory, nil
	}
	initdb, err := exec.LookPath("initdb")
	if err != nil {
		return "", errors.New("no PostgreSQL server found: install the package postgresql, or put its initdb on PATH")
	}
	// The initdb on PATH is often a symlink into the directory that has the other binaries.
	resolved, err := filepath.EvalSymlinks(initdb)
	return strings.TrimSuffix(resolved, "/initdb"), err
}
