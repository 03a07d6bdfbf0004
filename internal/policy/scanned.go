package policy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// scannedKind describes a transport type whose waiting messages a run can list.
type scannedKind struct {
	// needsURL is true if the queue cannot be reached through the inbox's connection.
	needsURL bool
	// source names what one scan reads, such as a table with all its queues.
	source func(*v1alpha1.QueueSpec) string
}

// scannedKinds must have the same types as package queuescan.
var scannedKinds = redelivery.Registry[scannedKind]{
	redelivery.Doctrine: {source: func(o *v1alpha1.QueueSpec) string { return cmp.Or(string(o.Table), redelivery.DefaultQueueTable) }},
	redelivery.Redis:    {needsURL: true, source: func(o *v1alpha1.QueueSpec) string { return o.Name }},
}

// ScannedTypes returns the transport types that can be scanned, in alphabetical order.
func ScannedTypes() []redelivery.Type { return scannedKinds.Types() }

// scannedKindOf returns false if the transport's type cannot be scanned, or the spec disables its scan.
func scannedKindOf(t *v1alpha1.Transport) (scannedKind, bool) {
	kind, found := scannedKinds[redelivery.Type(t.Type)]
	return kind, found && (t.Scan == nil || *t.Scan)
}

func canScan(t *v1alpha1.Transport) bool {
	kind, found := scannedKindOf(t)
	return found && (!kind.needsURL || hasOwnURL(t))
}

// hasOwnURL reports whether the transport is reached through a Secret, not the inbox's connection.
func hasOwnURL(t *v1alpha1.Transport) bool { return t.Queue != nil && t.Queue.SecretRef != nil }

// queueLocation returns a key that is equal for transports that the spec places in the same table or
// stream. canScan must be true for the transport.
func queueLocation(t *v1alpha1.Transport) string {
	queue := cmp.Or(t.Queue, &v1alpha1.QueueSpec{})
	url := cmp.Or(queue.SecretRef, &v1alpha1.SecretKeyReference{})
	source := scannedKinds[redelivery.Type(t.Type)].source(queue)
	return fmt.Sprintf("%q", []string{string(t.Type), url.Name, cmp.Or(url.Key, "url"), source})
}

// ScannedTransports returns the transports that runs scan by name, in the order of the scan. The failure
// transports and outboxes come first, so that a long backlog in another queue cannot use up their time.
func ScannedTransports(spec *v1alpha1.MessagingInboxSpec) []*v1alpha1.Transport {
	if len(CoveredTransports(spec)) == 0 {
		return nil // No record can be renewed.
	}
	scanned := ScannedFailuresAndOutboxes(spec)
	for i := range spec.Transports {
		t := &spec.Transports[i]
		if isScannedByURL(t) && !slices.Contains(scanned, t) {
			scanned = append(scanned, t)
		}
	}
	return scanned
}

// isScannedByURL reports whether a transport is scanned although no other transport refers to it. It may be
// a former failure queue, and the search of the inbox's schema cannot find it.
func isScannedByURL(t *v1alpha1.Transport) bool {
	// A Doctrine transport with an inbox has a secretRef merely to say that its table is in another database.
	isDoctrineWorkQueue := t.Type == v1alpha1.TransportDoctrine && t.HasInbox()
	return hasOwnURL(t) && canScan(t) && !isDoctrineWorkQueue
}

// TransportsOnRoutes returns the names of the transports that a message with a record can pass through.
// A route is a work transport with its outbox and its failure transports. Only these transports affect the
// required retention.
func TransportsOnRoutes(spec *v1alpha1.MessagingInboxSpec) []string {
	var names []string
	for i, window := range routes(spec) {
		if window.Counts() {
			names = append(names, window.Transport, string(spec.Transports[i].Outbox))
			names = append(names, window.FailureTransports...)
		}
	}
	return names
}

// ScannedFailuresAndOutboxes returns the failure transports and outboxes of the routes, if they can be scanned.
// They are sorted in the direction in which messages move, so that a scan cannot miss a moving message.
func ScannedFailuresAndOutboxes(spec *v1alpha1.MessagingInboxSpec) []*v1alpha1.Transport {
	byName := map[string]*v1alpha1.Transport{}
	for i := range spec.Transports {
		byName[string(spec.Transports[i].Name)] = &spec.Transports[i]
	}
	// A queue's position is its greatest distance from the start of any route.
	position := map[*v1alpha1.Transport]int{}
	for _, window := range routes(spec) {
		if !window.Counts() {
			continue
		}
		route := append([]string{string(byName[window.Transport].Outbox)}, window.FailureTransports...)
		for i, name := range route {
			if transport := byName[name]; transport != nil && canScan(transport) {
				position[transport] = max(position[transport], i)
			}
		}
	}
	var scanned []*v1alpha1.Transport
	for transport := range position {
		scanned = append(scanned, transport)
	}
	slices.SortFunc(scanned, func(a, b *v1alpha1.Transport) int {
		return cmp.Or(position[a]-position[b], cmp.Compare(queueLocation(a), queueLocation(b)), cmp.Compare(a.Name, b.Name))
	})
	return scanned
}

