// Package prunermodel checks the pruner against a model of what it may delete, in random
// episodes on a real PostgreSQL: random tables, records, options and faults.
//
// The model is independent of the pruner's implementation. It defines only which records are due,
// and what a report may claim.
package prunermodel

import (
	"slices"
	"time"
)

// key is the unique key of a record.
type key struct {
	transport, id string
	// noTransport and noID say that the column is NULL.
	noTransport, noID bool
}

// timestamp is the value of a handled-at column.
type timestamp struct {
	null, before, after bool // NULL, -infinity, infinity
	// at is in UTC.
	at time.Time
}

// records of a table, or of a part of it.
type records map[key]timestamp

// policy decides which records are due.
type policy struct {
	// Records that were certainly handled before cutoff are expired.
	cutoff time.Time
	// covered are the transports whose window is known.
	covered []string
}

// cutoffAt returns the cutoff of a run that starts at now. It truncates to seconds, so that a
// rounded timestamp cannot expire early.
func cutoffAt(now time.Time, retention time.Duration) time.Time {
	return now.Add(-retention).UTC().Truncate(time.Second)
}

// expired reports whether the record was certainly handled before the cutoff. NULL and infinite
// times never expire.
func (l policy) expired(m timestamp) bool {
	if m.null || m.before || m.after {
		return false
	}
	return m.at.Before(l.cutoff)
}

func (l policy) covers(k key) bool {
	return !k.noTransport && slices.Contains(l.covered, k.transport)
}

// split returns the expired records that a run must delete, and those that it must keep because
// their transport is not covered.
func (l policy) split(all records) (due, uncovered records) {
	due, uncovered = records{}, records{}
	for k, m := range all {
		switch {
		case !l.expired(m):
		case !l.covers(k):
			uncovered[k] = m
		default:
			due[k] = m
		}
	}
	return due, uncovered
}

// without returns the records that are not in other.
func (r records) without(other records) records {
	rest := records{}
	for k, m := range r {
		if _, found := other[k]; !found {
			rest[k] = m
		}
	}
	return rest
}
