package redelivery

import (
	"slices"
	"time"
)

// MaxThreshold limits renewal to two rewrites of a record per day.
const MaxThreshold = 12 * time.Hour

// Threshold returns the age at which the record of a waiting message is renewed. It shrinks with
// maxDowntime, so that a window of minutes does not grow by hours.
func Threshold(maxDowntime time.Duration) time.Duration { return min(MaxThreshold, maxDowntime/2) }

// RequireWithRenewal is like Require but accounts for scanned transports. Windows start at a record's last
// renewal, and a scanned failure transport needs no MaxAge and no limit on its retries. Each window grows
// by two thresholds: one covers the age of a record after a scan, and one the time between scans.
func RequireWithRenewal(transports []Transport, threshold time.Duration) Requirement {
	transports = slices.Clone(transports)
	for _, w := range Routes(transports) {
		for i := range transports {
			t := &transports[i]
			receivesFailures := w.Counts() && slices.Contains(w.FailureTransports, t.Name)
			if t.Scanned && receivesFailures {
				t.renewed = true
			}
		}
	}
	windows := windowsOf(transports)
	for i, t := range transports {
		if w := &windows[i]; w.Counts() {
			w.add(t, Term{Name: TermRenewal}, known(byDefault(2*threshold)))
		}
	}
	return requirementOf(windows)
}

// SnapshotSpacing returns how long a worker can hold the only copy of a message, with the margin. It is at least
// one second.
func SnapshotSpacing(transports []Transport, marginPercent int64) time.Duration {
	longest := time.Second
	for _, t := range transports {
		longest = max(longest, UntilCommit(t.MaxHandlerTime.or(DefaultMaxHandlerTime).Value))
	}
	withMargin, _ := Requirement{Bounded: true, Required: longest}.WithMargin(marginPercent)
	return withMargin
}
