package pruner

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/errclass"
)

// Results of a run. They are the values of PruningRun.Result in the API.
const (
	ResultDone       = "Done"       // the run completed its work
	ResultIncomplete = "Incomplete" // expired records are left for the next run
	ResultRefused    = "Refused"    // the run was not allowed to start or continue
	ResultFailed     = "Failed"     // an error ended the run
)

// Reasons of a result. A refused or failed run can also carry one of the reasons of
// the packages postgres and dbschema.
const (
	ReasonCompleted       = "Completed"
	ReasonHeld            = "Held"                         // expired records wait for marks
	ReasonTimeLimit       = "TimeLimit"                    // MaxDuration has passed
	ReasonInterrupted     = "Interrupted"                  // the caller asked the run to stop
	ReasonRecordsLocked   = "RecordsLocked"                // other sessions held locks on expired records
	ReasonLockTimeout     = errclass.ReasonLockTimeout     // a lock blocked the run until the time limit
	ReasonReplicaLag      = "ReplicaLag"                   // a replica was behind until the time limit
	ReasonAlreadyRunning  = "AlreadyRunning"               // another run is pruning the table
	ReasonDeleteSwallowed = dbschema.ReasonDeleteSwallowed // a trigger or rule discards the DELETE
	ReasonRecordsLeft     = "RecordsLeft"                  // expired records were written to an already scanned range
	ReasonTableChanged    = "TableChanged"                 // the table or the time type changed
	ReasonClockMovedBack  = "ClockMovedBack"               // the database's clock was set back
	ReasonClockSkew       = "ClockSkew"                    // the database's clock is far ahead of the pod's
	ReasonTooShort        = "TooShort"                     // the retention does not cover the required window
	ReasonRetentionZero   = "RetentionZero"                // the retention is zero or negative
	ReasonInvalidOptions  = "InvalidOptions"               // another option is out of its range
)

// maxReportBytes is the kubelet's limit of a termination message.
const maxReportBytes = 4096

// Report describes a finished run. Its JSON form is the termination message of a pruning Job.
type Report struct {
	// Result is Done, Incomplete, Refused or Failed.
	Result string `json:"result"`
	// Reason is the machine-readable cause of the result.
	Reason string `json:"reason"`
	// Message is the human-readable description of the result.
	Message string `json:"message"`
	// HoldUntil is the earliest time at which a run deletes more. A hold means that expired records remain
	// because of the lease rows: the run's marks, or another row's keep. Only a hold by marks sets HoldUntil.
	HoldUntil time.Time `json:"holdUntil,omitzero"`
	// LastingHold reports that the run left a record that expired over a week ago, and not merely because it
	// awaits its next mark. The message gives the cause.
	LastingHold bool `json:"lastingHold,omitempty"`
	// DryRun reports that the run changed nothing.
	DryRun bool `json:"dryRun"`
	// Scan describes the renewal. It is nil if the run scanned no queue.
	Scan *ScanReport `json:"scan,omitempty"`
	// RowsDeleted is the number of records that the database reported as deleted, or that a dry run
	// would delete. A server crash can undo the last batches; the next run repeats them.
	RowsDeleted int64 `json:"rowsDeleted"`
	// OutcomeUnknown reports that the connection was lost during a batch, which may have been
	// committed. RowsDeleted excludes that batch.
	OutcomeUnknown bool `json:"outcomeUnknown,omitempty"`
	// Left is the number of expired records that remain after deletion reached the cutoff, capped at
	// 10,000. It is 0 if the run stopped early.
	Left int64 `json:"left,omitempty"`
	// Cutoff is the time, in UTC, before which records were expired. It is nil if deletion did not
	// start.
	Cutoff *time.Time `json:"cutoff,omitempty"`
	// DurationSeconds is the duration of the run.
	DurationSeconds float64 `json:"durationSeconds"`
	// Batches is the number of successful batches.
	Batches int `json:"batches"`
	// Retries is the number of failed batch attempts.
	Retries int `json:"retries"`
}

// Progress describes a run that has not finished.
type Progress struct {
	// RowsDeleted so far.
	RowsDeleted int64
	// Waiting names the cause of the current wait, or is empty.
	Waiting string
}

// JSON encodes the report on one line of less than 4096 bytes. It truncates the message and the
// scan report to fit.
func (r Report) JSON() ([]byte, error) {
	bounded := r
	bounded.Scan = boundScan(r.Scan)
	for {
		encoded, err := json.Marshal(bounded)
		if err != nil || len(encoded) < maxReportBytes {
			return encoded, err
		}
		// JSON can expand a byte to six, so cutting a sixth of the excess never cuts too much.
		excess := max((len(encoded)-maxReportBytes)/6, 1)
		bounded.Message = truncateText(bounded.Message, len(bounded.Message)-excess-len(ellipsis))
	}
}

// boundScan returns a copy of the scan report that is shortened to at most 1500 bytes.
func boundScan(full *ScanReport) *ScanReport {
	if full == nil {
		return nil
	}
	scan := *full
	for {
		if encoded, _ := json.Marshal(scan); len(encoded) <= 1500 { // Report.JSON returns any encoding error
			return &scan
		}
		// An alert depends on the outboxes, so the queues and the end of a long problem are dropped first.
		const shortProblem = 500
		switch {
		case len(scan.Queues) > 0:
			scan.Queues = scan.Queues[:len(scan.Queues)*3/4]
		case len(scan.Outboxes) > 1 && len(scan.Problem) <= shortProblem:
			scan.Outboxes = scan.Outboxes[:len(scan.Outboxes)-1]
		default:
			scan.Problem = truncateText(scan.Problem, len(scan.Problem)/2)
		}
	}
}

const ellipsis = "..."

// truncateText keeps at most length bytes, without splitting a character, and appends an
// ellipsis.
func truncateText(text string, length int) string {
	text = strings.TrimSuffix(text, ellipsis)
	length = min(max(length, 0), len(text))
	for length > 0 && length < len(text) && !utf8.RuneStart(text[length]) {
		length--
	}
	return text[:length] + ellipsis
}

func (r *Report) setResult(result, reason string) {
	r.Result = result
	r.Reason = reason
}

// note adds a sentence to the message, with a capital letter and a full stop.
func (r *Report) note(format string, args ...any) {
	if r.Message != "" {
		r.Message += " "
	}
	sentence := []rune(display.EndSentence(fmt.Sprintf(format, args...)))
	sentence[0] = unicode.ToUpper(sentence[0])
	r.Message += string(sentence)
}
