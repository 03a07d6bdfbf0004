package prunermodel

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
)

// noticeTransport is the reserved transport name of what resources of other clusters say in the
// table. This file is written from docs/clusters.md.
const noticeTransport = "messaginginbox.lease"

// intruder is the resource that speaks up during a run.
const intruder = "feedfeed00"

// unboundedSeconds is what a resource says that needs the proofs for ever.
const unboundedSeconds = 0xfffffff

// notice is what a resource says of one transport.
type notice struct {
	writer    string // ten hexadecimal digits
	transport string // six digits of a digest
	seconds   int64  // for which it needs the proofs
	renewed   time.Time
}

func transportDigest(name string) string {
	digest := sha256.Sum256([]byte(name))
	return hex.EncodeToString(digest[:3])
}

// momentBefore is the last time at 04:37:11 UTC.
func momentBefore(at time.Time) time.Time {
	at = at.UTC()
	moment := time.Date(at.Year(), at.Month(), at.Day(), 4, 37, 11, 0, time.UTC)
	if moment.After(at) {
		moment = moment.AddDate(0, 0, -1)
	}
	return moment
}

// id says when it was written by the seconds since the moment, in a cycle of twelve days.
func (n notice) id() string {
	first := time.Date(1970, 1, 1, 4, 37, 11, 0, time.UTC)
	return fmt.Sprintf("1b01%07x%05x%s%s", n.seconds, int64(n.renewed.Sub(first)/time.Second)%(12*24*3600), n.transport, n.writer)
}

var noticeID = regexp.MustCompile(`^1b01([0-9a-f]{7})([0-9a-f]{5})([0-9a-f]{6})([0-9a-f]{10})$`)

func (k key) isNotice() bool { return !k.noTransport && k.transport == noticeTransport }

// noticeOf reads a record. readable is false for what is no notice.
func noticeOf(k key, m moment) (n notice, readable bool) {
	parts := noticeID.FindStringSubmatch(plain(k.id))
	if parts == nil {
		return notice{}, false
	}
	seconds, _ := strconv.ParseInt(parts[1], 16, 64) // the pattern allows nothing else
	since, _ := strconv.ParseInt(parts[2], 16, 64)
	return notice{writer: parts[4], transport: parts[3], seconds: seconds, renewed: m.at.Add(time.Duration(since%(24*3600)) * time.Second)}, true
}

// holds says whether it still asks for something: it was renewed within its need, at most 363 days,
// and two days.
func (n notice) holds(now time.Time) bool {
	need := min(time.Duration(n.seconds)*time.Second, 363*24*time.Hour)
	return now.Before(n.renewed.Add(need + 48*time.Hour))
}

// proofs are the records that are no notices.
func (r records) proofs() records {
	rest := records{}
	for k, m := range r {
		if !k.isNotice() {
			rest[k] = m
		}
	}
	return rest
}

// forbidden says whether a run must not delete, because of what others say.
func (r records) forbidden(j job, now time.Time) bool {
	type speaker struct{ writer, transport string }
	last := map[speaker]notice{}
	for k, m := range r {
		if !k.isNotice() {
			continue
		}
		n, readable := noticeOf(k, m)
		if !readable {
			return true
		}
		if known, some := last[speaker{n.writer, n.transport}]; !some || n.renewed.After(known.renewed) {
			last[speaker{n.writer, n.transport}] = n
		}
	}
	for _, n := range last {
		concerned := j.Transports == nil || slices.ContainsFunc(j.Transports, func(name string) bool { return transportDigest(name) == n.transport })
		if concerned && n.holds(now) && (n.seconds == unboundedSeconds || time.Duration(n.seconds)*time.Second > j.Retention) {
			return true
		}
	}
	return false
}

// spent are the notices that hold no more and are expired as records: a run may delete them.
func (l law) spent(all records, now time.Time) records {
	spent := records{}
	for k, m := range all {
		if n, readable := noticeOf(k, m); k.isNotice() && readable && !n.holds(now) && l.expired(m) {
			spent[k] = m
		}
	}
	return spent
}

