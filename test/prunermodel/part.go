package prunermodel

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// patience is how long one run may take on a busy machine.
const patience = 2 * time.Minute

// part is one run of an episode.
type part struct {
	*episode

	job         job
	disturbance disturbance
	obstacle    obstacle
	apart       bool // in a process of its own
	living      bool // consumers are at work meanwhile
}

func (p *part) play(ctx context.Context) (wrong []string, err error) {
	p.tell("a run in a process of its own: %v, consumers at work: %v, obstacle: %s, disturbance: %s, dry run %v", p.apart, p.living, p.obstacle.name, p.disturbance, p.job.DryRun)
	if err = p.stage.build(ctx, p.table, append(p.obstacle.make, p.slow()...)); err != nil {
		return nil, err
	}
	seen := observation{job: p.job, ordered: p.table.ordered(), obstacle: p.obstacle, disturbed: nothing, snapshots: p.stage.snapshots}
	seen.law = law{zone: p.zone, covered: p.job.Transports}
	if seen.before, seen.began, err = p.look(ctx); err != nil {
		return nil, err
	}
	if err = p.run(ctx, &seen); err != nil {
		return nil, err
	}
	if seen.after, seen.ended, err = p.look(ctx); err != nil {
		return nil, err
	}
	p.stage.met["disturbance: "+seen.disturbed]++
	p.stage.met["obstacle: "+p.obstacle.name]++
	if r := seen.told.report; r != nil {
		p.stage.met["result: "+r.Result+" "+r.Reason]++
		p.tell("  it ends: %s (%s), %d of %d records went, %s", r.Result, r.Reason, len(seen.before.without(seen.after)), len(seen.before), r.Message)
	} else {
		p.tell("  there is no report; it told of %d records, %d of %d went", seen.told.rows, len(seen.before.without(seen.after)), len(seen.before))
	}
	undo := p.obstacle.undo
	if len(p.slow()) > 0 {
		undo = []string{"DROP TRIGGER slow ON {table}"}
	}
	return judge(seen), errors.Join(p.stage.build(ctx, p.table, undo), p.stage.releaseLateLease(ctx, p.table))
}

// slow are the statements that make each DELETE take a while.
func (p *part) slow() []string {
	if p.disturbance.kind != slowDeletes {
		return nil
	}
	return []string{
		"CREATE OR REPLACE FUNCTION {schema}.slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.002); RETURN OLD; END'",
		"CREATE TRIGGER slow BEFORE DELETE ON {table} FOR EACH ROW EXECUTE FUNCTION {schema}.slow()",
	}
}

// look waits until nobody prunes, and reads the table. What it sees is then on disk: the
// pruner's commits do not wait for that, and a crash during the next run could undo them.
func (p *part) look(ctx context.Context) (records, time.Time, error) {
	conn, err := p.stage.connect(ctx)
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

// run runs the pruner, and what happens meanwhile.
func (p *part) run(ctx context.Context, seen *observation) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	pruning, stop := context.WithCancel(ctx)
	defer stop()
	s := &striker{disturbance: p.disturbance, stage: p.stage, table: p.table, stop: stop, kill: make(chan func() bool, 1)}
	address := ""
	if p.disturbance.kind == damaged {
		var err error
		if s.proxy, err = startProxy(ctx, p.stage.server.Host(), p.stage.server.Port()); err != nil {
			return err
		}
		address = s.proxy.address()
	}
	var err error
	if p.job.URL, err = p.stage.urlFor(address); err != nil {
		return err
	}
	endLife := p.startLife(ctx, seen)
	s.start(ctx)
	if p.apart {
		seen.told, err = runApart(ctx, p.job, func(kill func() bool) { s.kill <- kill }, s.sliced)
	} else {
		seen.told, err = runHere(pruning, p.job, s.sliced)
	}
	if s.proxy != nil {
		s.proxy.close()
	}
	fired, strikeErr := s.finish()
	if fired || p.disturbance.alwaysMet() {
		seen.disturbed = p.disturbance.kind
	}
	seen.atLateLease = s.atLateLease
	err = errors.Join(err, strikeErr, endLife())
	if ctx.Err() != nil {
		err = errors.Join(err, fmt.Errorf("the run does not end: %w", ctx.Err()))
	}
	return err
}

// startLife has consumers work until the function is called that it returns.
func (p *part) startLife(ctx context.Context, seen *observation) (end func() error) {
	if !p.living {
		return func() error { return nil }
	}
	living, cancel := context.WithCancel(ctx)
	done := make(chan error, 1)
	d := newDice(p.dice.Uint64())
	go func() {
		l, err := live(living, p.stage.server.URL("postgres"), p.table, seen.before, d)
		seen.inserted, seen.renewed, seen.unsure = l.inserted, l.renewed, l.unsure
		done <- err
	}()
	return func() error {
		cancel()
		return <-done
	}
}
