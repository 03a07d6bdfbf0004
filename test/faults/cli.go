package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// inboxCLI runs the inbox binary.
type inboxCLI struct {
	dir string
}

// Exit codes of the inbox CLI.
const (
	exitDone    = 0
	exitRefused = 4 // prune
	exitUnready = 1 // check
)

// buildCLI builds cmd/inbox into a temporary directory.
func buildCLI(ctx context.Context) (*inboxCLI, error) {
	dir, err := os.MkdirTemp("", "inbox-")
	if err != nil {
		return nil, err
	}
	p := &inboxCLI{dir: dir}
	build := exec.CommandContext(ctx, "go", "build", "-o", p.binary(), "github.com/messaginginbox/operator/cmd/inbox")
	if output, err := build.CombinedOutput(); err != nil {
		return nil, errors.Join(fmt.Errorf("build inbox: %w\n%s", err, output), p.remove())
	}
	return p, nil
}

func (p *inboxCLI) binary() string { return filepath.Join(p.dir, "inbox") }

func (p *inboxCLI) remove() error { return os.RemoveAll(p.dir) }

// run returns the standard output and the exit code.
func (p *inboxCLI) run(ctx context.Context, databaseURL string, arguments ...string) (output []byte, code int, err error) {
	command := exec.CommandContext(ctx, p.binary(), arguments...) // #nosec G204 -- our own binary
	command.Env = append(os.Environ(), "INBOX_DATABASE_URL="+databaseURL)
	var stderr bytes.Buffer
	command.Stderr = &stderr
	output, err = command.Output()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		return nil, 0, err
	}
	if ctx.Err() != nil {
		return nil, 0, ctx.Err()
	}
	if len(output) == 0 {
		return nil, 0, fmt.Errorf("inbox %s printed nothing (exit code %d): %s", arguments[0], command.ProcessState.ExitCode(), &stderr)
	}
	return output, command.ProcessState.ExitCode(), nil
}

// required returns the retention that "inbox window" requires, rounded up to whole seconds.
func (p *inboxCLI) required(ctx context.Context, manifest string) (time.Duration, error) {
	output, _, err := p.run(ctx, "", "window", "-f", manifest, "-o", "json")
	if err != nil {
		return 0, err
	}
	var result struct {
		Inboxes []struct {
			RequiredSeconds *float64 `json:"requiredSeconds"`
		}
	}
	if err := json.Unmarshal(output, &result); err != nil {
		return 0, fmt.Errorf("inbox window printed %s: %w", output, err)
	}
	if len(result.Inboxes) != 1 {
		return 0, fmt.Errorf("inbox window reports %d resources, want 1: %s", len(result.Inboxes), output)
	}
	seconds := result.Inboxes[0].RequiredSeconds
	if seconds == nil {
		return 0, fmt.Errorf("inbox window reports an unbounded window: %s", output)
	}
	return time.Duration(math.Ceil(*seconds)) * time.Second, nil
}

// retentionSafe runs "inbox check" and returns RetentionSafe as "Status/Reason", and the exit code.
func (p *inboxCLI) retentionSafe(ctx context.Context, databaseURL, manifest string) (reason string, code int, err error) {
	output, code, err := p.run(ctx, databaseURL, "check", "-f", manifest, "-o", "json")
	if err != nil {
		return "", 0, err
	}
	var result struct {
		Inboxes []struct {
			Conditions []struct {
				Type, Status, Reason, Message string
			}
		}
	}
	if err := json.Unmarshal(output, &result); err != nil {
		return "", 0, fmt.Errorf("inbox check printed %s: %w", output, err)
	}
	for _, inbox := range result.Inboxes {
		for _, condition := range inbox.Conditions {
			if condition.Type == "RetentionSafe" {
				return condition.Status + "/" + condition.Reason, code, nil
			}
		}
	}
	return "", 0, fmt.Errorf("inbox check did not report RetentionSafe: %s", output)
}

// pruneReport is the output and exit code of "inbox prune".
type pruneReport struct {
	Result      string `json:"result"`
	Reason      string `json:"reason"`
	RowsDeleted int    `json:"rowsDeleted"`

	code int
}

func (p *inboxCLI) prune(ctx context.Context, databaseURL, manifest string) (pruneReport, error) {
	output, code, err := p.run(ctx, databaseURL, "prune", "-f", manifest, "-o", "json")
	if err != nil {
		return pruneReport{}, err
	}
	report := pruneReport{code: code}
	if err := json.Unmarshal(output, &report); err != nil {
		return pruneReport{}, fmt.Errorf("inbox prune printed %s: %w", output, err)
	}
	return report, nil
}
