// Package reserved defines the transport names under which the operator writes to the inbox table.
// The CRD refuses a transport with such a name.
package reserved

const (
	// Drill is the transport name of the records that a drill writes.
	Drill = "messaginginbox.drill"
	// Lease is the transport name of lease rows.
	Lease = "messaginginbox.lease"
)

// Names returns all reserved transport names.
func Names() []string { return []string{Drill, Lease} }
