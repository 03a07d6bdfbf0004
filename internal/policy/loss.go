package policy

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// detectLoss returns the loss that the facts show, or else the stored one. It returns nil if there is none, or
// if the user has acknowledged it.
func detectLoss(in *inputs, purges purges) *v1alpha1.LossStatus {
	loss := in.stored.Loss
	switch {
	case in.facts.Records.ends() != nil:
		loss = lossAfterSample(in, purges)
	case in.facts.Database.Schema.Missing && !awaitsRestore(loss) && hadNeededRecords(in):
		loss = lossOfTable(in)
	}
	if loss == nil || acknowledged(in.inbox, lossID(loss)) {
		return nil
	}
	return loss
}

// lossAfterSample compares the sample with the followed records. A new loss replaces the stored one, because
// it ends later.
func lossAfterSample(in *inputs, purges purges) *v1alpha1.LossStatus {
	var anyLost, anyFound bool
	for _, stored := range FollowedTransports(in.inbox) {
		ends := in.facts.Records.ends()[stored.Name]
		recentLost := isGone(stored.Recent, ends.HasRecent) && countsAsLoss(in, stored.Recent.HandledAt.Time)
		neededLost := isGone(stored.Needed, ends.HasNeeded) && isStillNeeded(in, stored.Needed.HandledAt.Time)
		// A cleanup that goes on would otherwise be a new loss at every sample.
		reportedAsPurge := isCriticalPurge(in, purges[stored.Name])
		if recentLost || (neededLost && !reportedAsPurge) {
			anyLost = true
		}
		if ends.HasOldest || ends.HasRecent {
			anyFound = true
		}
	}
	switch stored := in.stored.Loss; {
	case awaitsRestore(stored) && anyFound && !anyLost:
		return lossAfterRestore(stored)
	case awaitsRestore(stored):
		return &v1alpha1.LossStatus{FoundAt: stored.FoundAt} // It was reported when the table was dropped.
	case anyLost:
		return &v1alpha1.LossStatus{FoundAt: *wholeSeconds(in.clock)}
	default:
		return stored
	}
}

// lossOfTable returns the loss of the whole table. It remembers the stored loss for lossAfterRestore.
func lossOfTable(in *inputs) *v1alpha1.LossStatus {
	loss := &v1alpha1.LossStatus{FoundAt: *wholeSeconds(in.clock), TableDropped: true}
	if earlier := in.stored.Loss; earlier != nil {
		loss.EarlierFoundAt = &earlier.FoundAt
	}
	return loss
}

// lossAfterRestore returns the loss that remains when a dropped table is back with its records, or nil.
func lossAfterRestore(dropped *v1alpha1.LossStatus) *v1alpha1.LossStatus {
	if dropped.EarlierFoundAt == nil {
		return nil
	}
	return &v1alpha1.LossStatus{FoundAt: *dropped.EarlierFoundAt}
}

// hadNeededRecords reports whether the absence of the whole table is a loss. That needs no lookup, so records
// under ten minutes old count too.
func hadNeededRecords(in *inputs) bool {
	return slices.ContainsFunc(FollowedTransports(in.inbox), func(t v1alpha1.TransportStatus) bool {
		if t.Oldest == nil {
			return false // The transport had no records. Its lastRecord outlasts them.
		}
		recentCounts := t.Recent != nil && countsAsLoss(in, t.Recent.HandledAt.Time)
		lastCounts := t.LastRecord != nil && countsAsLoss(in, t.LastRecord.Time)
		return recentCounts || lastCounts
	})
}

// countsAsLoss reports whether it is a loss that a transport's recent record of this time is gone.
//
// A record counts for a week or the required retention, whichever is longer. It can count beyond the required
// retention because, after a pause of the manager, it stands for newer records that no sample has seen. The
// limit is a week because Symfony's default cleanup then deletes the last record of a quiet transport.
func countsAsLoss(in *inputs, handled time.Time) bool {
	limit := redelivery.DefaultInboxRetention
	if required := in.ages.Required; required != nil {
		limit = max(limit, *required)
	}
	return youngerThan(in, handled, limit) && mustExist(in, handled)
}

