package prunermodel

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/inbox/lease"
)

const (
	day = 24 * time.Hour
	// lateLeaseID is the id of the lease that is published during a run.
	lateLeaseID = "feedfeed00"
	// unboundedSeconds stands for a retention without a bound.
	unboundedSeconds = 0xffffffff
)

// leaseRow is the retention that a resource without scanned queues requires for one transport.
// The model encodes and evaluates it independently of package lease.
type leaseRow struct {
	lease     string // ten hexadecimal digits
	transport string // the name, or its digest
	seconds   int64
	written   time.Time
}

var leaseRowFormat = regexp.MustCompile(`^([0-9a-f]{10}) claim transport=(\S+) retention=(\S+) #MODEL$`)

func (l leaseRow) id() string {
	retention := l.retention().String()
	if l.seconds == unboundedSeconds {
		retention = "unbounded"
	}
	return fmt.Sprintf("%s claim transport=%s retention=%s #MODEL", l.lease, l.transport, retention)
}

func parseLeaseRow(k key, m timestamp) (l leaseRow, ok bool) {
	parts := leaseRowFormat.FindStringSubmatch(k.id)
	if parts == nil {
		return leaseRow{}, false
	}
	l = leaseRow{lease: parts[1], transport: parts[2], seconds: unboundedSeconds, written: m.at}
	if retention, err := time.ParseDuration(parts[3]); err == nil {
		l.seconds = int64(retention / time.Second)
	}
	return l, true
}

// leaseTime formats the time of a lease row. A column without a time zone ignores the offset.
func leaseTime(at time.Time) string { return at.UTC().Format(time.DateTime) + "+00" }

func (l leaseRow) retention() time.Duration { return time.Duration(l.seconds) * time.Second }

func (l leaseRow) expired(now time.Time) bool {
	return !now.Before(l.written.Add(min(l.retention(), 363*day) + 2*day))
}

// binds reports whether the lease requires more of the job than its retention. Leases count in whole seconds.
func (l leaseRow) binds(j job, now time.Time) bool {
	shared := slices.ContainsFunc(j.Transports, func(name string) bool { return lease.RowName(name) == l.transport })
	return shared && !l.expired(now) && (l.seconds == unboundedSeconds || l.retention()-j.Retention >= time.Second)
}

func (k key) isLease() bool { return !k.noTransport && k.transport == lease.TransportName }

func (r records) withoutLeases() records {
	rest := records{}
	for k, m := range r {
		if !k.isLease() {
			rest[k] = m
		}
	}
	return rest
}

// kept returns how long the job must keep records: for its retention, or for the longest bounded lease.
func (r records) kept(j job, now time.Time) time.Duration {
	kept := j.Retention
	for k, m := range r {
		if l, ok := parseLeaseRow(k, m); k.isLease() && ok && l.seconds != unboundedSeconds && l.binds(j, now) {
			kept = max(kept, l.retention())
		}
	}
	return kept
}

// forbidden reports whether an unbounded lease binds the job, or a lease is unreadable.
func (r records) forbidden(j job, now time.Time) bool {
	for k, m := range r {
		if l, ok := parseLeaseRow(k, m); k.isLease() && (!ok || l.seconds == unboundedSeconds && l.binds(j, now)) {
			return true
		}
	}
	return false
}

// expiredLeases returns the expired lease rows that are older than the cutoff.
func (l policy) expiredLeases(all records, now time.Time) records {
	expired := records{}
	for k, m := range all {
		if row, ok := parseLeaseRow(k, m); k.isLease() && ok && row.expired(now) && l.expired(m) {
			expired[k] = m
		}
	}
	return expired
}

// addLeases adds random leases of other resources.
func (c *content) addLeases(d random, s timing) {
	if !d.chance(40) {
		return
	}
	add := func(id string, age time.Duration) {
		c.transports, c.ids = append(c.transports, new(lease.TransportName)), append(c.ids, &id)
		c.times = append(c.times, new(leaseTime(s.now.Add(-age))))
	}
	retention := int64(s.retention / time.Second)
	names := append([]string{"never used", "elsewhere"}, transports...)
	for range d.between(1, 6) {
		l := leaseRow{
			lease:     fmt.Sprintf("%010x", d.Uint64N(1<<40)),
			transport: lease.RowName(pick(d, names...)),
			seconds:   pick(d, 1, retention/2, retention),
		}
		age := d.within(40 * time.Hour)
		switch d.IntN(10) {
		case 0: // longer than the retention
			l.seconds = pick(d, retention+1, 2*retention, unboundedSeconds)
		case 1, 2, 3: // expired
			l.seconds = pick(d, 1, retention, 2*retention)
			age = l.retention() + 49*time.Hour + d.within(200*day)
		}
		add(l.id(), age)
	}
	if d.chance(5) {
		add("0123456789 later #MODEL", time.Hour) // unreadable
	}
}

// publishLateLease publishes an unbounded lease between two DELETEs, and takes a snapshot.
func (s *injector) publishLateLease(ctx context.Context) (fired bool, err error) {
	conn, err := s.harness.connect(ctx)
	if err != nil {
		return false, err
	}
	defer func() { _ = conn.Close(ctx) }() // the transaction has ended
	err = pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		script := "SET lock_timeout = '5s'; LOCK TABLE {table} IN EXCLUSIVE MODE"
		for _, name := range append([]string{"never used"}, transports...) {
			l := leaseRow{lease: lateLeaseID, transport: lease.RowName(name), seconds: unboundedSeconds}
			script += fmt.Sprintf(`; INSERT INTO {table} ("consumer", "message_id", "handled_at") VALUES ('%s', '%s', '%s')`,
				lease.TransportName, l.id(), leaseTime(time.Now()))
		}
		if _, err = tx.Exec(ctx, s.table.sql(script)); err != nil {
			return err
		}
		s.atLateLease, _, err = snapshot(ctx, conn, s.table)
		return err
	})
	return err == nil, err
}

func (s *harness) releaseLateLease(ctx context.Context, t table) error {
	return s.execute(ctx, t.sql(fmt.Sprintf(`DELETE FROM {table} WHERE "consumer" = '%s' AND left("message_id"::text, 10) = '%s'`,
		lease.TransportName, lateLeaseID)))
}

// checkLeases checks that the run deleted no record that a lease requires.
func (v *verdict) checkLeases() {
	v.forbidden = v.before.forbidden(v.job, v.began)
	if v.forbidden && len(v.deleted) > 0 {
		v.failf("%d records were deleted despite a lease, such as %v", len(v.deleted), anyOf(v.deleted))
	}
	if v.faultKind != lateLease {
		return
	}
	// Above READ COMMITTED, one batch may have taken its snapshot before the lease was committed.
	allowed := int64(0)
	if v.snapshots {
		allowed = int64(v.job.BatchSize)
	}
	if gone := v.atLateLease.withoutLeases().without(v.after); int64(len(gone)) > allowed {
		v.failf("%d records were deleted after a lease was published, such as %v", len(gone), anyOf(gone))
	}
}