// addNotices adds what some resources say or said, and sometimes what forbids to prune.
func (c *content) addNotices(d dice, s scene) {
	if !d.chance(40) {
		return
	}
	retention := int64(s.retention / time.Second)
	names := append([]string{"never used", "elsewhere"}, transports...)
	for range d.between(1, 6) {
		n := notice{writer: fmt.Sprintf("%010x", d.Uint64N(1<<40)), transport: transportDigest(pick(d, names...)), seconds: pick(d, 1, retention/2, retention)}
		age := d.within(40 * time.Hour)
		switch d.IntN(10) {
		case 0:
			n.seconds = pick(d, retention+1, 2*retention, unboundedSeconds)
		case 1, 2, 3: // it went away
			n.seconds = pick(d, 1, min(retention, 100*24*3600))
			age = time.Duration(n.seconds)*time.Second + 49*time.Hour + d.within(200*24*time.Hour)
		case 4: // it needed more until an hour ago
			earlier := n
			earlier.seconds, earlier.renewed = retention*3, s.now.Add(-age-time.Hour).Truncate(time.Second)
			c.addNotice(earlier, s)
		}
		n.renewed = s.now.Add(-age).Truncate(time.Second)
		c.addNotice(n, s)
	}
	if d.chance(5) {
		c.addNotice(notice{writer: "unreadable", transport: transportDigest("orders"), renewed: s.now.Add(-time.Hour)}, s)
	}
}

func (c *content) addNotice(n notice, s scene) {
	id, transport := n.id(), noticeTransport
	if n.writer == "unreadable" {
		id = "1b02" + fmt.Sprintf("%028x", 1)
	}
	k := key{transport: transport, id: id}
	if c.keys[k] {
		return
	}
	c.keys[k] = true
	at := momentBefore(n.renewed).Format("2006-01-02 15:04:05")
	if s.zone == nil {
		at += "+00"
	}
	c.transports, c.ids, c.times = append(c.transports, &transport), append(c.ids, &id), append(c.times, &at)
}

// speakUp lets a resource say that it needs all proofs for ever, while no DELETE is under way, and
// keeps what was in the table then.
func (s *striker) speakUp(ctx context.Context) (fired bool, err error) {
	conn, err := s.stage.connect(ctx)
	if err != nil {
		return false, err
	}
	defer func() { _ = conn.Close(ctx) }() // which rolls back what was not committed
	if _, err = conn.Exec(ctx, "SET lock_timeout = '5s'"); err != nil {
		return false, err
	}
	err = pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		if _, err = tx.Exec(ctx, s.table.sql("LOCK TABLE {table} IN EXCLUSIVE MODE")); err != nil {
			return err
		}
		var now time.Time
		if err = tx.QueryRow(ctx, "SELECT clock_timestamp()").Scan(&now); err != nil {
			return err
		}
		for _, name := range append([]string{"never used"}, transports...) {
			n := notice{writer: intruder, transport: transportDigest(name), seconds: unboundedSeconds, renewed: now.Truncate(time.Second)}
			at := momentBefore(now).Format("2006-01-02 15:04:05")
			if s.table.aware() {
				at += "+00"
			}
			_, err = tx.Exec(ctx, s.table.sql(fmt.Sprintf("INSERT INTO {table} ({transport}, {id}, {time}) VALUES (%s, %s, %s)", literal(noticeTransport), literal(n.id()), literal(at))))
			if err != nil {
				return err
			}
		}
		s.thereThen, _, err = snapshot(ctx, conn, s.table)
		return err
	})
	return err == nil, err
}

// silence removes what the intruder said.
func (s *stage) silence(ctx context.Context, t table) error {
	return s.execute(ctx, t.sql(fmt.Sprintf("DELETE FROM {table} WHERE {transport} = %s AND right({id}::text, 10) = %s", literal(noticeTransport), literal(intruder))))
}

// notices checks that no run deleted what others need.
func (v *verdict) notices() {
	v.forbidden = v.before.forbidden(v.job, v.began)
	if v.forbidden && len(v.went) > 0 {
		v.complain("%d records went although another resource needs them, such as %v", len(v.went), anyOf(v.went))
	}
	if v.disturbed != spokenUp || v.job.Transports != nil && len(v.job.Transports) == 0 {
		return
	}
	// A transaction that has one snapshot for all of its statements may have taken it before.
	allowed := int64(0)
	if v.snapshots {
		allowed = v.slice()
	}
	if gone := v.thereThen.proofs().without(v.after); int64(len(gone)) > allowed {
		v.complain("%d records went after another resource said that it needs them, such as %v", len(gone), anyOf(gone))
	}
}