// isStillNeeded reports whether it is a loss that a transport's needed record of this time is gone.
func isStillNeeded(in *inputs, handled time.Time) bool {
	withinRequired := in.ages.Required == nil || youngerThan(in, handled, *in.ages.Required)
	return withinRequired && mustExist(in, handled)
}

func lossID(loss *v1alpha1.LossStatus) string { return eventID("lost", loss.FoundAt.Time) }

// awaitsRestore reports whether the loss, which may be nil, ends if the followed records are found again.
func awaitsRestore(loss *v1alpha1.LossStatus) bool { return loss != nil && loss.TableDropped }

// lossUntil returns when the last message of a loss can be redelivered without a manual retry. It returns nil
// if the window is unbounded.
func lossUntil(in *inputs, loss *v1alpha1.LossStatus) *metav1.Time {
	if in.ages.Required == nil {
		return nil
	}
	return wholeSeconds(loss.FoundAt.Add(*in.ages.Required).Add(time.Second - 1))
}

// isAcute reports whether a message of the loss can still be redelivered without a manual retry.
func isAcute(in *inputs, loss *v1alpha1.LossStatus) bool {
	until := lossUntil(in, loss)
	return until == nil || in.earliest.Before(until.Time)
}

// remainingLoss returns the result of detectLoss, or nil if that loss can no longer affect a message.
func remainingLoss(in *inputs, loss *v1alpha1.LossStatus, renewal *v1alpha1.RenewalStatus, scan *v1alpha1.ScanResult) *v1alpha1.LossStatus {
	switch {
	case loss == nil || noMessageWaits(in):
		return nil
	case !in.facts.Database.Connected(): // Only the database's clock can end a loss.
		return loss
	case isAcute(in, loss) || failedMessagesMayPredate(in.spec, renewal, scan, lossUntil(in, loss).Time):
		return loss
	default:
		return nil
	}
}

// QueueToCheck returns the transport whose table the caller should check for RecordFacts.QueuesEmpty. It
// returns nil unless records were lost, and an empty table would make that harmless.
func QueueToCheck(inbox *v1alpha1.MessagingInbox, facts *Facts, now time.Time) *v1alpha1.Transport {
	in := newInputs(inbox, facts, now)
	if detectLoss(in, detectPurges(in)) == nil {
		return nil
	}
	return soleQueueTable(in)
}

// soleQueueTable returns a transport of the Doctrine table that contains every message that can be
// redelivered, or nil if a message can be elsewhere.
func soleQueueTable(in *inputs) *v1alpha1.Transport {
	found := in.facts.Database.Schema.QueueTables
	if found == nil || in.ages.Required == nil {
		return nil
	}
	hasOneQueueTable := CountQueueTables(in.spec, in.schemaName, *found) <= 1 && inOneTable(in.spec)
	if !hasOneQueueTable || len(uncoveredTransports(in)) > 0 {
		return nil
	}
	transport := ScannedTransports(in.spec)[0]
	if hasOwnURL(transport) {
		return nil // The manager connects only to the databases of spec.database.
	}
	return transport
}

// noMessageWaits reports whether no message exists that a loss could affect, as after a staging reset.
func noMessageWaits(in *inputs) bool {
	return in.facts.Records.QueuesEmpty && soleQueueTable(in) != nil
}

// harmlessLossEvents returns an event if the result of detectLoss ends because no message waits. Such a loss
// may never appear in the status.
func harmlessLossEvents(in *inputs, loss *v1alpha1.LossStatus) []Event {
	if loss == nil || !noMessageWaits(in) {
		return nil
	}
	message := tableName(in) + " lost records. No message waits now, but some may have been handled twice."
	return []Event{{Reason: v1alpha1.ReasonRecordsLost, Action: "EndWarning", Warning: true, Message: message}}
}

