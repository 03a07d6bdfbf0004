//go:build integration

package prunermodel

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/broker/queuesource"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/inbox/reserved"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/backdate"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

const (
	// step is the model's unit of time, and the interval of the pruning schedule.
	step = 6 * time.Hour
	// busyPeriod is how long messages arrive and the operator has outages.
	busyPeriod = 30 * day
	// longOutageAt is when an outage begins that lasts until the renewal deadline.
	longOutageAt = 6 * day
)

// deployment is the configuration of a renewal episode.
type deployment struct {
	workQueue         redelivery.Type // a scan sees the work queues only if this is Doctrine
	applicationPeriod time.Duration   // retention of Symfony's GC
	suspended         bool            // runs only renew, so only Symfony's GC deletes
	period            time.Duration   // 0 means the shortest one that is safe
}

var (
	onDoctrine = deployment{workQueue: redelivery.Doctrine, applicationPeriod: 7 * day}
	onAMQP     = deployment{workQueue: redelivery.AMQP, applicationPeriod: 14 * day}
	suspended  = deployment{workQueue: redelivery.Doctrine, applicationPeriod: 7 * day, suspended: true}
	// noPeriod has the default period, which ends just before Symfony's GC.
	noPeriod = deployment{workQueue: redelivery.AMQP, applicationPeriod: 14 * day, period: 14*day - 6*time.Hour}
)

func TestRenewal_KeepsRecordOfMessageThatEvadesTwoMarks(t *testing.T) {
	t.Parallel()
	must.Succeed(t, newRenewalModel(t, pgtest.Run(t, pgtest.Options{}), onAMQP, 1).playEvasion())
}

// message is a committed message that can still be redelivered, and so needs its record.
type message struct {
	row     int // its id in messenger_messages
	queue   string
	leaveAt time.Duration
	// seen is true if a scan saw the message in its current queue. unseenRedispatch is true if it has been
	// redispatched without that since a scan last saw it.
	seen, unseenRedispatch bool
	// gaps counts the pauses and the series of scans that have missed it, since a scan last saw it.
	// inPause is true if the last of them is a pause.
	gaps    int
	inPause bool
}

func (m *message) id() string { return fmt.Sprintf("%032x", m.row) }

// renewalModel plays a Symfony application against the real pruner. Time passes by backdating.
type renewalModel struct {
	deployment
	t                *testing.T
	random           random
	conn, prunerConn *pgx.Conn
	url              string
	options          pruner.Options
	renewal          pruner.Renewal // unaffected by mutations of options
	overrun          time.Duration  // by how much an outage may exceed the deadline
	twoMarks         bool           // the row forgets its oldest mark

	// Times count from the start of the episode.
	now, deadline, outageUntil        time.Duration
	messages                          []*message
	handled, redispatches, missedRuns int
}

func newRenewalModel(t *testing.T, server *pgtest.Server, d deployment, seed uint64) *renewalModel {
	t.Helper()
	url := server.NewDatabase(t)
	config := connect.Config(t, url)
	m := &renewalModel{deployment: d, t: t, url: url, random: newRandom(seed), conn: pgtest.Connect(t, url)}
	m.prunerConn = connect.Limited(t, config, postgres.Limits{StatementTimeout: runTimeout})
	pgtest.Execute(t, m.conn, "SET TimeZone = 'UTC'", symfony.MessagesTable,
		`CREATE TABLE messenger_inbox (consumer varchar(190), message_id varchar(190),
			handled_at timestamp(0) NOT NULL, PRIMARY KEY (consumer, message_id))`,
		"CREATE INDEX ON messenger_inbox (consumer, handled_at)")
	contract := dbschema.Contract{
		Schema: "public", Table: "messenger_inbox",
	}

	target := queuescan.NewDoctrineTarget("failed", "doctrine://default", queuescan.Place{}, config)
	transports := []redelivery.Transport{
		{Name: "orders", Type: d.workQueue, Inbox: true, FailureTransport: "failed"},
		{Name: "billing", Type: d.workQueue, Inbox: true, FailureTransport: "failed"},
		{Name: "failed", Type: redelivery.Doctrine, Scanned: true},
	}
	rule := lease.Rule{Threshold: redelivery.Threshold(redelivery.DefaultMaxDowntime)}
	rule.Required = redelivery.RequireWithRenewal(transports, rule.Threshold).Required
	rule.MaxPause = d.applicationPeriod - rule.Required
	if d.workQueue == redelivery.Doctrine {
		rule.SnapshotSpacing = redelivery.SnapshotSpacing(transports, 0)
	}
	m.renewal = pruner.Renewal{
		Rule: rule,
		Scan: func(ctx context.Context, visit func(queuescan.Message) error) ([]queuesource.Source, error) {
			return queuescan.Scan(ctx, []queuescan.Target{target}, visit)
		},
	}
	m.options = pruner.Options{
		Contract: contract, Transports: []string{"orders", "billing"},
		Retention: max(d.period, rule.Required), Required: rule.Required,
		Renewal: new(m.renewal), RenewOnly: d.suspended,
		BatchSize: 1000, MaxDuration: runTimeout,
	}
	return m
}

