//go:build integration

package cli

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/consumer"
	"github.com/messaginginbox/operator/test/support/manifests"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// Symfony's default inbox.retention, and the one that the documentation recommends.
const defaultRetention, longRetention = 7 * 24 * time.Hour, 365 * 24 * time.Hour

// The transports of the situations' manifests.
const (
	simpleTransports = `transports: [{name: async, type: doctrine, failureTransport: failed},
		{name: failed, type: doctrine, inbox: false}]`
	namedFailureQueue = `transports: [{name: async, type: doctrine, failureTransport: failed},
		{name: failed, type: doctrine, inbox: false, queue: {name: failed}}]`
	noFailureQueue = `discardsFailedMessages: true, transports: [{name: async, type: amqp}]`
)

// situations are ordinary events in which the operator could do harm. In each of them, a message is
// handled and yet stays in a queue, as after a lost acknowledgement, until it is redelivered.
var situations = map[string]struct {
	transports string
	play       func(*shop)
}{
	"restore after TRUNCATE": {simpleTransports, func(s *shop) {
		m := s.handleAndKeep("php-plain", "messenger_messages", "failed")
		dump := s.dump()
		s.execute("TRUNCATE messenger_inbox")
		s.handleNewOrder()
		s.mustPrune()
		s.restore(dump)
		s.wait(8)
		s.redeliver(m)
	}},
	"restore with ON CONFLICT DO NOTHING": {simpleTransports, func(s *shop) {
		m := s.handleAndKeep("php-plain", "messenger_messages", "failed")
		dump := s.dump("--inserts", "--on-conflict-do-nothing")
		s.execute("DELETE FROM messenger_inbox WHERE consumer = 'async'")
		s.handleNewOrder()
		s.mustPrune()
		s.restore(dump)
		s.wait(8)
		s.redeliver(m)
	}},
	"renamed resource": {simpleTransports, func(s *shop) {
		m := s.handleAndKeep("php-plain", "messenger_messages", "failed")
		s.name = "renamed"
		s.wait(8)
		s.redeliver(m)
	}},
	"failure transport in its own table": {simpleTransports, func(s *shop) {
		s.execute("CREATE TABLE failed_messages (LIKE messenger_messages INCLUDING ALL)")
		m := s.handleAndKeep("php-plain", "failed_messages", "failed")
		s.wait(8)
		s.redeliver(m)
	}},
	"no declared failure transport": {noFailureQueue, func(s *shop) {
		m := s.handleAndKeep("php-plain", "messenger_messages", "failed")
		s.wait(8)
		s.redeliver(m)
	}},
	"table that the operator may not read": {simpleTransports, func(s *shop) {
		s.execute("CREATE TABLE failed_messages (LIKE messenger_messages INCLUDING ALL)",
			"REVOKE ALL ON failed_messages FROM {role}")
		m := s.handleAndKeep("php-plain", "failed_messages", "failed")
		s.waitForWarning("GRANT SELECT", "failed_messages", "scan: false")
		s.redeliver(m)
		s.execute("GRANT SELECT ON failed_messages TO {role}")
	}},
	"unreadable row in an undeclared table": {simpleTransports, func(s *shop) {
		s.execute("CREATE TABLE failed_messages (LIKE messenger_messages INCLUDING ALL)")
		m := s.handleAndKeep("undecodable-custom-gzip", "failed_messages", "failed")
		s.waitForWarning("no readable id", "failed_messages", "scan: false")
		s.redeliver(m)
	}},
	"unreadable row in an undeclared queue": {namedFailureQueue, func(s *shop) {
		m := s.handleAndKeep("undecodable-custom-gzip", "messenger_messages", "failed_high")
		s.waitForWarning("no readable id", "failed_high")
		s.redeliver(m)
	}},
	"unreadable row stuck in a work queue": {namedFailureQueue, func(s *shop) {
		m := s.handleAndKeep("claim-pending", "messenger_messages", "default")
		s.waitForWarning("no readable id", "maxDowntime")
		s.redeliver(m)
	}},
}

// TestOperator_IsNeverWorseThanSymfonyAlone, in the second tier, plays every situation.
func TestOperator_PreventsSecondEffectFromUndeclaredTable(t *testing.T) {
	t.Parallel()
	playSituation(t, "failure transport in its own table", defaultRetention)
}

// playSituation plays a situation with Symfony alone and with the operator, and compares the results.
func playSituation(t *testing.T, name string, retention time.Duration) {
	t.Helper()
	situation := situations[name]
	alone, managed := newShop(t, retention, ""), newShop(t, retention, situation.transports)
	for _, s := range []*shop{alone, managed} {
		s.wait(2) // The first marks are set.
		situation.play(s)
	}
	compareShops(t, alone, managed)
}

