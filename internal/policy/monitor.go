package policy

import (
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// maxCronPause is how long inbox prune may pause: a day, and an hour for the end of summer time.
const maxCronPause = 25 * time.Hour

// manifestScanState returns the scan state that inbox check reports for a manifest, or the zero state if
// there is nothing to report. own is the state in the manifest's lease.
//
// The check is the monitor of runs from cron, so it asks whether the queues are scanned at all. They may
// have been scanned by the operator, or under an earlier name of the manifest.
func (e *evaluation) manifestScanState(leases lease.Set, own redelivery.ScanState) redelivery.ScanState {
	last := leases.LastRenewal(e.Lease, e.manifestSources())
	takenOver := last.After(own.LastScan)
	if !takenOver {
		return own
	}
	if e.clock.Sub(last) > maxCronPause {
		return redelivery.ScanState{LastScan: last}
	}
	return redelivery.ScanState{} // Another lease scans the queues, so there is nothing to report.
}

// manifestSources returns the tables and streams that a run of the manifest scans.
func (e *evaluation) manifestSources() (sources []queuestate.Source) {
	if scan := e.facts.Scan; scan != nil && len(scan.Queues) > 0 {
		for _, queue := range scan.Queues {
			sources = append(sources, queuestate.ParseSource(queue.Source))
		}
		return sources
	}

	// A suspended manifest is not scanned, so derive the sources from the catalog and the spec.
	if tables := e.facts.Database.Schema.QueueTables; tables != nil {
		excluded, _ := DoctrineTables(&e.Spec, e.SchemaName)
		for _, table := range *tables {
			if !slices.Contains(excluded, table) {
				sources = append(sources, queuestate.Source{Name: table})
			}
		}
	}
	for _, t := range ScannedTransports(&e.Spec) {
		if t.Observe != nil && t.Observe.SecretRef != nil {
			// Only a scan learns the address. Any Server keeps the scans of other leases from counting.
			sources = append(sources, queuestate.Source{Name: string(t.Name), Server: "another server"})
		}
	}
	return sources
}