func (m *renewalModel) exec(sql string, arguments ...any) {
	m.t.Helper()
	must.Get(m.conn.Exec(m.t.Context(), sql, arguments...)).Or(m.t)
}

// play runs the busy period, and returns an error as soon as a needed record is missing.
func (m *renewalModel) play() error {
	for ; m.now < busyPeriod; m.advance() {
		m.exec("DELETE FROM messenger_inbox WHERE consumer = ANY ($1) AND handled_at < now() - $2::interval",
			m.options.Transports, m.applicationPeriod)
		m.dropMessagesBeyondDeadline()
		if err := m.checkRecords("Symfony's GC"); err != nil {
			return err
		}
		m.runWorkers()
		paused := m.operatorDown()
		m.countGaps(paused)
		if paused {
			m.missedRuns++
			continue
		}
		m.prune()
		if err := m.checkRecords("the pruner"); err != nil {
			return err
		}
	}
	return nil
}

// countGaps updates message.gaps for this step.
func (m *renewalModel) countGaps(paused bool) {
	for _, msg := range m.messages {
		visible := msg.queue == "failed" || m.workQueue == redelivery.Doctrine
		switch {
		case visible && !paused:
			msg.gaps = 0
		case msg.gaps == 0 || msg.inPause != paused:
			msg.gaps++
		}
		msg.inPause = paused
	}
}

// dropMessagesBeyondDeadline forgets the messages that have lost their records to Symfony's GC in a way that
// the deadline does not cover. It covers one pause and one trip; see "Remaining risks" in the contract.
func (m *renewalModel) dropMessagesBeyondDeadline() {
	ids := m.recordIDs()
	m.messages = slices.DeleteFunc(m.messages, func(msg *message) bool {
		dropped := msg.gaps > 2 && !slices.Contains(ids, msg.id())
		if dropped {
			m.exec("DELETE FROM messenger_messages WHERE id = $1", msg.row)
		}
		return dropped
	})
}

// playEvasion plays the worst case that the rule allows. After one scan has seen a message, the operator is
// down whenever the message waits in the failure queue, and runs throughout both of its trips.
func (m *renewalModel) playEvasion() error {
	msg := &message{row: 1}
	m.messages = []*message{msg}
	m.exec("INSERT INTO messenger_inbox VALUES ('orders', $1, now() - interval '11 hours')", msg.id())
	m.enqueue(msg, "failed", day)
	m.prune()
	for range 2 {
		m.pass(4 * day)
		m.exec("DELETE FROM messenger_messages")
		m.enqueue(msg, "orders", redelivery.DefaultMaxDowntime)
		for end := m.now + redelivery.DefaultMaxDowntime; m.now <= end; m.advance() {
			m.prune()
			if err := m.checkRecords("the pruner"); err != nil {
				return err
			}
		}
		m.enqueue(msg, "failed", day)
	}
	return nil
}

// settle empties the work queues and prunes, without Symfony's GC, until the retention has passed
// and three marks are set.
func (m *renewalModel) settle() {
	m.exec("DELETE FROM messenger_messages WHERE queue_name <> 'failed'")
	m.messages = slices.DeleteFunc(m.messages, func(msg *message) bool { return msg.queue != "failed" })
	m.options.RenewOnly = false
	threeMarks := 3 * (m.renewal.Rule.Spacing() + step)
	for end := m.now + max(m.options.Retention+3*step, threeMarks+day); m.now < end; m.advance() {
		m.prune()
	}
}

