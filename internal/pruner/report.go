package pruner

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/internal/dbschema"
)

// Results of a run. They are the values of PruningRun.Result in the API.
const (
	ResultDone      = "Done"      // nothing expired is left
	ResultTimeLimit = "TimeLimit" // expired records are left for the next run
	ResultRefused   = "Refused"   // the run must not start, or must not go on
	ResultFailed    = "Failed"    // an error ended the run
)

// Reasons of a result. A refused or failed run can also carry one of the reasons of
// the packages database and dbschema.
const (
	ReasonCompleted         = "Completed"
	ReasonHeld              = "Held"                         // a safe cutoff permits no deletion yet
	ReasonTimeLimit         = "TimeLimit"                    // MaxDuration has passed
	ReasonInterrupted       = "Interrupted"                  // the caller asked the run to stop
	ReasonRecordsLocked     = "RecordsLocked"                // other sessions held locks on expired records
	ReasonLockTimeout       = database.ReasonLockTimeout     // another session held a lock on the table or its records until the time limit
	ReasonReplicaLag        = "ReplicaLag"                   // a replica was behind until the time limit
	ReasonAlreadyRunning    = "AlreadyRunning"               // another run is at this table
	ReasonDeleteSwallowed   = dbschema.ReasonDeleteSwallowed // a trigger or a rule of the table keeps records from being deleted
	ReasonRecordsLeft       = "RecordsLeft"                  // other sessions wrote or changed expired records in a part that the run had already visited
	ReasonTableChanged      = "TableChanged"                 // during the run the table or a partition was replaced, renamed, attached, detached or dropped, or the type of the time changed
	ReasonClockMovedBack    = "ClockMovedBack"               // the database's clock shows an earlier time than before
	ReasonClockSkew         = "ClockSkew"                    // the database's clock is far ahead of the pod's
	ReasonTooShort          = "TooShort"                     // the retention does not cover the required window
	ReasonTooShortForOthers = "TooShortForOthers"            // a resource that is not known here needs the proofs for longer than the retention
	ReasonLeaseUnreadable   = "LeaseUnreadable"              // for how long other resources need the proofs could not be read
	ReasonRetentionZero     = "RetentionZero"                // the retention is zero or negative
	ReasonQueuesUnread      = "QueuesUnread"                 // which messages wait in queues could not be read
	ReasonInvalidOptions    = "InvalidOptions"               // another option is out of its range
)

// maxReportBytes is the kubelet's limit of a termination message.
const maxReportBytes = 4096

// Report is what a run did. Its JSON form is the termination message of a pruning Job.
type Report struct {
	// Result is Done, TimeLimit, Refused or Failed.
	Result string `json:"result"`
	// Reason is one word for the result.
	Reason string `json:"reason"`
	// Message says the same to a person.
	Message string `json:"message"`
	// DryRun runs delete nothing.
	DryRun bool `json:"dryRun"`
	// Scan describes the renewal. It is nil if the run scanned no queue.
	Scan *ScanReport `json:"scan,omitempty"`
	// RowsDeleted is how many records the run deleted; under DryRun, how many it would have
	// deleted. It is the number that the database reported, so it does not include records
	// that a trigger kept. After a crash of the server the last deleted records can be there
	// again; the next run deletes them.
	RowsDeleted int64 `json:"rowsDeleted"`
	// OutcomeUnknown says that the connection ended while a slice was being deleted: its
	// records may be deleted too. RowsDeleted does not count them.
	OutcomeUnknown bool `json:"outcomeUnknown,omitempty"`
	// Left is the number of expired records that are still there although the run went
	// through the whole table; 10,000 means 10,000 or more. A run that ended earlier does not
	// count them.
	Left int64 `json:"left,omitempty"`
	// Cutoff in UTC: records older than this were expired. Unset when the run did not start.
	Cutoff *time.Time `json:"cutoff,omitempty"`
	// OldestRemaining is the time of the oldest record after the run. Unset when the table is
	// empty or has no btree index on the time.
	OldestRemaining *time.Time `json:"oldestRemaining,omitempty"`
	// Uncovered are the transports without a window that have the most expired records. These
	// records were kept. Unset without a btree index on the time: counting them would mean
	// reading the whole table once more.
	Uncovered []Uncovered `json:"uncovered,omitempty"`
	// DurationSeconds of the run.
	DurationSeconds float64 `json:"durationSeconds"`
	// LongestTransactionSeconds is the longest time that a transaction of the run held locks.
	LongestTransactionSeconds float64 `json:"longestTransactionSeconds"`
	// YieldedSeconds is the time spent waiting: pace, replica lag and locks of others.
	YieldedSeconds float64 `json:"yieldedSeconds"`
	// YieldedTo is what the run waited for most of that time: OtherSessions, Pace, Locks or
	// Replicas. Empty when it did not wait.
	YieldedTo string `json:"yieldedTo,omitempty"`
	// BehindSeconds is how much longer a run that reached its time limit would have needed at
	// its rate.
	BehindSeconds float64 `json:"behindSeconds,omitempty"`
	// Slices is the number of transactions that succeeded.
	Slices int `json:"slices"`
	// Retries is the number of slices that had to be tried again.
	Retries int `json:"retries"`
}

