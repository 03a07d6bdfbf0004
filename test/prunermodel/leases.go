package prunermodel

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/inbox/reserved"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/redelivery"
)

const (
	day = 24 * time.Hour
	// lateKeep is the keep of the row that is written during a run. It exceeds every other keep.
	lateKeep = 5000 * day
	// ownQueues identifies the row of a job, which scans nothing.
	ownQueues = "none"
	// noTime is the zero time in a row's id.
	noTime = "00010101T000000Z"
)

// leaseRow is a lease row. The model encodes and evaluates it independently of package lease.
type leaseRow struct {
	queues  string
	keep    time.Duration
	marks   string // the time of all three marks, which must bind no other run
	written time.Time
}

var (
	leaseRowFormat = regexp.MustCompile(`^(?:v\d+ )?queues=(\S+) keep=(\S+) spacings=`)
	lateRow        = leaseRow{queues: "late", keep: lateKeep, marks: noTime}
)

func (l leaseRow) id() string {
	return fmt.Sprintf("v1 queues=%s keep=%s spacings=model since=%[3]s marks=%[3]s %[3]s %[3]s ended=%[3]s snapshots=false #MODEL",
		l.queues, l.keep, l.marks)
}

// parseLeaseRow gives a row of another format no keep.
func parseLeaseRow(k key, m timestamp) leaseRow {
	l := leaseRow{written: m.at}
	if parts := leaseRowFormat.FindStringSubmatch(k.id); parts != nil {
		l.queues = parts[1]
		l.keep, _ = time.ParseDuration(parts[2]) // 0 if it is invalid
	}
	return l
}

// leaseTime formats the time of a lease row. A column without a time zone ignores the offset.
func leaseTime(at time.Time) string { return at.UTC().Format(time.DateTime) + "+00" }

func (l leaseRow) expired(now time.Time) bool { return !now.Before(l.written.Add(l.keep)) }

func (l leaseRow) stale(now time.Time) bool { return l.expired(now) && now.Sub(l.written) > 7*day }

func (k key) isLease() bool { return !k.noTransport && k.transport == reserved.Lease }

func (r records) withoutLeases() records {
	rest := records{}
	for k, m := range r {
		if !k.isLease() {
			rest[k] = m
		}
	}
	return rest
}

// leaseRows returns the lease rows.
func (r records) leaseRows() map[key]leaseRow {
	rows := map[key]leaseRow{}
	for k, m := range r {
		if k.isLease() {
			rows[k] = parseLeaseRow(k, m)
		}
	}
	return rows
}

// keep returns the keep of the job's own row.
func (j job) keep() time.Duration {
	if j.Required == 0 {
		return 0
	}
	return redelivery.RoundUp(j.Required)
}

// kept returns how long the job must keep records: for its retention, or for the longest unexpired keep.
func (r records) kept(j job, now time.Time) time.Duration {
	kept := j.Retention
	if !j.DryRun {
		kept = max(kept, j.keep())
	}
	for _, l := range r.leaseRows() {
		if !l.expired(now) {
			kept = max(kept, l.keep)
		}
	}
	return kept
}

// addLeases adds random lease rows of other manifests and versions.
func (c *content) addLeases(d random, s timing) {
	if !d.chance(40) {
		return
	}
	add := func(id string, age time.Duration) {
		c.transports, c.ids = append(c.transports, new(reserved.Lease)), append(c.ids, &id)
		c.times = append(c.times, new(leaseTime(s.now.Add(-age))))
	}
	versions := []string{"v1 ", "v2 ", ""}
	for n := range d.between(1, 6) {
		l := leaseRow{
			queues: fmt.Sprintf("%010x", d.Uint64N(1<<40)),
			marks:  pick(d, noTime, "20200101T000000Z"),
			keep:   pick(d, time.Second, s.retention/2, s.retention),
		}
		age := d.within(40 * time.Hour)
		switch d.IntN(10) {
		case 0: // longer than the retention
			l.keep = pick(d, s.retention+time.Second, 2*s.retention, 400*day)
		case 1, 2, 3: // expired
			l.keep = pick(d, time.Second, s.retention, 2*s.retention)
			age = l.keep + time.Hour + d.within(200*day)
		}
		add(strings.Replace(l.id(), "v1 ", versions[n%len(versions)], 1), age)
	}
	if d.chance(5) {
		add("another format", time.Hour)
		add("another format, stale", 8*day)
	}
}