// No scan sees this message, which is what all cases of the contract's "If you set a shorter period" share.
func TestPrune_DeletesRecordOfUnseenMessageOnlyWithPeriod(t *testing.T) {
	t.Parallel()
	for retention, wantEffects := range map[string]int{"applicationPeriod: 365d": 1, "applicationPeriod: 365d, period: 30d": 2} {
		t.Run(retention, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, longRetention, simpleTransports)
			s.declare(retention, simpleTransports)
			s.execute("CREATE SCHEMA elsewhere", "CREATE TABLE elsewhere.failed (LIKE messenger_messages INCLUDING ALL)")
			m := s.handleAndKeep("php-plain", "elsewhere.failed", "failed")
			s.execute("UPDATE messenger_inbox SET handled_at = handled_at - interval '362 days'")
			s.wait(2) // The first marks are set.
			s.mustPrune()
			s.redeliver(m)
			must.Equal(t, s.effects()[m.id], wantEffects)
		})
	}
}

// A lease row whose keep covered the maxAge would postpone the period for almost a year.
func TestPrune_AppliesAddedPeriodAtOnceDespiteLongMaxAge(t *testing.T) {
	t.Parallel()
	const transports = `transports: [{name: async, type: doctrine, failureTransport: failed},
		{name: failed, type: doctrine, inbox: false, redelivery: {maxAge: 300d}}]`
	s := newShop(t, longRetention, transports)
	s.declare("applicationPeriod: 365d", transports)
	s.flags = []string{"--quiet"}
	s.handleNewOrder()
	s.execute("UPDATE messenger_inbox SET handled_at = handled_at - interval '300 days'")
	for _, name := range []string{"trial", "orders", "orders"} {
		s.name = name
		s.wait(1)
	}
	must.Equal(t, s.prune().must(t, exitDone).stderr, "")
	must.Equal(t, s.recordsOlderThan(300*24*time.Hour), 1, "old records without a period")

	s.declare("applicationPeriod: 365d, period: 30d", transports)
	must.Equal(t, s.prune().must(t, exitDone).stderr, "")
	must.Equal(t, s.recordsOlderThan(300*24*time.Hour), 0, "old records with a period")
}

func compareShops(t *testing.T, alone, managed *shop) {
	t.Helper()
	if managed.restored < alone.restored {
		t.Errorf("restored %d records with the operator, but %d without", managed.restored, alone.restored)
	}
	with, without := managed.effects(), alone.effects()
	must.Equal(t, len(with), len(without), "messages")
	for message := range with {
		if with[message] > without[message] {
			t.Errorf("%s has %d effects with the operator, but %d without", message, with[message], without[message])
		}
	}

	most := func(effects map[string]int) int { return slices.Max(slices.Collect(maps.Values(effects))) }
	if managed.worker.Retention == defaultRetention {
		must.Equal(t, most(without), 2, "most effects with Symfony alone")
		must.Equal(t, most(with) == 1 || managed.warned, true, "the operator prevents the second effect, or has warned of it")
		return
	}
	must.Equal(t, most(with), 1, "most effects with the operator")
	managed.wait(4) // The cause is gone. Symfony deletes nothing within a year, so only pruning can.
	managed.mustPrune()
	must.Equal(t, managed.recordsOlderThan(defaultRetention+time.Hour), 0, "expired records")
}

// shop is a Symfony application with its database and, optionally, a daily inbox prune.
type shop struct {
	t      *testing.T
	url    string
	conn   *pgx.Conn
	worker consumer.Worker
	orders int
	// restored is the number of records that pg_restore has loaded.
	restored int

	// spec is the spec of the manifest. If empty, Symfony runs alone.
	spec  string
	name  string
	flags []string
	role  pgtest.Role
	// warned reports that a run has named a risk.
	warned bool
}

func newShop(t *testing.T, retention time.Duration, transports string) *shop {
	t.Helper()
	s := &shop{t: t, url: pgtest.Shared(t).NewDatabase(t), name: "orders"}
	s.role = pgtest.NewRole(t, s.url, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable,
		"GRANT SELECT, INSERT, UPDATE, DELETE ON messenger_inbox TO {role}", "GRANT SELECT ON messenger_messages TO {role}",
		"ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO {role}")
	s.conn = pgtest.Connect(t, s.url)
	must.Succeed(t, consumer.SetupShipments(t.Context(), s.conn))
	s.worker = consumer.Worker{Transport: "async", Database: s.conn, Retention: retention, Handle: consumer.Ship}
	if transports != "" {
		declared := "applicationPeriod: " + retention.String()
		if retention == longRetention {
			declared += ", period: 168h"
		}
		s.declare(declared, transports)
	}
	return s
}

// declare sets the spec of the manifest.
func (s *shop) declare(retention, transports string) {
	s.spec = fmt.Sprintf("database: {secretRef: {name: database}}, retention: {%s}, %s", retention, transports)
}

func (s *shop) execute(statements ...string) {
	s.t.Helper()
	for _, statement := range statements {
		pgtest.Execute(s.t, s.conn, s.role.In(statement))
	}
}

// handle runs Symfony's inbox SQL, its garbage collection and the handler, which ships one order.
func (s *shop) handle(id string) {
	s.t.Helper()
	must.Get(s.worker.Process(s.t.Context(), consumer.Delivery{Message: consumer.Message{ID: id, Body: id}})).Or(s.t)
}

