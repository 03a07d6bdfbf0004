package prunermodel

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// episode is one table, one declaration, and some runs of the pruner.
type episode struct {
	harness     *harness
	random      random
	table       table
	job         job
	description []string // printed when the episode ends
}

// play runs the episode of a seed and returns its description and violations. An error means that
// the harness failed.
func (s *harness) play(ctx context.Context, seed uint64) (description string, violations []string, err error) {
	e := &episode{harness: s, random: newRandom(seed)}
	now, err := s.clock(ctx)
	if err != nil {
		return "", nil, err
	}
	e.table = randomTable(e.random, fmt.Sprintf("episode_%d", seed))
	at := randomTiming(e.random, now)
	c := randomContent(e.random, e.table, at)
	e.job = randomJob(e.random, e.table, at, c)
	e.logf("%s", e.table)
	e.logf("%s", c)
	e.logf("%s", e.job)
	if err = s.set(ctx, e.random, e.table, c); err == nil {
		violations, err = e.runs(ctx)
	}
	err = errors.Join(err, s.clear(ctx, e.table))
	return strings.Join(e.description, "\n"), violations, err
}

func (e *episode) logf(format string, arguments ...any) {
	e.description = append(e.description, fmt.Sprintf(format, arguments...))
}

// runs executes one or two random attempts, and then a fault-free run that must finish the work.
func (e *episode) runs(ctx context.Context) (violations []string, err error) {
	for range e.random.between(1, 2) {
		p := e.randomAttempt()
		violations, err = p.play(ctx)
		if err != nil || len(violations) > 0 {
			return violations, err
		}
	}
	last := attempt{episode: e, job: e.job, fault: fault{kind: noFault}, obstacle: obstacles[0]}
	last.job.DryRun, last.job.MaxDuration = false, time.Minute
	return last.play(ctx)
}

// randomAttempt returns a run with a fault, an obstacle or neither.
func (e *episode) randomAttempt() attempt {
	p := attempt{episode: e, job: e.job, fault: fault{kind: noFault}, obstacle: obstacles[0], withWorkers: e.random.chance(35)}
	switch n := e.random.IntN(100); {
	case n < 65:
		p.fault = randomFault(e.random)
		p.fault.adapt(e.random, &p.job)
	case n < 80:
		p.obstacle = pick(e.random, obstacles[1:]...)
		p.withWorkers = false
	}
	p.inSubprocess = p.fault.kind == killed || e.random.chance(10)
	if p.fault.kind == stopped {
		p.inSubprocess = false // the fault cancels a context of this process
	}
	return p
}

// runTimeout is how long one run may take on a busy machine.
const runTimeout = 2 * time.Minute

// attempt is one run of an episode.
type attempt struct {
	*episode

	job          job
	fault        fault
	obstacle     obstacle
	inSubprocess bool // in a subprocess
	withWorkers  bool // workers write during the run
}

func (p *attempt) play(ctx context.Context) (violations []string, err error) {
	p.logf("a run in a subprocess: %v, active workers: %v, obstacle: %s, fault: %s, dry run %v", p.inSubprocess, p.withWorkers,
		p.obstacle.name, p.fault, p.job.DryRun)
	if err = p.harness.build(ctx, p.table, append(p.obstacle.make, p.slow()...)); err != nil {
		return nil, err
	}
	seen := observation{job: p.job, obstacle: p.obstacle, faultKind: noFault, snapshots: p.harness.snapshots}
	seen.unindexed = !p.table.indexed()
	seen.policy = policy{covered: p.job.Transports}
	if seen.before, seen.began, err = p.settledSnapshot(ctx); err != nil {
		return nil, err
	}
	if err = p.run(ctx, &seen); err != nil {
		return nil, err
	}
	if seen.after, seen.ended, err = p.settledSnapshot(ctx); err != nil {
		return nil, err
	}
	p.harness.coverage["fault: "+seen.faultKind]++
	p.harness.coverage["obstacle: "+p.obstacle.name]++
	if r := seen.result.report; r != nil {
		p.harness.coverage["result: "+r.Result+" "+r.Reason]++
		p.logf("  it ends: %s (%s), %d of %d records were deleted, %s", r.Result, r.Reason,
			len(seen.before.without(seen.after)), len(seen.before), r.Message)
	} else {
		p.logf("  there is no report; it reported %d records, %d of %d were deleted", seen.result.rows,
			len(seen.before.without(seen.after)), len(seen.before))
	}
	undo := p.obstacle.undo
	if len(p.slow()) > 0 {
		undo = []string{"DROP TRIGGER slow ON {table}"}
	}
	return evaluate(seen), errors.Join(p.harness.build(ctx, p.table, undo), p.harness.deleteLateLease(ctx, p.table))
}

