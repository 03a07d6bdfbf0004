package prunermodel

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// fault is injected once into a run.
type fault struct {
	kind string
	// The fault fires after this number of progress callbacks, plus the delay.
	after int
	delay time.Duration
	// hold is how long a lock is held, records how many are locked.
	hold         time.Duration
	records      int
	networkFault networkFault
}

// Kinds of fault.
const (
	noFault       = "nothing"
	killed        = "the pruner is killed (SIGKILL)"
	stopped       = "the pruner is asked to stop"
	terminated    = "its backend is terminated"
	restarted     = "PostgreSQL is restarted"
	crashed       = "PostgreSQL is stopped at once (immediate) and recovers"
	tableLocked   = "another session locks the table"
	partLocked    = "another session locks a partition"
	recordsLocked = "another session locks records"
	slowDeletes   = "deletes are slow, and the statement timeout is short"
	networkFailed = "a proxy"
	lateLease     = "another manifest writes a row with a long keep"
)

func randomFault(d random) fault {
	x := fault{
		kind: pick(d, killed, killed, killed, stopped, terminated, terminated, restarted, crashed, tableLocked, partLocked,
			partLocked, recordsLocked, recordsLocked, slowDeletes, networkFailed, networkFailed, networkFailed, lateLease, lateLease),
		after:   pick(d, 0, 1, 1, 2, 3, d.between(0, 30)),
		delay:   pick(d, 0, d.within(2*time.Millisecond), d.within(20*time.Millisecond)),
		hold:    pick(d, 30*time.Millisecond, 300*time.Millisecond, time.Hour),
		records: d.magnitude(1, 50),
		networkFault: networkFault{
			kind:      pick(d, cutBoth, resetBoth, halfClose, halfClose, stall, swallow),
			direction: pick(d, toServer, toClient),
			after:     d.magnitude(1, 5000) - 1,
		},
	}
	return x
}

// adapt shortens the job's timeouts, so that the run ends soon despite the fault.
func (x fault) adapt(d random, j *job) {
	switch x.kind {
	case tableLocked, partLocked, recordsLocked:
		j.LockTimeout = 50 * time.Millisecond
		j.MaxDuration = min(j.MaxDuration, 1500*time.Millisecond)
	case slowDeletes:
		j.StatementTimeout = 100*time.Millisecond + d.within(200*time.Millisecond)
		j.MaxDuration = min(j.MaxDuration, time.Second)
	case networkFailed:
		j.StatementTimeout, j.ConnectTimeout = 300*time.Millisecond, time.Second
	}
}

// mayTimeOut reports whether the shortened timeouts can expire without the fault, on a busy machine.
func (x fault) mayTimeOut() bool { return x.kind == slowDeletes || x.kind == networkFailed }

func (x fault) String() string {
	text := x.kind
	switch x.kind {
	case noFault, slowDeletes:
		return text
	case tableLocked, partLocked:
		text += fmt.Sprintf(" for %s", x.hold)
	case recordsLocked:
		text = fmt.Sprintf("another session locks %d records for %s", x.records, x.hold)
	case networkFailed:
		way := "to the server"
		if x.networkFault.direction == toClient {
			way = "to the pruner"
		}
		text = fmt.Sprintf("a proxy %s, %d bytes on the way %s later", x.networkFault.kind, x.networkFault.after, way)
	}
	return fmt.Sprintf("%s, after %d progress callbacks and %s", text, x.after, x.delay)
}

// obstacle is a property of the table that prevents a run from starting or finishing.
type obstacle struct {
	name       string
	make, undo []string
	// refused means that the run must not start. Otherwise it must not report Done with records left.
	refused bool
}