// FailureQueues returns the names of the scanned transports that, according to the spec, hold only failed
// messages: they have no inbox, are no outbox, and share their queue with no other transport.
func FailureQueues(spec *v1alpha1.MessagingInboxSpec) (names []string) {
	for _, t := range ScannedFailuresAndOutboxes(spec) {
		hasOtherUse := slices.ContainsFunc(spec.Transports, func(other v1alpha1.Transport) bool {
			sharesQueue := other.Name != t.Name && sameQueue(t, &other)
			return sharesQueue || other.Outbox == t.Name
		})
		if !t.HasInbox() && !hasOtherUse {
			names = append(names, string(t.Name))
		}
	}
	return names
}

// sameQueue reports whether the spec places other in the queue of a scanned transport.
func sameQueue(scanned, other *v1alpha1.Transport) bool {
	if !canScan(other) || queueLocation(scanned) != queueLocation(other) {
		return false
	}
	queue := func(t *v1alpha1.Transport) string {
		return cmp.Or(cmp.Or(t.Queue, &v1alpha1.QueueSpec{}).Name, "default")
	}
	return queue(scanned) == queue(other)
}

// Renews reports whether runs scan queues: declared ones, or tables that the catalog has revealed.
// queueTables is the result of CountQueueTables.
func Renews(spec *v1alpha1.MessagingInboxSpec, queueTables int) bool {
	scansDeclaredQueues := len(ScannedTransports(spec)) > 0
	scansFoundTables := queueTables > 0 && len(CoveredTransports(spec)) > 0
	return scansDeclaredQueues || scansFoundTables
}

// CountQueueTables counts the queue tables that were found in the catalog, except those with scan: false.
func CountQueueTables(spec *v1alpha1.MessagingInboxSpec, schema string, found []string) int {
	excluded, _ := DoctrineTables(spec, schema)
	return len(slices.DeleteFunc(slices.Clone(found), func(table string) bool { return slices.Contains(excluded, table) }))
}

// doctrineTable returns the table that the spec assigns to a Doctrine transport.
func doctrineTable(t *v1alpha1.Transport) string {
	return scannedKinds[redelivery.Doctrine].source(cmp.Or(t.Queue, &v1alpha1.QueueSpec{}))
}

// DoctrineTables returns the tables of the Doctrine transports on the inbox's connection, as SCHEMA.NAME.
// excluded are those with scan: false, which the search for undeclared tables skips. work are the others.
// They hold work queues, unless the run has already scanned them as declared queues.
func DoctrineTables(spec *v1alpha1.MessagingInboxSpec, schema string) (excluded, work []string) {
	for i := range spec.Transports {
		t := &spec.Transports[i]
		// If the transport has its own URL, a table of that name in the inbox's database is another one.
		if t.Type != v1alpha1.TransportDoctrine || hasOwnURL(t) {
			continue
		}
		table := doctrineTable(t)
		if !strings.Contains(table, ".") {
			table = schema + "." + table
		}
		switch {
		case !canScan(t):
			excluded = append(excluded, table)
		case !slices.Contains(work, table):
			work = append(work, table)
		}
	}
	return excluded, work
}

// NamedTables returns the values of queue.table on the inbox's connection, as written. Runs scan these
// tables in any schema. It omits transports with scan: false, and the tables of ScannedTransports.
func NamedTables(spec *v1alpha1.MessagingInboxSpec) (names []string) {
	for i := range spec.Transports {
		t := &spec.Transports[i]
		namesInboxDatabaseTable := namesTable(t) && !hasOwnURL(t)
		if !namesInboxDatabaseTable {
			continue
		}
		if !canScan(t) || isInScannedTable(spec, t) {
			continue
		}
		name := string(t.Queue.Table)
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

func namesTable(t *v1alpha1.Transport) bool {
	return t.Type == v1alpha1.TransportDoctrine && t.Queue != nil && t.Queue.Table != ""
}

// OnlyExcludesTable reports whether a transport is declared only to keep scans away from a table, such as a
// backup copy.
func OnlyExcludesTable(spec *v1alpha1.MessagingInboxSpec, t *v1alpha1.Transport) bool {
	if !namesTable(t) || canScan(t) {
		return false
	}
	carriesMessages := t.HasInbox() || t.FailureTransport != "" || auxiliaryTransports(spec)[t.Name]
	return !carriesMessages
}

// scansQueues is Renews for SchemaFacts.QueueTables. While the catalog cannot be read, a resource that has
// scanned is assumed to have a queue table, so that an outage does not end its deadline.
func scansQueues(inbox *v1alpha1.MessagingInbox, schema string, found *[]string) bool {
	var queueTables int
	switch {
	case found != nil:
		queueTables = CountQueueTables(&inbox.Spec, schema, *found)
	case inbox.Status.Renewal != nil:
		queueTables = 1
	}
	return Renews(&inbox.Spec, queueTables)
}

// isInScannedTable reports whether runs renew the records of the transport's waiting messages. A scan
// reads every queue of a Doctrine table.
func isInScannedTable(spec *v1alpha1.MessagingInboxSpec, t *v1alpha1.Transport) bool {
	return canScan(t) && slices.ContainsFunc(ScannedTransports(spec),
		func(scanned *v1alpha1.Transport) bool { return queueLocation(scanned) == queueLocation(t) })
}
