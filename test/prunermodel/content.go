package prunermodel

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// transports of the records.
var transports = []string{"orders", "newsletter", "it's; DROP", "перевозки", "Orders"}

// content holds the initial rows of the table, as one slice of text values per column.
type content struct {
	transports, ids, times []*string
	// ties lists the sizes of the groups of records that share a timestamp.
	ties []int
	keys map[key]bool
}

// timing holds the clock and retention of an episode.
type timing struct {
	now       time.Time // on the database's clock, before the records are made
	retention time.Duration
}

// cutoff approximates the cutoff that a run will use.
func (s timing) cutoff() time.Time {
	return cutoffAt(s.now, s.retention)
}

// randomTiming picks a retention of hours to weeks.
func randomTiming(d random, now time.Time) timing {
	return timing{now: now, retention: pick(d, time.Hour, 36*time.Hour, 168*time.Hour, 1000*time.Hour)}
}

// text is the instant as a value of the column.
func (s timing) text(instant time.Time) *string {
	return new(instant.UTC().Format("2006-01-02 15:04:05.000000"))
}

func randomContent(d random, t table, s timing) *content {
	c := &content{keys: map[key]bool{}}
	cutoff := s.cutoff()
	for range d.magnitude(10, 500) {
		c.add(d, t, s.text(cutoff.Add(-d.within(2*s.retention))))
		if d.chance(40) {
			c.add(d, t, s.text(cutoff.Add(d.within(s.retention))))
		}
	}
	// Around the cutoff, wherever it falls in the next seconds.
	step := pick(d, time.Millisecond, 100*time.Millisecond, time.Second, 7*time.Minute)
	for n := range 60 {
		c.add(d, t, s.text(cutoff.Add(time.Duration(n-15)*step)))
	}
	for range d.between(0, 3) {
		c.addTies(d, t, s.text(cutoff.Add(pick(d, -d.within(s.retention), -d.within(s.retention), -time.Second, d.within(s.retention)))))
	}
	for range d.between(0, 4) {
		for _, special := range some(d, 30, []string{"-infinity", "infinity", "0044-03-15 12:00:00 BC", "0001-01-01 00:00:00",
			"9999-12-31 23:59:59"}) {
			c.add(d, t, &special)
		}
	}
	c.add(d, t, s.text(s.now.Add(d.within(1000*time.Hour)))) // a writer whose clock is wrong
	if t.nullable {
		for range d.between(0, 5) {
			c.add(d, t, nil)
		}
	}
	c.addLeases(d, s)
	c.shuffle(d)
	return c
}

// addTies adds records with the same timestamp, often more than fit in a batch.
func (c *content) addTies(d random, t table, at *string) {
	size := d.magnitude(2, 1200)
	c.ties = append(c.ties, size)
	for range size {
		c.add(d, t, at)
	}
}

func (c *content) add(d random, t table, at *string) {
	k := key{transport: pick(d, transports...), id: randomID(d, t)}
	if t.nullable && d.chance(2) {
		k.transport, k.noTransport = "", true
	}
	if t.nullable && d.chance(2) {
		k.id, k.noID = "", true
	}
	if c.keys[k] {
		return
	}
	c.keys[k] = true
	c.transports = append(c.transports, optional(k.transport, k.noTransport))
	c.ids = append(c.ids, optional(k.id, k.noID))
	c.times = append(c.times, at)
}

func optional(text string, null bool) *string {
	if null {
		return nil
	}
	return &text
}

func (c *content) shuffle(d random) {
	d.Shuffle(len(c.ids), func(i, j int) {
		c.transports[i], c.transports[j] = c.transports[j], c.transports[i]
		c.ids[i], c.ids[j] = c.ids[j], c.ids[i]
		c.times[i], c.times[j] = c.times[j], c.times[i]
	})
}

// randomID returns 32 hexadecimal digits, a UUID, a ULID, arbitrary text or a very long id.
func randomID(d random, t table) string {
	hex := fmt.Sprintf("%016x%016x", d.Uint64(), d.Uint64())
	dashed := strings.Join([]string{hex[:8], hex[8:12], hex[12:16], hex[16:20], hex[20:]}, "-")
	switch d.IntN(8) {
	case 0:
		return dashed
	case 1:
		return strings.ToUpper(dashed)
	case 2:
		return "01J" + strings.ToUpper(hex[:23])
	case 3:
		return fmt.Sprintf("m-%d", d.IntN(math.MaxInt32))
	case 4:
		return "Bestellung №" + hex[:9] + "'\\"
	case 5:
		if t.id == "text" && d.chance(10) {
			return strings.Repeat(hex, 60)
		}
	}
	return hex
}

func (c *content) String() string {
	return fmt.Sprintf("%d records, ties of %v", len(c.ids), c.ties)
}