// obstacles lists all obstacles. The first entry is the absence of one.
var obstacles = []obstacle{
	{name: "none"},
	{name: "row-level security hides records",
		make:    []string{"ALTER TABLE {table} ENABLE ROW LEVEL SECURITY", `CREATE POLICY few ON {table} USING ("consumer" = 'orders')`},
		undo:    []string{"ALTER TABLE {table} DISABLE ROW LEVEL SECURITY", "DROP POLICY few ON {table}"},
		refused: true},
	{name: "row-level security that hides nothing today",
		make:    []string{"ALTER TABLE {table} ENABLE ROW LEVEL SECURITY", "CREATE POLICY few ON {table} USING (true)"},
		undo:    []string{"ALTER TABLE {table} DISABLE ROW LEVEL SECURITY", "DROP POLICY few ON {table}"},
		refused: true},
	{name: "a trigger keeps the records of a transport",
		make: []string{"CREATE OR REPLACE FUNCTION {schema}.keep() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN " +
			`IF OLD."consumer" = 'orders' THEN RETURN NULL; END IF; RETURN OLD; END$$`,
			"CREATE TRIGGER keep BEFORE DELETE ON {table} FOR EACH ROW EXECUTE FUNCTION {schema}.keep()"},
		undo: []string{"DROP TRIGGER keep ON {table}"}},
	{name: "a rule swallows deletes",
		make: []string{"CREATE RULE keep AS ON DELETE TO {table} DO INSTEAD NOTHING"},
		undo: []string{"DROP RULE keep ON {table}"}},
	{name: "a foreign key points at the table",
		make: []string{"CREATE TABLE {schema}.receipt (transport text, id text)",
			"ALTER TABLE {schema}.receipt ALTER transport TYPE {transportType}, ALTER id TYPE {idType} USING NULL, " +
				`ADD CONSTRAINT back FOREIGN KEY (transport, id) REFERENCES {table} ("consumer", "message_id") ON DELETE CASCADE`},
		undo:    []string{"DROP TABLE {schema}.receipt"},
		refused: true},
}

// injector injects a fault into an active run.
type injector struct {
	fault

	harness *harness
	table   table
	proxy   *proxy
	kill    chan func() bool // of the pruner's process, once it runs
	stop    context.CancelFunc

	progress chan struct{} // a progress callback
	ended    chan struct{} // the run has ended
	fired    bool
	// atLateLease are the records at the moment at which a lease row was written.
	atLateLease records
	err         error
	done        chan struct{}
}

// start waits in the background until the fault is due.
func (s *injector) start(ctx context.Context) {
	s.progress, s.ended, s.done = make(chan struct{}), make(chan struct{}), make(chan struct{})
	go func() {
		defer close(s.done)
		if s.await() {
			s.fired, s.err = s.inject(ctx)
		}
	}()
}

// onProgress receives the run's progress callbacks.
func (s *injector) onProgress() {
	select {
	case s.progress <- struct{}{}:
	case <-s.done:
	}
}

// finish cleans up after the run, and reports whether the fault fired.
func (s *injector) finish() (fired bool, err error) {
	close(s.ended)
	<-s.done
	if s.kind == networkFailed {
		s.fired = s.proxy.hasFired()
	}
	return s.fired, s.err
}

func (s *injector) await() bool {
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

func (s *injector) inject(ctx context.Context) (fired bool, err error) {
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
		return true, s.harness.server.Restart(ctx)
	case crashed:
		return true, s.harness.server.Crash(ctx)
	case tableLocked:
		return s.lock(ctx, "LOCK TABLE {table} IN "+lockMode(s.records)+" MODE")
	case partLocked:
		return s.lock(ctx, "LOCK TABLE "+s.table.anyPartition(s.records)+" IN "+lockMode(s.records)+" MODE")
	case recordsLocked:
		return s.lock(ctx, fmt.Sprintf(`SELECT 1 FROM {table} ORDER BY "message_id" LIMIT %d FOR UPDATE`, s.records))
	case lateLease:
		return s.writeLateLease(ctx)
	case networkFailed:
		s.proxy.arm(s.networkFault)
	}
	return false, nil
}

// lockMode returns a mode that conflicts with DELETE.
func lockMode(n int) string {
	if n%2 == 0 {
		return "ACCESS EXCLUSIVE"
	}
	return "SHARE"
}

func (s *injector) terminate(ctx context.Context) (bool, error) {
	conn, err := s.harness.connect(ctx)
	if err != nil {
		return false, err
	}
	var count int
	err = conn.QueryRow(ctx, "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE application_name = $1",
		applicationName).Scan(&count)
	return count > 0, errors.Join(err, conn.Close(ctx))
}

// isDeadlock reports whether PostgreSQL aborted the transaction to resolve a deadlock.
func isDeadlock(err error) bool {
	server, ok := errors.AsType[*pgconn.PgError](err)
	return ok && server.Code == "40P01"
}

// lock holds a lock for a while, at most until the run has ended.
func (s *injector) lock(ctx context.Context, statement string) (bool, error) {
	conn, err := s.harness.connect(ctx)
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
	_, err = tx.Exec(ctx, s.table.sql(statement))
	if isDeadlock(err) {
		// Workers lock records in another order. The fault ends early, but may have delayed the run.
		return true, nil
	}
	if err != nil {
		return false, err
	}
	hold := time.NewTimer(s.hold)
	defer hold.Stop()
	for {
		select {
		case <-s.progress: // do not block the pruner
			continue
		case <-hold.C:
		case <-s.ended:
		}
		return true, tx.Rollback(ctx)
	}
}