// writeLateLease writes lateRow between two DELETEs, and takes a snapshot.
func (s *injector) writeLateLease(ctx context.Context) (fired bool, err error) {
	conn, err := s.harness.connect(ctx)
	if err != nil {
		return false, err
	}
	defer func() { _ = conn.Close(ctx) }() // the transaction has ended
	err = pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		script := fmt.Sprintf(`SET lock_timeout = '5s'; LOCK TABLE {table} IN EXCLUSIVE MODE;
			INSERT INTO {table} ("consumer", "message_id", "handled_at") VALUES ('%s', '%s', '%s')`,
			reserved.Lease, lateRow.id(), leaseTime(time.Now()))
		if _, err = tx.Exec(ctx, s.table.sql(script)); err != nil {
			return err
		}
		s.atLateLease, _, err = snapshot(ctx, conn, s.table)
		return err
	})
	return err == nil, err
}

func (s *harness) deleteLateLease(ctx context.Context, t table) error {
	return s.execute(ctx, t.sql(fmt.Sprintf(`DELETE FROM {table} WHERE "consumer" = '%s' AND "message_id" = '%s'`,
		reserved.Lease, lateRow.id())))
}

// checkLeaseRows checks that the run wrote only its own row, and deleted only stale ones.
func (v *verdict) checkLeaseRows() {
	before := v.before.leaseRows()
	for k, l := range before {
		_, remains := v.after[k]
		mayDelete := !v.job.DryRun && (l.stale(v.ended) || l.queues == ownQueues)
		switch {
		case !remains && !mayDelete:
			v.failf("the lease row %v was deleted", k)
		case remains && v.after[k] != v.before[k]:
			v.failf("the time of the lease row %v changed", k)
		case remains && l.stale(v.began) && v.finishedUnhindered():
			v.failf("the run is done, and the stale lease row %v is left", k)
		}
	}
	own := 0
	for k, l := range v.after.leaseRows() {
		_, existed := before[k]
		isOwn := l.queues == ownQueues && l.keep == v.job.keep()
		if isOwn {
			own++
		}
		mayAppear := isOwn && !v.job.DryRun || l.queues == lateRow.queues
		if !existed && !mayAppear {
			v.failf("the lease row %v appeared", k)
		}
	}
	if own > 1 || own == 0 && v.finishedUnhindered() {
		v.failf("the table has %d lease rows of the job", own)
	}
}

// finishedUnhindered reports whether a real run is done without a fault or an obstacle.
func (v *verdict) finishedUnhindered() bool {
	done := v.result.report != nil && v.result.report.Result == pruner.ResultDone
	return done && !v.job.DryRun && v.faultKind == noFault && len(v.obstacle.make) == 0
}

// checkLateLease checks that the run deleted no record that a row written during the run keeps.
func (v *verdict) checkLateLease() {
	if v.faultKind != lateLease {
		return
	}
	// Above READ COMMITTED, one batch may have taken its snapshot before the lease was committed.
	allowed := int64(0)
	if v.snapshots {
		allowed = int64(v.job.BatchSize)
	}
	gone := v.atLateLease.withoutLeases().without(v.after)
	late := policy{cutoff: cutoffAt(v.ended, lateKeep)}
	maps.DeleteFunc(gone, func(_ key, m timestamp) bool { return late.expired(m) })
	if int64(len(gone)) > allowed {
		v.failf("%d records were deleted after a lease row was written, such as %v", len(gone), anyOf(gone))
	}
}
