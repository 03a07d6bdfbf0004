package pgtest

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// binariesVariable names the directory of the server binaries to use, for tests against another version.
const binariesVariable = "POSTGRES_BIN"

// findBinaries returns the directory of the server binaries: the one that POSTGRES_BIN names, else the newest.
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
		version, notANumber := strconv.ParseFloat(filepath.Base(filepath.Dir(bin)), 64)
		if notANumber == nil && version > newest {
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
	// On PATH it is often a link into the directory of the other binaries.
	resolved, err := filepath.EvalSymlinks(initdb)
	return strings.TrimSuffix(resolved, "/initdb"), err
}
