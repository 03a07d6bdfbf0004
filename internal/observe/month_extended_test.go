//go:build integration && extended

package observe

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

// month simulates a month of normal operation on a real server with a fake clock.
type month struct {
	*steadyTable
	random *rand.Rand
	server *pgtest.Server
}

const (
	// monthStep is the time between two samples.
	monthStep = time.Hour
	// applicationPurge is the declared retention of the application's own purge.
	applicationPurge = 150 * time.Hour
)

func TestSample_NoFalseAlarmInSimulatedMonth(t *testing.T) {
	t.Parallel()
	newMonth(t, 20_260_302, naiveShape).mustLoseNothing()
}

func (m *month) mustLoseNothing() {
	begin := m.now
	// Each event runs at the first step at which it is due.
	events := []struct {
		every, first time.Duration
		name         string
		happen       func()
	}{
		{24 * time.Hour, 3 * time.Hour, "the operator prunes", func() { m.deleteOlderThan(steadyPeriod) }},
		{24 * time.Hour, 4 * time.Hour, "the application purges as declared", func() {
			m.deleteOlderThan(applicationPurge)
		}},
		{97 * time.Hour, 11 * time.Hour, "manual inbox prune", func() {
			m.deleteOlderThan(applicationPurge)
		}},
		{3 * time.Hour, 2 * time.Hour, "a consumer renews records", m.renew},
		{150 * time.Hour, 20 * time.Hour, "VACUUM FULL", func() { m.run("VACUUM FULL messenger_inbox") }},
		{110 * time.Hour, 33 * time.Hour, "REINDEX", func() { m.run("REINDEX TABLE messenger_inbox") }},
		{190 * time.Hour, 60 * time.Hour, "CLUSTER", func() { m.run("CLUSTER messenger_inbox USING messenger_inbox_pkey") }},
		{170 * time.Hour, 75 * time.Hour, "the table is swapped for its copy, as by pg_repack", m.swap},
		{130 * time.Hour, 50 * time.Hour, "the statistics are reset", func() { m.run("SELECT pg_stat_reset()") }},
		{48 * time.Hour, 30 * time.Hour, "VACUUM ANALYZE", func() { m.run("VACUUM ANALYZE messenger_inbox") }},
		{260 * time.Hour, 130 * time.Hour, "a failover to an asynchronous replica", m.failover},
		{301 * time.Hour, 160 * time.Hour, "ten thousand messages in one second", m.burst},
	}
	for m.now.Sub(begin) < 30*24*time.Hour {
		before := m.now.Sub(begin)
		m.traffic()
		m.now = m.now.Add(monthStep)
		for _, h := range events {
			if due(before, m.now.Sub(begin), h.first, h.every) {
				h.happen()
			}
		}
		m.watch()
	}
	m.run("DELETE FROM messenger_inbox WHERE handled_at > " + m.literal(m.now.Add(-3*time.Hour)))
	m.mustFind(v1alpha1.ReasonRecordsLost)
}

// due reports whether first + n*every lies in (after, until] for some n.
func due(after, until, first, every time.Duration) bool {
	return until >= first && (until-first)/every != (after-first)/every || (after < first && until >= first)
}

func newMonth(t *testing.T, seed uint64, shape string) *month {
	t.Helper()
	server := must.Get(pgtest.Start(t.Context(), pgtest.Options{})).Or(t)
	t.Logf("seed %d", seed)
	m := &month{random: rand.New(rand.NewPCG(seed, 0)), server: server}
	t.Cleanup(func() { _ = m.server.Stop() })
	m.steadyTable = &steadyTable{t: t, now: time.Date(2026, 3, 2, 0, 0, 0, 0, time.UTC), inbox: newInbox(t)}
	m.inbox.Spec.Retention.ApplicationPeriod = v1alpha1.NewDuration(applicationPurge)
	m.connect()
	m.run(fmt.Sprintf(shape, "messenger_inbox"))
	m.fill(m.now.Add(-steadyPeriod))
	m.watch()
	return m
}

func (m *month) connect() {
	m.t.Helper()
	m.conn = pgtest.Connect(m.t, m.server.URL("postgres"))
	m.run("SET timezone = 'UTC'")
}

// watch takes a sample, which must cause no warning and must follow both ends of each transport.
func (m *month) watch() {
	m.t.Helper()
	m.mustFindNothing()
	for _, transport := range m.inbox.Status.Transports {
		if transport.Oldest == nil || transport.Recent == nil {
			m.t.Fatalf("at %s, a record is not followed: %+v", m.now, transport)
		}
	}
}

// traffic inserts one step's records: more in the daytime, and no records on Sundays.
func (m *month) traffic() {
	messages := 1 + m.random.IntN(4)
	if hour := m.now.Hour(); hour >= 8 && hour < 20 {
		messages *= 4
	}
	if m.now.Weekday() == time.Sunday {
		return
	}
	var instants []time.Time
	for range messages {
		instants = append(instants, m.now.Add(time.Duration(m.random.Int64N(int64(monthStep)))))
	}
	m.handle(instants...)
}

// renew sets some records of all ages to the current time, like ON CONFLICT DO UPDATE in a
// consumer.
func (m *month) renew() {
	m.run(fmt.Sprintf("UPDATE messenger_inbox SET handled_at = %s WHERE hashtext(message_id) %% 40 = %d AND "+
		"consumer = 'mail'", m.literal(m.now), m.random.IntN(40)))
}

func (m *month) swap() {
	m.run(`BEGIN; LOCK TABLE messenger_inbox; CREATE TABLE copy (LIKE messenger_inbox INCLUDING ALL);
		INSERT INTO copy SELECT * FROM messenger_inbox;
		DROP TABLE messenger_inbox; ALTER TABLE copy RENAME TO messenger_inbox;
			ALTER INDEX copy_pkey RENAME TO messenger_inbox_pkey; COMMIT`)
}

func (m *month) burst() {
	m.number++
	m.run(fmt.Sprintf("INSERT INTO messenger_inbox SELECT 'orders', 'burst-%d-' || n, "+
		"%s FROM generate_series(1, 10000) n", m.number, m.literal(m.now.Add(-time.Minute))))
}

// failover loses the newest eight minutes: the replica was cut off before they were written.
func (m *month) failover() {
	m.t.Helper()
	replica := must.Get(m.server.Replica(m.t.Context(), pgtest.Options{})).Or(m.t)
	standby := pgtest.Connect(m.t, replica.URL("postgres"))
	pgtest.Execute(m.t, standby, "ALTER SYSTEM SET primary_conninfo = ''", "SELECT pg_reload_conf()")
	wait.Until(m.t, "the replica is cut off", func() bool {
		return !pgtest.Value[bool](m.t, standby, "SELECT EXISTS (SELECT FROM pg_stat_wal_receiver)")
	})
	for range 8 {
		m.handle(m.now)
		m.now = m.now.Add(time.Minute)
	}
	m.watch() // must not follow a record that the replica lacks
	_ = m.conn.Close(m.t.Context())
	must.Succeed(m.t, m.server.Stop())
	pgtest.Execute(m.t, standby, "SELECT pg_promote()")
	m.server = replica
	m.connect()
	m.now = m.now.Add(time.Minute)
}
