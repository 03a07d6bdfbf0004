package audit

import (
	"encoding/binary"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// clockSkew is the tolerated difference between the clocks of senders, workers and the database.
const clockSkew = 5 * time.Minute

// Verdict says whether a failed message has a record in the transport in which it last failed.
type Verdict string

// The verdicts.
const (
	// Handled means that the message has a record, so it must not be retried.
	Handled Verdict = "handled"
	// NoRecord means that the message has no record, so a retry runs the handlers. The work may still have
	// been done if the inbox was off or records were lost.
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
	now       time.Time
	retention time.Duration
	// disabled is true if the transport is declared to have no inbox.
	disabled bool
	// batched is true if the transport is declared to have batch handlers.
	batched bool
	// record is the time of the message's record, and oldest that of the transport's oldest record.
	// Each is zero if there is no such record.
	record, oldest time.Time
	// scannedSince is the time from which runs have scanned the message's queue without a break. It is zero
	// unless their last scan is recent.
	scannedSince time.Time
}

// evaluate returns the verdict for a failed message. NoRecord requires evidence that a record would
// not have expired.
func evaluate(m queuescan.Message, e evidence) Finding {
	unknown := func(reason string) Finding { return Finding{Verdict: Unknown, Reason: reason} }
	sent := idTime(m.ID)
	sentAfter := func(t time.Time) bool { return !t.IsZero() && sent.Sub(t) > clockSkew }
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
	// Created restarts at each retry, so only the id can say when the message was first sent. An id
	// that is younger than its row does not.
	case sent.IsZero(), sent.Sub(earliest(e.now, m.Created)) > clockSkew:
		return unknown("The id does not show when the message was first sent, so its record may have expired.")
	case sentAfter(e.scannedSince):
		return Finding{Verdict: NoRecord}
	case e.now.Sub(sent) >= certainRetention(e.retention)-clockSkew:
		return unknown("The message is older than " + display.Duration(certainRetention(e.retention)) +
			", and runs are not known to have scanned its queue ever since, so its record may have been deleted.")
	// An older record shows that the inbox was in use when the message was sent, and has not been
	// emptied or purged that far since. Renewal cannot fake this, because it makes records younger.
	case !sentAfter(e.oldest):
		return unknown("The transport has no record that is older than the message, " +
			"so the transport was idle, or its inbox was off or emptied.")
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
