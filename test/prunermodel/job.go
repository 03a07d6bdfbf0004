package prunermodel

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync/atomic"
	"time"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/test/support/connect"
)

// applicationName identifies the pruner's sessions.
const applicationName = "pruner of an episode"

// job configures one run. It is serializable, so that a subprocess can execute it.
type job struct {
	URL              string
	Contract         dbschema.Contract
	Retention        time.Duration
	Required         time.Duration
	Transports       []string
	BatchSize        int
	MaxDuration      time.Duration
	Pause            time.Duration // after each batch
	DryRun           bool
	LockTimeout      time.Duration
	StatementTimeout time.Duration
	ConnectTimeout   time.Duration
}

func randomJob(d random, t table, s timing, c *content) job {
	j := job{
		Contract:         t.contract,
		Retention:        s.retention,
		Required:         pick(d, 0, s.retention/2, s.retention),
		Transports:       transports,
		BatchSize:        max(d.magnitude(1, 2000), len(c.ids)/150),
		MaxDuration:      time.Minute,
		Pause:            pick(d, 0, 0, 0, time.Millisecond),
		DryRun:           d.chance(15),
		LockTimeout:      pick(d, 0, 50*time.Millisecond),
		StatementTimeout: pick(d, 0, 5*time.Second),
	}
	if d.chance(60) {
		j.Transports = some(d, 50, append([]string{"never used"}, transports...))
		if len(j.Transports) == 0 {
			j.Transports = []string{"never used"}
		}
	}
	if d.chance(15) {
		j.MaxDuration = 10*time.Millisecond + d.within(150*time.Millisecond)
	}
	return j
}

func (j job) String() string {
	return fmt.Sprintf("retention %s, window %s, transports %q, batch %d, at most %s, pause %s, "+
		"dry run %v, lock timeout %s, statement timeout %s",
		j.Retention, j.Required, j.Transports, j.BatchSize, j.MaxDuration, j.Pause, j.DryRun, j.LockTimeout,
		j.StatementTimeout)
}

// run prunes in this process.
func (j job) run(ctx context.Context, progress func(pruner.Progress)) (pruner.Report, error) {
	config, err := connect.Parse(j.URL)
	if err != nil {
		return pruner.Report{}, err
	}
	conn, err := config.Connect(ctx, postgres.Limits{ApplicationName: applicationName, ConnectTimeout: j.ConnectTimeout})
	if err != nil {
		// Report the error as the CLI does.
		failure := postgres.Classify(err)
		return pruner.Report{Result: pruner.ResultFailed, Reason: failure.Reason, Message: failure.Message}, err
	}
	report, err := pruner.Prune(ctx, conn, j.options(), func(p pruner.Progress) {
		progress(p)
		time.Sleep(j.Pause)
	})
	closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_ = conn.Close(closing) // no transaction is open
	return report, err
}

func (j job) options() pruner.Options {
	return pruner.Options{
		Contract: j.Contract, Retention: j.Retention, Required: j.Required, Transports: j.Transports,
		BatchSize: j.BatchSize, MaxDuration: j.MaxDuration,
		DryRun: j.DryRun, LockTimeout: j.LockTimeout, StatementTimeout: j.StatementTimeout,
	}
}

// subprocessVariable makes the test binary execute one job from standard input.
const subprocessVariable = "PRUNER_EPISODE_PROCESS"

// result is the output of a run.
type result struct {
	// report of the run; nil when it was killed before it could write one.
	report *pruner.Report
	err    string
	// rows is the last reported number of deleted records.
	rows int64
	// encodeError says why the report could not be encoded.
	encodeError string
}

// line is written by the subprocess after each batch and at the end.
type line struct {
	Rows   int64
	Report json.RawMessage `json:",omitempty"`
	Error  string
	// EncodeError says why there is no report.
	EncodeError string
}

// runJob runs the job of standard input and returns the exit code of the process.
func runJob(ctx context.Context, input io.Reader, output io.Writer) int {
	var j job
	if err := json.NewDecoder(input).Decode(&j); err != nil {
		_, _ = fmt.Fprintln(os.Stderr, err)
		return 2
	}
	encoder := json.NewEncoder(output)
	report, err := j.run(ctx, func(p pruner.Progress) { _ = encoder.Encode(line{Rows: p.RowsDeleted}) })
	last := line{Rows: report.RowsDeleted}
	if err != nil {
		last.Error = err.Error()
	}
	var encodeErr error
	if last.Report, encodeErr = report.JSON(); encodeErr != nil {
		last.EncodeError = encodeErr.Error()
	}
	if encoder.Encode(last) != nil {
		return 2
	}
	return 0
}

// runInSubprocess executes the job in a new process. It passes started a function that kills the
// process.
func runInSubprocess(ctx context.Context, j job, started func(kill func() bool), onProgress func()) (result, error) {
	encoded, err := json.Marshal(j)
	if err != nil {
		return result{}, err
	}
	command := exec.CommandContext(ctx, os.Args[0])
	command.Env = append(os.Environ(), subprocessVariable+"=1")
	command.Stdin = bytes.NewReader(encoded)
	var stderr bytes.Buffer
	command.Stderr = &stderr
	output, err := command.StdoutPipe()
	if err != nil {
		return result{}, err
	}
	if err = command.Start(); err != nil {
		return result{}, err
	}
	var killed atomic.Bool
	started(func() bool {
		killed.Store(true)
		return command.Process.Kill() == nil
	})
	outcome, readErr := readLines(output, onProgress)
	waitErr := command.Wait()
	switch {
	case outcome.report == nil && (killed.Load() || outcome.encodeError != ""):
		return outcome, nil
	case killed.Load():
		return outcome, readErr // it had already finished
	case waitErr != nil || readErr != nil || outcome.report == nil:
		return outcome, fmt.Errorf("the pruner's process: %w\n%s", errors.Join(waitErr, readErr), stderr.String())
	}
	return outcome, nil
}

// readLines reads until the process ends. It ignores a truncated line.
func readLines(output io.Reader, onProgress func()) (result, error) {
	var outcome result
	scanner := bufio.NewScanner(output)
	for scanner.Scan() {
		var l line
		if json.Unmarshal(scanner.Bytes(), &l) != nil {
			continue
		}
		outcome.rows = l.Rows
		if l.EncodeError != "" {
			outcome.encodeError = l.EncodeError
			continue
		}
		if l.Report == nil {
			onProgress()
			continue
		}
		outcome.report, outcome.err = &pruner.Report{}, l.Error
		if err := json.Unmarshal(l.Report, outcome.report); err != nil {
			return outcome, err
		}
	}
	return outcome, scanner.Err()
}

// runInProcess executes the job and round-trips its report through JSON.
func runInProcess(ctx context.Context, j job, onProgress func()) (result, error) {
	report, err := j.run(ctx, func(pruner.Progress) { onProgress() })
	outcome := result{report: &pruner.Report{}, rows: report.RowsDeleted}
	if err != nil {
		outcome.err = err.Error()
	}
	encoded, err := report.JSON()
	if err == nil {
		return outcome, json.Unmarshal(encoded, outcome.report)
	}
	outcome.report, outcome.encodeError = nil, err.Error()
	return outcome, nil
}