// Progress of a run under way.
type Progress struct {
	// RowsDeleted so far.
	RowsDeleted int64
	// Fraction of the work that is done, from 0 to 1: by time with an index on the
	// timestamp, by pages of the table without.
	Fraction float64
	// Waiting says what the run waits for; empty while it works.
	Waiting string
}

// JSON is the report as one object on one line, shorter than 4096 bytes. A longer message is
// cut. Names of transports are left out when they would take more than a quarter of the
// report. A time before the year 1 or after 9999 is replaced by the nearest one that JSON can
// express.
func (r Report) JSON() ([]byte, error) {
	r.Cutoff, r.OldestRemaining = tellable(r.Cutoff), tellable(r.OldestRemaining)
	r.boundScan()
	if err := r.boundUncovered(); err != nil {
		return nil, err
	}
	for {
		encoded, err := json.Marshal(r)
		if err != nil || len(encoded) < maxReportBytes {
			return encoded, err
		}
		// A byte of the message can take six bytes as JSON. So a sixth of the excess is never too much to cut at once.
		excess := max((len(encoded)-maxReportBytes)/6, 1)
		r.Message = cutText(r.Message, len(r.Message)-excess-len(ellipsis))
	}
}

// tellable returns the nearest time that RFC 3339 has digits for.
func tellable(at *time.Time) *time.Time {
	if at == nil {
		return nil
	}
	first, last := time.Date(1, 1, 1, 0, 0, 0, 0, time.UTC), time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)
	switch {
	case at.Before(first):
		return &first
	case at.After(last):
		return &last
	}
	return at
}

// boundUncovered keeps the names with the most records that take at most a quarter of the report.
func (r *Report) boundUncovered() error {
	for {
		encoded, err := json.Marshal(r.Uncovered)
		if err != nil || len(encoded) <= maxReportBytes/4 {
			return err
		}
		r.Uncovered = r.Uncovered[:len(r.Uncovered)-1]
	}
}

// boundScan shortens a copy of the scan report to at most 1500 bytes.
func (r *Report) boundScan() {
	if r.Scan == nil {
		return
	}
	scan := *r.Scan
	r.Scan = &scan
	for {
		if encoded, _ := json.Marshal(scan); len(encoded) <= 1500 { // the caller reports an error
			return
		}
		if len(scan.Queues) > 0 {
			scan.Queues = scan.Queues[:len(scan.Queues)*3/4]
		} else {
			scan.Problem = cutText(scan.Problem, len(scan.Problem)/2)
		}
	}
}

const ellipsis = "..."

// cutText cuts text to at most length bytes, between two characters, and marks the cut.
func cutText(text string, length int) string {
	text = strings.TrimSuffix(text, ellipsis)
	length = min(max(length, 0), len(text))
	for length > 0 && length < len(text) && !utf8.RuneStart(text[length]) {
		length--
	}
	return text[:length] + ellipsis
}

// note adds a sentence to the message.
func (r *Report) note(format string, args ...any) {
	if r.Message != "" {
		r.Message += ". "
	}
	r.Message += fmt.Sprintf(format, args...)
}