// runWorkers delivers the messages that are due, and commits new ones whose ack is lost.
func (m *renewalModel) runWorkers() {
	m.messages = slices.DeleteFunc(m.messages, func(msg *message) bool {
		return msg.leaveAt <= m.now && m.deliver(msg)
	})
	for range 4 {
		m.handled++
		msg, transport := &message{row: m.handled}, pick(m.random, m.options.Transports...)
		m.exec("INSERT INTO messenger_inbox VALUES ($1, $2, now())", transport, msg.id())
		m.enqueue(msg, transport, redelivery.DefaultMaxDowntime)
		m.messages = append(m.messages, msg)
	}
}

// deliver takes a message from its queue, and reports whether it was acknowledged for good.
func (m *renewalModel) deliver(msg *message) bool {
	if msg.queue == "failed" && !msg.seen && m.workQueue != redelivery.Doctrine {
		if msg.unseenRedispatch { // The window covers only one: see Limits in docs/concepts/renewal.md.
			return false
		}
		msg.unseenRedispatch = true
	}
	m.exec("DELETE FROM messenger_messages WHERE id = $1", msg.row)
	switch {
	case m.random.chance(15):
		return true
	case msg.queue == "failed":
		m.redispatches++
		m.enqueue(msg, pick(m.random, m.options.Transports...), redelivery.DefaultMaxDowntime)
	default:
		m.enqueue(msg, "failed", pick(m.random, day, 7*day, busyPeriod))
	}
	return false
}

func (m *renewalModel) enqueue(msg *message, queue string, maxStay time.Duration) {
	msg.queue, msg.leaveAt, msg.seen = queue, m.now+m.random.within(maxStay), false
	if queue == "failed" || m.workQueue == redelivery.Doctrine {
		headers, body := pick(m.random, symfony.PHP, symfony.JSON)(msg.id())
		m.exec("INSERT INTO messenger_messages (id, headers, body, queue_name) VALUES ($1, $2, $3, $4)",
			msg.row, headers, body, queue)
	}
}

// operatorDown reports whether this step's run is missed. Every outage ends before the deadline.
func (m *renewalModel) operatorDown() bool {
	if m.now == longOutageAt {
		m.outageUntil = busyPeriod
	} else if m.now > max(longOutageAt, m.outageUntil) && m.random.chance(10) {
		m.outageUntil = m.now + m.random.within(7*day)
	}
	if m.now+step >= m.deadline+m.overrun {
		m.outageUntil = 0
	}
	return m.now < m.outageUntil
}

func (m *renewalModel) prune() {
	report := must.Get(pruner.Prune(m.t.Context(), m.prunerConn, m.options, nil)).Or(m.t)
	if report.Result != pruner.ResultDone || report.Scan != nil && report.Scan.Problem != "" {
		m.t.Fatalf("the run after %s ended as %s: %s", m.now, report.Result, report.Message)
	}
	m.deadline = m.now + m.renewal.Rule.MaxPause
	for _, msg := range m.messages {
		if msg.queue == "failed" {
			msg.seen, msg.unseenRedispatch = true, false
		}
	}
}

func (m *renewalModel) advance() { m.pass(step) }

// pass lets time pass by backdating all rows.
func (m *renewalModel) pass(duration time.Duration) {
	if m.twoMarks {
		id := pgtest.Value[string](m.t, m.conn, "SELECT message_id FROM messenger_inbox WHERE consumer = $1", reserved.Lease)
		row := lease.Decode(id, time.Time{})
		row.Cutoffs[1] = row.Cutoffs[2]
		m.exec("UPDATE messenger_inbox SET message_id = $1 WHERE message_id = $2", row.NewID(), id)
	}
	backdate.Inbox(m.t, m.url, duration)
	m.exec("UPDATE messenger_messages SET created_at = created_at - $1::interval", duration)
	m.now += duration
}

func (m *renewalModel) recordIDs() []string {
	return pgtest.Values[string](m.t, m.conn, "SELECT message_id FROM messenger_inbox WHERE consumer <> $1",
		reserved.Lease)
}

// checkRecords checks the invariant: every message that can be redelivered has its record.
func (m *renewalModel) checkRecords(lastDeleter string) error {
	ids := m.recordIDs()
	for _, msg := range m.messages {
		if !slices.Contains(ids, msg.id()) {
			return fmt.Errorf("after %s, %s deleted the record of message %d in queue %q",
				m.now, lastDeleter, msg.row, msg.queue)
		}
	}
	return nil
}
