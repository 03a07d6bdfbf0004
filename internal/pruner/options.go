// Package pruner renews the inbox records of waiting messages and deletes expired records.
//
// It deletes in short transactions, so a run can stop after any batch and leave the rest to the
// next run. Expiry is always decided by the database's clock.
package pruner

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/inbox/reserved"
)

// Options configures which records a run deletes, and how much load it causes.
type Options struct {
	// Contract names the table.
	Contract dbschema.Contract
	// Retention is how long a record is kept, counted from its handled-at time. The lease rows can
	// postpone deletion.
	Retention time.Duration
	// Required is the redelivery window with its margin. A run refuses to start when
	// Retention is shorter.
	Required time.Duration
	// Transports lists the transports to prune. It must not be empty. Records of other transports are
	// kept.
	Transports []string
	// Renewal, if set, renews records before any is deleted.
	Renewal *Renewal
	// RenewOnly ends the run after the renewal. Retention and Required are then ignored.
	RenewOnly bool
	// BatchSize is the maximum number of records per transaction. It defaults to 20,000.
	BatchSize int
	// MaxDuration is the time limit of the run, excluding renewal.
	MaxDuration time.Duration
	// MaxReplicaLag pauses the run while a replica lags by more. If 0, lag is not checked.
	MaxReplicaLag time.Duration
	// DryRun counts the expired records and deletes nothing.
	DryRun bool
	// LockTimeout is how long a statement waits for a lock. It defaults to 500 ms.
	LockTimeout time.Duration
	// StatementTimeout is how long a statement may take. It defaults to 10 s.
	StatementTimeout time.Duration
}

const (
	defaultBatchSize        = 20_000
	defaultLockTimeout      = 500 * time.Millisecond
	defaultStatementTimeout = 10 * time.Second
)

// setDefaults fills in the limits that are not set.
func (o *Options) setDefaults() {
	o.BatchSize = cmp.Or(o.BatchSize, defaultBatchSize)
	o.LockTimeout = cmp.Or(o.LockTimeout, defaultLockTimeout)
	o.StatementTimeout = cmp.Or(o.StatementTimeout, defaultStatementTimeout)
}

// check validates the options without querying the database.
func (o *Options) check() *refusal {
	switch {
	case len(o.Transports) == 0:
		return refuse(ReasonInvalidOptions, "there is no transport to prune. Set inbox: true on a transport")
	case o.RenewOnly:
		return nil
	case o.Retention <= 0:
		return refuse(ReasonRetentionZero,
			"a retention of %s would delete every record. Set a retention that covers the redelivery window", o.Retention)
	case o.Required < 0:
		return refuse(ReasonInvalidOptions, "the required window is %s; it must not be negative", o.Required)
	case o.Retention < o.Required:
		return refuse(ReasonTooShort,
			"the retention of %s is shorter than the required window of %s. Raise the retention to %[2]s or more",
			display.Duration(o.Retention), display.Duration(o.Required))
	case slices.Contains(o.Transports, reserved.Lease):
		return refuse(ReasonInvalidOptions, "the transport name %s is reserved for lease rows", reserved.Lease)
	case o.BatchSize < 1:
		return refuse(ReasonInvalidOptions, "the batch size is %d; it must be at least 1", o.BatchSize)
	case o.MaxDuration <= 0:
		return refuse(ReasonInvalidOptions, "the maximum duration is %s; it must be positive", o.MaxDuration)
	case o.MaxReplicaLag < 0 || o.LockTimeout < 0 || o.StatementTimeout < 0:
		return refuse(ReasonInvalidOptions, "the replica lag and the timeouts must not be negative")
	}
	return nil
}

// refusal is an error that ends a run with ResultRefused.
type refusal struct {
	reason, message string
}

// Error returns the message.
func (r *refusal) Error() string { return r.message }

func refuse(reason, format string, args ...any) *refusal {
	return &refusal{reason: reason, message: fmt.Sprintf(format, args...)}
}