func (s *shop) handleNewOrder() {
	s.t.Helper()
	s.orders++
	s.handle(fmt.Sprint("order-", s.orders))
}

// keptMessage is a handled message that still has a row in a queue table.
type keptMessage struct{ id, table string }

// handleAndKeep handles a message that Symfony has serialized, and leaves its row in a queue.
func (s *shop) handleAndKeep(rowName, table, queue string) keptMessage {
	s.t.Helper()
	row := symfony.RowNamed(rowName)
	s.handle(row.ID)
	must.Get(s.conn.Exec(s.t.Context(), "INSERT INTO "+table+" (headers, body, queue_name) VALUES ($1, $2, $3)",
		row.Headers, row.Body, queue)).Or(s.t)
	return keptMessage{row.ID, table}
}

// redeliver hands the message to a worker again, which then acknowledges it.
func (s *shop) redeliver(m keptMessage) {
	s.t.Helper()
	s.handle(m.id)
	s.execute("DELETE FROM " + m.table)
}

// effects counts the shipments of each message.
func (s *shop) effects() map[string]int {
	s.t.Helper()
	return pgtest.Value[map[string]int](s.t, s.conn,
		"SELECT json_object_agg(order_number, n) FROM (SELECT order_number, count(*) AS n FROM shipments GROUP BY 1) orders")
}

func (s *shop) recordsOlderThan(age time.Duration) int {
	s.t.Helper()
	return pgtest.Value[int](s.t, s.conn, `SELECT count(*) FROM messenger_inbox
		WHERE consumer = 'async' AND handled_at <= now() AT TIME ZONE 'UTC' - $1::interval`, age)
}

// dump returns the path of a dump of the inbox table.
func (s *shop) dump(flags ...string) string {
	s.t.Helper()
	path := filepath.Join(s.t.TempDir(), "inbox.dump")
	flags = append(flags, "--format=custom", "--table=messenger_inbox", "--file="+path, s.url)
	if output, err := exec.Command(pgtest.Shared(s.t).Binary("pg_dump"), flags...).CombinedOutput(); err != nil {
		s.t.Fatalf("pg_dump: %v: %s", err, output)
	}
	return path
}

func (s *shop) restore(dump string) {
	s.t.Helper()
	before := s.recordsOlderThan(0)
	output, err := exec.Command(pgtest.Shared(s.t).Binary("pg_restore"), "--data-only", "--dbname="+s.url, dump).CombinedOutput()
	if err != nil {
		s.t.Errorf("pg_restore: %v: %s", err, output)
	}
	s.restored += s.recordsOlderThan(0) - before
}

// prune runs inbox prune. It requires a manifest.
func (s *shop) prune() outcome {
	s.t.Helper()
	path := filepath.Join(s.t.TempDir(), "inbox.yaml")
	document := manifests.WithDefaultRetention(fmt.Sprintf(
		"{apiVersion: messaginginbox.dev/v1alpha1, kind: MessagingInbox, metadata: {name: %s}, spec: {%s}}", s.name, s.spec))
	must.Succeed(s.t, os.WriteFile(path, []byte(document), 0o600))
	return finish(s.t, command(s.role.URL, append([]string{"prune", "-f", path}, s.flags...)...), nil)
}

// mustPrune runs inbox prune, if the operator is installed, and requires it to succeed.
func (s *shop) mustPrune() {
	s.t.Helper()
	if s.spec != "" {
		s.prune().must(s.t, exitDone)
	}
}

// wait lets days pass. Each begins with a successful run, and ends with a new order.
func (s *shop) wait(days int) {
	s.t.Helper()
	for range days {
		s.mustPrune()
		s.passDay()
	}
}

// waitForWarning waits for longer than a week. The runs may fail, and the last of them must name the risk.
func (s *shop) waitForWarning(wantText ...string) {
	s.t.Helper()
	const days = 8
	for day := 1; day <= days; day++ {
		if s.spec != "" {
			if o := s.prune(); day == days {
				must.Contain(s.t, o.stderr, wantText...)
				s.warned = true
			}
		}
		s.passDay()
	}
}

// passDay backdates the database by a day, and then handles a new order.
func (s *shop) passDay() {
	s.t.Helper()
	backdateByOneDay(s.t, s.conn)
	s.handleNewOrder()
}

// backdateByOneDay moves every time in the database back by a day, including those in the ids of lease rows.
func backdateByOneDay(t *testing.T, conn *pgx.Conn) {
	t.Helper()
	backdate.Inbox(t, conn.Config().ConnString(), 24*time.Hour)
	for _, table := range pgtest.Values[string](t, conn, "SELECT tablename FROM pg_tables WHERE tablename LIKE '%\\_messages'") {
		pgtest.Execute(t, conn,
			"UPDATE "+table+" SET created_at = created_at - interval '1 day', available_at = available_at - interval '1 day'")
	}
}