// recordsLost warns about missing records. Pruning goes on, because it deletes only older records.
func recordsLost(in *inputs, loss *v1alpha1.LossStatus, scan *v1alpha1.ScanResult) *v1alpha1.Warning {
	if loss == nil {
		return nil
	}
	const audit = "After a loss or a restore, only the verdict handled of inbox audit --list is an answer."
	id := lossID(loss)
	fact := fmt.Sprintf("Table %s lost records of messages that were handled before %s.", tableName(in), instantText(loss.FoundAt.Time))
	// After a restore of the whole database, the lost records would make workers skip work that was undone.
	remedy := checkConnection +
		" Then, unless the whole database was reset or restored, pause the workers and restore the records from a backup."
	if previous := previousTable(in, loss); previous != "" {
		fact = fmt.Sprintf("The spec now names table %s, which lacks the records of table %s.", tableName(in), previous)
		remedy = revertOrMove
	}
	switch {
	case isAcute(in, loss):
		until := lossUntil(in, loss)
		risk := "These messages can be handled twice" + untilClause(until) + "."
		return &v1alpha1.Warning{
			Reason: v1alpha1.ReasonRecordsLost, ID: id, Critical: true, Until: until,
			Message: joinSentences(fact, risk, remedy, audit, acceptLoss(in, loss)),
		}
	case in.renews && failedMessagesMayWait(in.spec, scan):
		const risk = "Some of these messages may wait in a failure queue, and a retry would handle them twice."
		return &v1alpha1.Warning{
			Reason: v1alpha1.ReasonRecordsLost, ID: id,
			Message: joinSentences(fact, risk, audit, untilDrained(in.inbox, id)),
		}
	default:
		return nil
	}
}

// checkConnection precedes the advice to restore, because a wrong, empty database looks like a loss.
const checkConnection = "First check that the connection in spec.database still names the application's database."

// revertOrMove is the next step if there is a previousTable.
const revertOrMove = "Revert the change of the spec, or move the table with its records."

// previousTable returns the table that had the records if the spec now names another, missing table. Otherwise
// it returns "".
func previousTable(in *inputs, loss *v1alpha1.LossStatus) string {
	stored := in.stored.Schema
	isMissing := in.facts.Database.Schema.Missing && awaitsRestore(loss)
	if !isMissing || stored == nil || stored.Table == tableName(in) {
		return ""
	}
	return stored.Table
}

// acceptLoss says when and how to acknowledge an acute loss.
func acceptLoss(in *inputs, loss *v1alpha1.LossStatus) string {
	return "If none of these messages can be redelivered, or handling them twice is harmless, run: " +
		acknowledgeCommand(in.inbox, lossID(loss))
}

// untilClause returns " until TIME", or "" for nil.
func untilClause(until *metav1.Time) string {
	if until == nil {
		return ""
	}
	return " until " + instantText(until.Time)
}

// refusesNewTable reports whether a missing table must not be recreated. Without the table consumers fail
// safely, but with an empty one they handle redeliveries twice. Failed messages do not count, because only
// a manual retry redelivers them.
func refusesNewTable(in *inputs, loss *v1alpha1.LossStatus) bool {
	dropped := in.facts.Database.Schema.Missing && awaitsRestore(loss)
	return dropped && isAcute(in, loss) && !noMessageWaits(in)
}

// describeDrop explains the result of refusesNewTable.
func describeDrop(in *inputs, loss *v1alpha1.LossStatus) string {
	fact := fmt.Sprintf("Table %s was dropped while its records were still needed. It is not recreated", tableName(in))
	remedy := checkConnection + " If it does, restore the table from a backup."
	if previous := previousTable(in, loss); previous != "" {
		fact = fmt.Sprintf("The spec now names table %s, but the records of table %s are still needed. "+
			"The new table is not created", tableName(in), previous)
		remedy = revertOrMove
	}
	const reason = ", because with an empty table messages could be handled twice."
	return joinSentences(fact+untilClause(lossUntil(in, loss))+reason, remedy, acceptLoss(in, loss))
}
