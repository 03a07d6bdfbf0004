package prunermodel

import (
	"fmt"
	"time"
)

// disturbance is what happens to a run, once.
type disturbance struct {
	kind string
	// after so many signs of progress, and then this delay.
	after int
	delay time.Duration
	// hold is how long a lock is held, records how many are locked.
	hold    time.Duration
	records int
	damage  damage
}

// Kinds of disturbances.
const (
	nothing       = "nothing"
	killed        = "the pruner is killed (SIGKILL)"
	stopped       = "the pruner is asked to stop"
	terminated    = "its backend is terminated"
	restarted     = "PostgreSQL is restarted"
	crashed       = "PostgreSQL is stopped at once (immediate) and recovers"
	tableLocked   = "another session locks the table"
	partLocked    = "another session locks a partition"
	recordsLocked = "another session locks records"
	slowDeletes   = "deletes are slow, and the statement time-out is short"
	damaged       = "a proxy"
	lateLease     = "another resource publishes an unbounded lease"
)

func randomDisturbance(d dice) disturbance {
	x := disturbance{
		kind:    pick(d, killed, killed, killed, stopped, terminated, terminated, restarted, crashed, tableLocked, partLocked, partLocked, recordsLocked, recordsLocked, slowDeletes, damaged, damaged, damaged, lateLease, lateLease),
		after:   pick(d, 0, 1, 1, 2, 3, d.between(0, 30)),
		delay:   pick(d, 0, d.within(2*time.Millisecond), d.within(20*time.Millisecond)),
		hold:    pick(d, 30*time.Millisecond, 300*time.Millisecond, time.Hour),
		records: d.magnitude(1, 50),
		damage: damage{
			kind:      pick(d, cutBoth, resetBoth, halfClose, halfClose, stall, swallow),
			direction: pick(d, toServer, toClient),
			after:     d.magnitude(1, 5000) - 1,
		},
	}
	return x
}

// adapt gives a run the limits that make the disturbance end.
func (x disturbance) adapt(d dice, j *job) {
	switch x.kind {
	case tableLocked, partLocked, recordsLocked:
		j.LockTimeout = 50 * time.Millisecond
		j.MaxDuration = min(j.MaxDuration, 1500*time.Millisecond)
	case slowDeletes:
		j.StatementTimeout = 100*time.Millisecond + d.within(200*time.Millisecond)
		j.MaxDuration = min(j.MaxDuration, time.Second)
	case damaged:
		j.StatementTimeout, j.ConnectTimeout = 300*time.Millisecond, time.Second
	}
}

// alwaysMet says that the run has such short limits that on a busy machine it may meet them
// by itself.
func (x disturbance) alwaysMet() bool { return x.kind == slowDeletes || x.kind == damaged }

func (x disturbance) String() string {
	text := x.kind
	switch x.kind {
	case nothing, slowDeletes:
		return text
	case tableLocked, partLocked:
		text += fmt.Sprintf(" for %s", x.hold)
	case recordsLocked:
		text = fmt.Sprintf("another session locks %d records for %s", x.records, x.hold)
	case damaged:
		way := "to the server"
		if x.damage.direction == toClient {
			way = "to the pruner"
		}
		text = fmt.Sprintf("a proxy %s, %d bytes on the way %s later", x.damage.kind, x.damage.after, way)
	}
	return fmt.Sprintf("%s, after %d signs of progress and %s", text, x.after, x.delay)
}

// obstacle is something about the table on account of which a run must refuse, or cannot
// finish.
type obstacle struct {
	name       string
	make, undo []string
	// refused: the run must not start. Otherwise it must not say that it is done while it
	// left something.
	refused bool
}

// obstacles of all kinds. The first is none.
var obstacles = []obstacle{
	{name: "none"},
	{name: "row-level security hides records",
		make:    []string{"ALTER TABLE {table} ENABLE ROW LEVEL SECURITY", "CREATE POLICY few ON {table} USING ({transport} = 'orders')"},
		undo:    []string{"ALTER TABLE {table} DISABLE ROW LEVEL SECURITY", "DROP POLICY few ON {table}"},
		refused: true},
	{name: "row-level security that hides nothing today",
		make:    []string{"ALTER TABLE {table} ENABLE ROW LEVEL SECURITY", "CREATE POLICY few ON {table} USING (true)"},
		undo:    []string{"ALTER TABLE {table} DISABLE ROW LEVEL SECURITY", "DROP POLICY few ON {table}"},
		refused: true},
	{name: "a trigger keeps the records of a transport",
		make: []string{"CREATE FUNCTION {schema}.keep() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN IF OLD.{transport} = 'orders' THEN RETURN NULL; END IF; RETURN OLD; END$$",
			"CREATE TRIGGER keep BEFORE DELETE ON {table} FOR EACH ROW EXECUTE FUNCTION {schema}.keep()"},
		undo: []string{"DROP TRIGGER keep ON {table}"}},
	{name: "a rule swallows deletes",
		make: []string{"CREATE RULE keep AS ON DELETE TO {table} DO INSTEAD NOTHING"},
		undo: []string{"DROP RULE keep ON {table}"}},
	{name: "a foreign key points at the table",
		make: []string{"CREATE TABLE {schema}.receipt (transport text, id text)",
			"ALTER TABLE {schema}.receipt ALTER transport TYPE {transportType}, ALTER id TYPE {idType} USING NULL, ADD CONSTRAINT back FOREIGN KEY (transport, id) REFERENCES {table} ({transport}, {id}) ON DELETE CASCADE"},
		undo:    []string{"DROP TABLE {schema}.receipt"},
		refused: true},
}
