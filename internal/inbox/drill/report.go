package drill

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
)

// Results of a drill.
const (
	ResultProven   = "Proven"   // every check passed
	ResultBroken   = "Broken"   // at least one check failed
	ResultNotTried = "NotTried" // something other than the contract prevented the drill or ended it early
	ResultFailed   = "Failed"   // an unexpected error
)

// Reasons of checks and of results. A drill that was not tried can also carry one of the
// reasons of the packages postgres, dbschema and samedatabase.
const (
	ReasonProven                 = "Proven"
	ReasonAlreadyRunning         = "AlreadyRunning"               // another drill holds the table's drill lock
	ReasonInterrupted            = "Interrupted"                  // the drill was canceled or timed out
	ReasonNoAnswer               = "NoAnswer"                     // a connection was open but did not answer
	ReasonInsertRefused          = "InsertRefused"                // a constraint or a trigger refuses the drill's record
	ReasonKeyDeferrable          = "UniqueKeyDeferrable"          // a duplicate may be refused only at the commit
	ReasonForeignKeyDeletes      = "ForeignKeyDeletes"            // an ON DELETE action removes or changes records
	ReasonInsertSwallowed        = dbschema.ReasonInsertSwallowed // a rule or trigger drops or changes the record
	ReasonTimeChanged            = "TimeChanged"                  // a trigger changes the time of the record
	ReasonDeleteSwallowed        = dbschema.ReasonDeleteSwallowed // a rule or trigger keeps the record
	ReasonDuplicateAccepted      = "DuplicateAccepted"            // the second record of one message was stored
	ReasonRecordNotStored        = "RecordNotStored"              // a committed record is missing
	ReasonNotRolledBack          = "NotRolledBack"                // a record survived a rollback
	ReasonAsynchronousCommit     = "AsynchronousCommit"           // synchronous_commit is off
	ReasonSessionReplicationRole = "SessionReplicationRole"       // triggers and foreign keys are off
	ReasonNoWait                 = "NoLockWait"                   // the second session did not wait for the first
)

// Report is the outcome of a drill.
type Report struct {
	// Result is Proven, Broken, NotTried or Failed.
	Result string `json:"result"`
	// Reason is the machine-readable cause of the result.
	Reason string `json:"reason"`
	// Message is a human-readable summary.
	Message string `json:"message"`
	// Checks lists the checks in execution order.
	Checks []Check `json:"checks"`
	// LeftoversRemoved is the number of records that an earlier, killed drill had left.
	LeftoversRemoved int64 `json:"leftoversRemoved,omitempty"`
	// DurationSeconds of the drill.
	DurationSeconds float64 `json:"durationSeconds"`
}

// Check is the result of testing one property of the contract on one connection.
type Check struct {
	// Name of the check.
	Name string `json:"name"`
	// Connection is "inbox" or "handler N", counted from 0.
	Connection string `json:"connection"`
	// Passed is true if the property held.
	Passed bool `json:"passed"`
	// Expected describes the property.
	Expected string `json:"expected,omitempty"`
	// Happened describes the observed behavior.
	Happened string `json:"happened,omitempty"`
	// Reason of a failed check: one of the Reason constants.
	Reason string `json:"reason,omitempty"`
}

// JSON encodes the report on one line.
func (r Report) JSON() ([]byte, error) { return json.Marshal(r) }

// add adds one failed check for each violation. If there are none, it adds the check as passed.
func (r *Report) add(check Check, violations ...violation) {
	check.Passed = len(violations) == 0
	if check.Passed {
		r.Checks = append(r.Checks, check)
	}
	for _, found := range violations {
		check.Reason = found.reason
		check.Happened = found.happened
		r.Checks = append(r.Checks, check)
	}
}

// conclude sets the result, reason and message. A failed check takes precedence over a later error.
func (r *Report) conclude(err error) {
	var failed []Check
	for _, check := range r.Checks {
		if !check.Passed {
			failed = append(failed, check)
		}
	}
	var message strings.Builder
	switch {
	case len(failed) > 0:
		r.Result = ResultBroken
		r.Reason = failed[0].Reason
		_, _ = fmt.Fprintf(&message, "%d of %d checks failed; %s on the %s connection: expected %s; %s",
			len(failed), len(r.Checks), failed[0].Name, failed[0].Connection, failed[0].Expected,
			display.EndSentence(failed[0].Happened))
		if err != nil {
			_, _ = fmt.Fprintf(&message, " The drill ended early: %s", display.EndSentence(describe(err)))
		}
	case err != nil:
		r.Result = ResultNotTried
		r.Reason = reasonOf(err)
		if r.Reason == errclass.ReasonUnexpectedError {
			r.Result = ResultFailed
		}
		_, _ = fmt.Fprintf(&message, "The drill could not finish: %s", display.EndSentence(describe(err)))
	default:
		r.Result = ResultProven
		r.Reason = ReasonProven
		_, _ = fmt.Fprintf(&message, "All %d checks passed.", len(r.Checks))
	}
	if r.LeftoversRemoved > 0 {
		_, _ = fmt.Fprintf(&message, " Removed %s of an earlier drill.", display.Count(r.LeftoversRemoved, "record"))
	}
	if r.Message != "" {
		_, _ = fmt.Fprintf(&message, " %s", r.Message)
	}
	r.Message = message.String()
}

// abortError describes why a drill could not run or finish. It implies no contract violation.
type abortError struct {
	reason, message string
	located         bool // the message names the connection
}

// Error returns the message.
func (o *abortError) Error() string { return o.message }

func abortf(reason, format string, arguments ...any) *abortError {
	return &abortError{reason: reason, message: fmt.Sprintf(format, arguments...)}
}

func reasonOf(err error) string {
	var known *abortError
	if errors.As(err, &known) {
		return known.reason
	}
	return postgres.Classify(err).Reason
}

func describe(err error) string {
	var known *abortError
	if errors.As(err, &known) {
		return known.message
	}
	return postgres.Classify(err).Message
}
