package screen

import (
	"fmt"
	"time"
)

// otherLeases is one line for each resource of another cluster that needs proofs of the table.
func (s *screen) otherLeases() {
	for i := range s.inbox.Status.Retention.OtherLeases {
		other := &s.inbox.Status.Retention.OtherLeases[i]
		needs, style := "without a bound", red
		if other.Retention != nil {
			needs = "for " + duration(other.Retention.Duration)
			if other.Retention.Duration <= s.inbox.Spec.Retention.Period.Duration.Duration {
				style = plain
			}
		}
		text := fmt.Sprintf("lease %s needs records %s (expires at %s)",
			printable(other.ID), needs, other.Expires.UTC().Format(time.RFC3339))
		s.text.WriteString("  other     " + s.paint(style, text) + "\n")
	}
}
