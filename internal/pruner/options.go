// Package pruner deletes expired proofs from the inbox table: the records whose
// processed-at time lies before the retention, and never one at or inside it.
//
// It works in short transactions, one slice of the table each, so that it can stop
// after any of them and the next run goes on with what is left. The database's clock
// decides what is expired, never the client's.
package pruner

import (
	"fmt"
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/lease"
)

// Options says what a run may delete, and how much it may load the database.
type Options struct {
	// Contract names the table and says in which time zone its timestamps are written.
	Contract dbschema.Contract
	// Retention is how long a proof is kept, counted from its processed-at time.
	Retention time.Duration
	// ZoneMargin is how much longer than Retention a record is kept, because its time may be
	// in another zone than the contract says. Nil: 26 hours, because nobody
	// verified it.
	ZoneMargin *time.Duration
	// ZoneMarginType is the type of the column for which ZoneMargin was found: dbschema.TimeWithZone or dbschema.TimeWithoutZone. What was
	// verified says nothing of a column that has the other type by now, so its records are kept 26 hours longer. Empty: any.
	ZoneMarginType string
	// Required is the redelivery window with its margin. A run refuses to start when
	// Retention is shorter.
	Required time.Duration
	// Transports are the names of the transports whose proofs may be deleted: those whose
	// window is part of Required. It is not known how late a message of another transport can
	// come back, so its proof is kept. Nil: all transports.
	Transports []string
	// Lease is the id of the run's own lease. If empty, all leases belong to other resources.
	Lease string
	// Renewal, if set, renews records before any is deleted. It requires Lease and Transports.
	Renewal *Renewal
	// RenewOnly ends the run after the renewal. Retention and Required are then ignored.
	RenewOnly bool
	// BatchSize is the largest number of records that one transaction deletes, at least
	// 1. A run deletes fewer at once while that takes long. Without an index on the timestamp
	// the number is approximate, because a transaction takes whole pages of the table.
	BatchSize int
	// MaxDuration ends the run. The next run deletes what is left.
	MaxDuration time.Duration
	// Pace is a fixed pause between two transactions. Nil: by what the run sees. Alone on the
	// server it then works without a pause, and beside other sessions in short slices, for a
	// share of the time that they do not feel.
	Pace *time.Duration
	// MinSharePercent and MaxSharePercent bound the share of the time in which the run works
	// while other sessions are at work, from 1 to 100. They do not matter with a fixed Pace.
	// 0: DefaultMinSharePercent and DefaultMaxSharePercent.
	MinSharePercent, MaxSharePercent int
	// MaxReplicaLag makes the run wait while a replica is further behind than this. 0: no check.
	MaxReplicaLag time.Duration
	// DryRun counts the expired records and deletes nothing.
	DryRun bool
	// LockTimeout is how long one statement waits for a lock. 0: 500 ms.
	LockTimeout time.Duration
	// StatementTimeout is how long one statement may take. 0: 10 s.
	StatementTimeout time.Duration
}

// Defaults of the options for the pace.
const (
	DefaultMinSharePercent = 5
	DefaultMaxSharePercent = 30
)

const (
	defaultLockTimeout      = 500 * time.Millisecond
	defaultStatementTimeout = 10 * time.Second
)

func (o Options) withDefaults() Options {
	if o.LockTimeout == 0 {
		o.LockTimeout = defaultLockTimeout
	}
	if o.StatementTimeout == 0 {
		o.StatementTimeout = defaultStatementTimeout
	}
	if o.MinSharePercent == 0 {
		o.MinSharePercent = DefaultMinSharePercent
	}
	if o.MaxSharePercent == 0 {
		o.MaxSharePercent = DefaultMaxSharePercent
	}
	return o
}

// check refuses options with which no run may start. It does not ask the database.
func (o Options) check() *refusal {
	switch {
	case o.Renewal != nil && (!lease.ValidID(o.Lease) || o.Renewal.Scope == "" || len(o.Transports) == 0):
		return refuse(ReasonInvalidOptions, "renewal needs a lease id, a scope and a transport")
	case o.RenewOnly:
		return nil
	case o.Retention <= 0:
		return refuse(ReasonRetentionZero, "the retention is %s, so every proof would be deleted; declare a retention that is at least as long as a message can come back", o.Retention)
	case o.Required < 0:
		return refuse(ReasonInvalidOptions, "the required window is %s; it must not be negative", o.Required)
	case o.Retention < o.Required:
		return refuse(ReasonTooShort, "the retention of %s is shorter than the required window of %s: a message could come back after its proof is gone; raise the retention to %s or more",
			o.Retention, o.Required, o.Required)
	case o.ZoneMargin != nil && *o.ZoneMargin < 0:
		return refuse(ReasonInvalidOptions, "the zone margin is %s; it must not be negative", *o.ZoneMargin)
	case slices.Contains(o.Transports, lease.TransportName):
		return refuse(ReasonInvalidOptions, "the transport name %s is reserved for leases, which are no proofs", lease.TransportName)
	case o.BatchSize < 1:
		return refuse(ReasonInvalidOptions, "the batch size is %d; it must be at least 1", o.BatchSize)
	case o.MaxDuration <= 0:
		return refuse(ReasonInvalidOptions, "the maximum duration is %s; it must be positive", o.MaxDuration)
	case o.MinSharePercent < 1 || o.MaxSharePercent < o.MinSharePercent || o.MaxSharePercent > 100:
		return refuse(ReasonInvalidOptions, "the share of the time beside other sessions is from %d %% to %d %%; it must be from 1 %% to 100 %%, with the smaller number first", o.MinSharePercent, o.MaxSharePercent)
	case (o.Pace != nil && *o.Pace < 0) || o.MaxReplicaLag < 0 || o.LockTimeout < 0 || o.StatementTimeout < 0:
		return refuse(ReasonInvalidOptions, "pace, replica lag and time-outs must not be negative")
	}
	return nil
}

// refusal is why a run must not start.
type refusal struct {
	reason, message string
}

// Error returns the message.
func (r *refusal) Error() string { return r.message }

func refuse(reason, format string, args ...any) *refusal {
	return &refusal{reason: reason, message: fmt.Sprintf(format, args...)}
}
