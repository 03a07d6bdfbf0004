package audit

import (
	"encoding/binary"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// Verdict says whether a failed message was handled in the transport in which it last failed.
type Verdict string

// The verdicts.
const (
	// Handled means that the message has a record, so it must not be retried.
	Handled Verdict = "handled"
	// NoRecord means that a retry runs the handlers. The message was handled before only if its record was lost.
	NoRecord Verdict = "no-record"
	// Unknown means that there is no evidence for either Handled or NoRecord.
	Unknown Verdict = "unknown"
	// NoID means that the message has no id, so it cannot have a record.
	NoID Verdict = "no-id"
	// Unreadable means that the id of the message could not be read.
	Unreadable Verdict = "unreadable"
)

// Verdicts lists all verdicts.
var Verdicts = []Verdict{Handled, NoRecord, Unknown, NoID, Unreadable}

// Finding is a verdict with its details.
type Finding struct {
	Verdict Verdict `json:"verdict"`
	// RecordExpires is set for Handled. It is when the record expires unless it is renewed, and can be
	// in the past.
	RecordExpires time.Time `json:"recordExpires,omitzero"`
	// Reason is set for Unknown. It names the missing evidence, in whole sentences.
	Reason string `json:"reason,omitempty"`
}

// evidence describes the inbox of the transport in which a message last failed.
type evidence struct {
	retention time.Duration
	// disabled is true if the transport is declared to have no inbox.
	disabled bool
	// batched is true if the transport is declared to have batch handlers.
	batched bool
	// record is the time of the message's record, or zero.
	record time.Time
	// horizon is the result of auditor.horizon.
	horizon time.Time
}

// evaluate returns the verdict for a failed message. NoRecord invites a retry, so it requires
// evidence that a record would still exist.
func evaluate(m queuescan.Message, e evidence) Finding {
	unknown := func(reason string) Finding { return Finding{Verdict: Unknown, Reason: reason} }
	switch {
	case m.Unreadable:
		return Finding{Verdict: Unreadable}
	case len(m.IDs) == 0:
		return Finding{Verdict: NoID}
	case m.ID == "":
		return unknown("The message contains several ids, and it is not clear which one is its own.")
	case m.FailedIn == "":
		return unknown("The message has no readable failure stamp, which would name the transport in which it failed.")
	case e.disabled:
		return unknown("The message failed in a transport that has no inbox.")
	case !e.record.IsZero():
		return Finding{Verdict: Handled, RecordExpires: e.record.Add(e.retention).UTC()}
	case m.FailedElsewhere:
		return unknown("The message also failed in another transport, which may have handled it.")
	case e.batched:
		return unknown("The message failed in a transport with batch handlers, which leave no record.")
	case idTime(m.ID).IsZero(): // The row's own times restart at each retry.
		return unknown("The id does not show when the message was first sent, so its record may have expired.")
	case !idTime(m.ID).After(e.horizon):
		return unknown("The message was sent long before renewal began or resumed, so its record may have expired.")
	}
	return Finding{Verdict: NoRecord}
}

// certainRetention returns the age below which no record can have expired. A longer retention is
// only declared, and Symfony may still have its default.
func certainRetention(declared time.Duration) time.Duration {
	return min(declared, redelivery.DefaultInboxRetention)
}

// idTime returns the time in a UUIDv7, or the zero time for any other id. It requires the hyphens,
// because one in 64 of Symfony's random ids of 32 hexadecimal digits has the same version bits.
func idTime(id string) time.Time {
	var uuid pgtype.UUID
	if uuid.Scan(id) != nil || uuid.String() != id {
		return time.Time{}
	}
	version := uuid.Bytes[6] >> 4
	variant := uuid.Bytes[8] >> 6
	if version != 7 || variant != 2 {
		return time.Time{}
	}
	return time.UnixMilli(int64(binary.BigEndian.Uint64(uuid.Bytes[:8]) >> 16)) // #nosec G115 -- 48 bits
}
