package runconfig

import (
	"cmp"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// Outbox names one of Prune.Queues whose overdue messages a run reports.
type Outbox struct {
	Transport string `json:"transport"`
	// SharesTable reports that another transport may use the same Doctrine table.
	SharesTable bool `json:"sharesTable,omitempty"`
}

// scannedOutboxes returns the outboxes among policy.ScannedTransports.
func scannedOutboxes(spec *v1alpha1.MessagingInboxSpec) []Outbox {
	var outboxes []Outbox
	for _, t := range policy.ScannedTransports(spec) {
		isOutbox := slices.ContainsFunc(spec.Transports, func(other v1alpha1.Transport) bool { return other.Outbox == t.Name })
		if !isOutbox {
			continue
		}
		table := unqualifiedTable(t)
		sharesTable := table != "" && slices.ContainsFunc(spec.Transports, func(other v1alpha1.Transport) bool {
			return other.Name != t.Name && unqualifiedTable(&other) == table
		})
		outboxes = append(outboxes, Outbox{Transport: string(t.Name), SharesTable: sharesTable})
	}
	return outboxes
}

// unqualifiedTable returns the table of a Doctrine transport without its schema, or "" for another type.
func unqualifiedTable(t *v1alpha1.Transport) string {
	if t.Type != v1alpha1.TransportDoctrine {
		return ""
	}
	queue := cmp.Or(t.Queue, &v1alpha1.QueueSpec{})
	table := cmp.Or(string(queue.Table), redelivery.DefaultQueueTable)
	return table[strings.LastIndex(table, ".")+1:]
}

// declaredQueues returns each transport's queue.name, or else its own name.
func declaredQueues(spec *v1alpha1.MessagingInboxSpec) []string {
	var names []string
	for i := range spec.Transports {
		transport := &spec.Transports[i]
		queue := cmp.Or(transport.Queue, &v1alpha1.QueueSpec{})
		names = append(names, cmp.Or(queue.Name, string(transport.Name)))
	}
	return names
}
