package brokers

import (
	"context"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/messaginginbox/operator/test/support/process"
)

// emulator is the package of the SQS emulator, with its dependencies pinned.
//
//go:embed fauxqs/package.json fauxqs/package-lock.json
var emulator embed.FS

// SQS is a running emulator of Amazon SQS, over plain HTTP.
type SQS struct{ single }

// StartSQS returns once the emulator takes connections. It is installed in the user's cache
// directory at the first use. The context bounds installation and start only.
func StartSQS(ctx context.Context) (*SQS, error) {
	node, err := process.Find("node", "nodejs")
	if err != nil {
		return nil, err
	}
	program, err := installEmulator(ctx)
	if err != nil {
		return nil, err
	}
	s := &SQS{}
	err = s.start(ctx, "sqs", func(port string) *exec.Cmd {
		command := exec.Command(node, program) // #nosec G204 -- a test tool
		command.Env = append(os.Environ(), "FAUXQS_PORT="+port, "FAUXQS_HOST="+host)
		return command
	})
	return s, err
}

// installEmulator returns the emulator's program. Two that install at once do not meet:
// each does so in a directory of its own, and the first to rename it wins.
func installEmulator(ctx context.Context) (string, error) {
	lock, err := emulator.ReadFile("fauxqs/package-lock.json")
	if err != nil {
		return "", err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	digest := sha256.Sum256(lock)
	parent := filepath.Join(cache, "messaging-inbox")
	installed := filepath.Join(parent, "fauxqs-"+hex.EncodeToString(digest[:8]))
	program := filepath.Join(installed, "node_modules", "fauxqs", "dist", "cli.js")
	if _, err = os.Stat(program); err == nil {
		return program, nil
	}
	npm, err := process.Find("npm", "npm")
	if err != nil {
		return "", err
	}
	if err = os.MkdirAll(parent, 0o700); err != nil {
		return "", err
	}
	fresh, err := os.MkdirTemp(parent, "fauxqs-new-")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(fresh) }() // it is gone after the renaming
	files, err := fs.Sub(emulator, "fauxqs")
	if err != nil {
		return "", err
	}
	if err = os.CopyFS(fresh, files); err != nil {
		return "", err
	}
	command := exec.CommandContext(ctx, npm, "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--omit=dev") // #nosec G204 -- a test tool
	command.Dir = fresh
	if output, runErr := command.CombinedOutput(); runErr != nil {
		return "", fmt.Errorf("install the SQS emulator: %w\n%s", runErr, output)
	}
	if err = os.Rename(fresh, installed); err != nil {
		if _, statErr := os.Stat(program); statErr != nil {
			return "", err
		}
	}
	return program, nil
}
