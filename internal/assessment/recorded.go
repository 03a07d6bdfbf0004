package assessment

import (
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/inbox/tablestats"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// recordedAgain is how old the last records in the status get before newer ones are written: it would else
// change with every message.
const recordedAgain = time.Hour

// LastRecords are the times of the last records that looks found, by transport.
func LastRecords(statuses []v1alpha1.TransportStatus) map[string]time.Time {
	last := map[string]time.Time{}
	for i := range statuses {
		if at := statuses[i].LastRecord; at != nil {
			last[statuses[i].Name] = at.Time
		}
	}
	return last
}

// SaveLastRecords puts into the statuses what a look found. While messages wait since the workers stood still, it keeps when
// that began: once they are back, new records come long before the last of these messages is handled.
func SaveLastRecords(spec *v1alpha1.MessagingInboxSpec, statuses []v1alpha1.TransportStatus, found map[string]time.Time, observations Observations) {
	fresh := map[string]time.Time{}
	for i := range spec.Transports {
		name, kind := string(spec.Transports[i].Name), redelivery.Type(spec.Transports[i].Type)
		waits := probe.AgesFromPublish(kind) && observations.waitForWorkers(name, kind) > 0
		if at, seen := found[name]; seen && !waits {
			fresh[name] = at
		}
	}
	due := false
	for i := range statuses {
		at, seen := fresh[statuses[i].Name]
		due = due || seen && (statuses[i].LastRecord == nil || at.Sub(statuses[i].LastRecord.Time) >= recordedAgain)
	}
	for i := range statuses {
		if at, seen := fresh[statuses[i].Name]; due && seen {
			statuses[i].LastRecord = &metav1.Time{Time: at.Truncate(time.Second)}
		}
	}
}

// standstill is the shortest time without a record in which workers count as standing still: the last
// record in the status may be an hour older than the last one.
const standstill = 2 * recordedAgain

// waitForWorkers is for how long the oldest message that is due in the transport has waited for a worker. Where its age counts
// from its first publish, it may have waited for a delay of its own instead. Then it counts only while no message of the
// transport is handled.
func (o Observations) waitForWorkers(name string, kind redelivery.Type) time.Duration {
	wait := o.wait(name)
	if !probe.AgesFromPublish(kind) {
		return wait
	}
	last, recorded := o.LastRecords[name]
	if wait = min(wait, o.Now.Sub(last)); !recorded || wait < standstill {
		return 0
	}
	return wait
}

// NamesToLookFor are what a look at the transports in the table asks about. known are those of
// TransportsWithAWindow, last are the records that earlier looks found.
func NamesToLookFor(spec *v1alpha1.MessagingInboxSpec, known []string, last map[string]time.Time) tablestats.Names {
	names := tablestats.Names{Known: known, Covered: CoveredTransports(spec)}
	for _, name := range names.Covered {
		if _, seen := last[name]; !seen {
			names.Unseen = append(names.Unseen, name)
		}
	}
	return names
}

// neverRecorded says of which transports no record was ever found, though their messages should leave some; empty when
// there is none. What is declared tells nothing of what the application does.
func neverRecorded(spec *v1alpha1.MessagingInboxSpec, last map[string]time.Time) string {
	auxiliary := auxiliaryTransports(spec)
	var missing []v1alpha1.TransportName
	for i := range spec.Transports {
		transport := &spec.Transports[i]
		_, seen := last[string(transport.Name)]
		if !seen && transport.Inbox && !transport.BatchHandlers && !auxiliary[transport.Name] && redelivery.Type(transport.Type).HasBroker() {
			missing = append(missing, transport.Name)
		}
	}
	if len(missing) == 0 {
		return ""
	}
	return fmt.Sprintf("No record was found yet of %s. If messages were handled there, nothing protects them: check in the application that identity_stamps is on, that the transport has an inbox, and that its bus has the default middleware.", named(missing))
}