// slow returns the statements that slow down each DELETE.
func (p *attempt) slow() []string {
	if p.fault.kind != slowDeletes {
		return nil
	}
	return []string{
		"CREATE OR REPLACE FUNCTION {schema}.slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.002); RETURN OLD; END'",
		"CREATE TRIGGER slow BEFORE DELETE ON {table} FOR EACH ROW EXECUTE FUNCTION {schema}.slow()",
	}
}

// settledSnapshot waits for the pruner's session to end and reads the table. It flushes the WAL
// first, so that a later crash cannot undo the pruner's asynchronous commits.
func (p *attempt) settledSnapshot(ctx context.Context) (records, time.Time, error) {
	conn, err := p.harness.connect(ctx)
	if err != nil {
		return nil, time.Time{}, err
	}
	defer func() { _ = conn.Close(ctx) }() // it was only read
	if err = awaitEnd(ctx, conn); err != nil {
		return nil, time.Time{}, err
	}
	if _, err = conn.Exec(ctx, "SELECT pg_logical_emit_message(true, 'episode', '')"); err != nil {
		return nil, time.Time{}, err
	}
	return snapshot(ctx, conn, p.table)
}

// run executes the pruner together with the workers and the fault.
func (p *attempt) run(ctx context.Context, seen *observation) error {
	ctx, cancel := context.WithTimeout(ctx, runTimeout)
	defer cancel()
	pruning, stop := context.WithCancel(ctx)
	defer stop()
	s := &injector{fault: p.fault, harness: p.harness, table: p.table, stop: stop, kill: make(chan func() bool, 1)}
	address := ""
	if p.fault.kind == networkFailed {
		var err error
		if s.proxy, err = startProxy(ctx, p.harness.server.Host(), p.harness.server.Port()); err != nil {
			return err
		}
		address = s.proxy.address()
	}
	var err error
	if p.job.URL, err = p.harness.urlFor(address); err != nil {
		return err
	}
	stopWorkers := p.startWorkers(ctx, seen)
	s.start(ctx)
	if p.inSubprocess {
		seen.result, err = runInSubprocess(ctx, p.job, func(kill func() bool) { s.kill <- kill }, s.onProgress)
	} else {
		seen.result, err = runInProcess(pruning, p.job, s.onProgress)
	}
	if s.proxy != nil {
		s.proxy.close()
	}
	fired, injectErr := s.finish()
	if fired || p.fault.mayTimeOut() {
		seen.faultKind = p.fault.kind
	}
	seen.atLateLease = s.atLateLease
	err = errors.Join(err, injectErr, stopWorkers())
	if ctx.Err() != nil {
		err = errors.Join(err, fmt.Errorf("the run does not end: %w", ctx.Err()))
	}
	return err
}

// startWorkers runs workers until the returned function is called.
func (p *attempt) startWorkers(ctx context.Context, seen *observation) (end func() error) {
	if !p.withWorkers {
		return func() error { return nil }
	}
	working, cancel := context.WithCancel(ctx)
	done := make(chan error, 1)
	d := newRandom(p.random.Uint64())
	go func() {
		l, err := runWorkers(working, p.harness.server.URL("postgres"), p.table, seen.before, d)
		seen.inserted, seen.renewed, seen.uncertain = l.inserted, l.renewed, l.uncertain
		done <- err
	}()
	return func() error {
		cancel()
		return <-done
	}
}
