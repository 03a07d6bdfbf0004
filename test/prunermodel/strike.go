package prunermodel

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// striker does a disturbance to the run under way.
type striker struct {
	disturbance

	stage *stage
	table table
	proxy *proxy
	kill  chan func() bool // of the pruner's process, once it runs
	stop  context.CancelFunc

	progress chan struct{} // a sign of progress
	ended    chan struct{} // the run has ended
	fired    bool
	// atLateLease are the records at the moment at which a lease was published.
	atLateLease records
	err         error
	done        chan struct{}
}

// start begins to wait for the moment.
func (s *striker) start(ctx context.Context) {
	s.progress, s.ended, s.done = make(chan struct{}), make(chan struct{}), make(chan struct{})
	go func() {
		defer close(s.done)
		if s.await() {
			s.fired, s.err = s.strike(ctx)
		}
	}()
}

// sliced tells of a sign of progress.
func (s *striker) sliced() {
	select {
	case s.progress <- struct{}{}:
	case <-s.done:
	}
}

// finish is called when the run has ended: it undoes what has to be undone. It says whether
// the disturbance happened.
func (s *striker) finish() (fired bool, err error) {
	close(s.ended)
	<-s.done
	if s.kind == damaged {
		s.fired = s.proxy.struck()
	}
	return s.fired, s.err
}

func (s *striker) await() bool {
	for range s.after {
		select {
		case <-s.progress:
		case <-s.ended:
			return false
		}
	}
	pause := time.NewTimer(s.delay)
	defer pause.Stop()
	for {
		select {
		case <-s.progress:
		case <-s.ended:
			return false
		case <-pause.C:
			return true
		}
	}
}

func (s *striker) strike(ctx context.Context) (fired bool, err error) {
	switch s.kind {
	case killed:
		select {
		case kill := <-s.kill:
			return kill(), nil
		case <-s.ended:
			return false, nil
		}
	case stopped:
		s.stop()
		return true, nil
	case terminated:
		return s.terminate(ctx)
	case restarted:
		return true, s.stage.server.Restart(ctx)
	case crashed:
		return true, s.stage.server.Crash(ctx)
	case tableLocked:
		return s.lock(ctx, "LOCK TABLE {table} IN "+lockMode(s.records)+" MODE")
	case partLocked:
		return s.lock(ctx, "LOCK TABLE "+s.table.anyPartition(s.records)+" IN "+lockMode(s.records)+" MODE")
	case recordsLocked:
		return s.lock(ctx, fmt.Sprintf("SELECT 1 FROM {table} ORDER BY {id} LIMIT %d FOR UPDATE", s.records))
	case lateLease:
		return s.publishLateLease(ctx)
	case damaged:
		s.proxy.arm(s.damage)
	}
	return false, nil
}

// lockMode is one of those that are in the way of a DELETE.
func lockMode(n int) string {
	if n%2 == 0 {
		return "ACCESS EXCLUSIVE"
	}
	return "SHARE"
}

func (s *striker) terminate(ctx context.Context) (bool, error) {
	conn, err := s.stage.connect(ctx)
	if err != nil {
		return false, err
	}
	var count int
	err = conn.QueryRow(ctx, "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE application_name = $1", applicationName).Scan(&count)
	return count > 0, errors.Join(err, conn.Close(ctx))
}

// lock holds a lock for a while, at most until the run has ended.
func (s *striker) lock(ctx context.Context, statement string) (bool, error) {
	conn, err := s.stage.connect(ctx)
	if err != nil {
		return false, err
	}
	defer func() { _ = conn.Close(ctx) }() // which releases the lock
	if _, err = conn.Exec(ctx, "SET lock_timeout = '5s'"); err != nil {
		return false, err
	}
	tx, err := conn.BeginTx(ctx, pgx.TxOptions{})
	if err != nil {
		return false, err
	}
	if _, err = tx.Exec(ctx, s.table.sql(statement)); err != nil {
		return false, err
	}
	hold := time.NewTimer(s.hold)
	defer hold.Stop()
	for {
		select {
		case <-s.progress: // nobody waits for us
			continue
		case <-hold.C:
		case <-s.ended:
		}
		return true, tx.Rollback(ctx)
	}
}
