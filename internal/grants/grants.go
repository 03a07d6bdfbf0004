// Package grants knows the least rights of each database role of an inbox, and the SQL
// that gives them. It needs no database: who may do what follows from the resource.
package grants

import (
	"cmp"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/assessment"
)

// Roles are the names of the database roles behind the resource's connection URLs. The names
// stand in Secrets, which the resource only refers to.
type Roles struct {
	// Observe is the role of spec.database.urlSecretRef.
	Observe string
	// Migrate is the role of migrationURLSecretRef. Not used when the resource has none.
	Migrate string
	// Prune is the role of pruningURLSecretRef. Not used when the resource has none.
	Prune string
	// Handlers is the role of the application's workers; "" leaves it out.
	Handlers string
}

// Kind is what a right is for.
type Kind int

// The kinds of object.
const (
	// Database is the one that the SQL is run in.
	Database Kind = iota
	Schema
	// Table is the inbox, which may not exist yet.
	Table
	// Messages is the table of a doctrine transport.
	Messages
	// Membership is in a role of PostgreSQL itself.
	Membership
)

// Object is what a right is for.
type Object struct {
	Kind Kind
	// Schema of a table; "": the first one in the search path that has the table.
	Schema string
	// Name of the schema, the table, or the role. Empty for a Database.
	Name string
}

// Right is one privilege of one role.
type Right struct {
	Role string
	// Privilege as PostgreSQL names it, such as SELECT; MEMBER for a Membership.
	Privilege string
	On        Object
	// Why is what the operator does with it, to end a sentence.
	Why string
}

// Least returns the rights that the roles need and no others, by role in the order
// migrating, observing, pruning, handlers. The owner of the table has every right on it
// already: a role that makes the table needs no grant for it.
func Least(spec *v1alpha1.MessagingInboxSpec, roles Roles) []Right {
	roles.Migrate, roles.Prune = migrator(spec, roles), pruner(spec, roles)
	d := duties{spec: spec, roles: roles}
	d.migrate()
	d.observe()
	d.prune()
	d.handle()
	return d.rights
}

// duties collects rights, each once.
type duties struct {
	spec   *v1alpha1.MessagingInboxSpec
	roles  Roles
	rights []Right
}

func (d *duties) add(role, privilege string, on Object, why string) {
	for i := range d.rights {
		if right := &d.rights[i]; right.Role == role && right.Privilege == privilege && right.On == on {
			if !strings.Contains(right.Why, why) {
				right.Why += ", " + why
			}
			return
		}
	}
	d.rights = append(d.rights, Right{Role: role, Privilege: privilege, On: on, Why: why})
}

// connect is what every role needs before anything else.
func (d *duties) connect(role string) {
	d.add(role, "CONNECT", Object{Kind: Database}, "connects to the database")
	d.add(role, "USAGE", d.schema(), "finds the table")
}

func (d *duties) schema() Object { return Object{Kind: Schema, Name: string(d.spec.Database.Schema)} }

func (d *duties) table() Object {
	return Object{Kind: Table, Schema: string(d.spec.Database.Schema), Name: string(d.spec.Table.Name)}
}

// onTable adds a right on the inbox, unless the role owns it.
func (d *duties) onTable(role, privilege, why string) {
	if d.migrates() && role == d.roles.Migrate {
		return
	}
	d.add(role, privilege, d.table(), why)
}

// migrates says whether the operator changes the schema. With Observe the application owns it.
func (d *duties) migrates() bool { return d.spec.Schema.Policy != v1alpha1.SchemaPolicyObserve }

func (d *duties) migrate() {
	if !d.migrates() {
		return
	}
	d.connect(d.roles.Migrate)
	d.add(d.roles.Migrate, "CREATE", d.schema(), "makes the table and its indexes")
}

func (d *duties) observe() {
	d.connect(d.roles.Observe)
	d.onTable(d.roles.Observe, "SELECT", "counts the records and reads their ages")
	if d.spec.Drill.Schedule != nil {
		d.onTable(d.roles.Observe, "INSERT", "drills the contract on the real table")
		d.onTable(d.roles.Observe, "DELETE", "removes what a drill wrote")
	}
	scanned := assessment.ScannedTransports(d.spec)
	for i := range d.spec.Transports {
		transport := &d.spec.Transports[i]
		observe := cmp.Or(transport.Observe, &v1alpha1.ObserveSpec{})
		isRead := transport.Observe != nil || slices.Contains(scanned, transport)
		if !isRead || observe.URLSecretRef != nil {
			continue
		}
		on := messages(observe)
		if on.Schema != "" {
			d.add(d.roles.Observe, "USAGE", Object{Kind: Schema, Name: on.Schema}, "finds "+on.Name)
		}
		d.add(d.roles.Observe, "SELECT", on, "sees the messages that wait in "+string(transport.Name))
	}
}

// messages is the table of a doctrine transport in the inbox's own database.
func messages(observe *v1alpha1.ObserveSpec) Object {
	name := string(observe.Table)
	if name == "" {
		name = "messenger_messages"
	}
	object := Object{Kind: Messages, Name: name}
	if schema, table, qualified := strings.Cut(name, "."); qualified {
		object.Schema, object.Name = schema, table
	}
	return object
}

func (d *duties) prune() {
	d.connect(d.roles.Prune)
	d.onTable(d.roles.Prune, "SELECT", "finds the expired records")
	d.onTable(d.roles.Prune, "DELETE", "deletes the expired records")
	d.onTable(d.roles.Prune, "INSERT", "creates the retention lease")
	d.onTable(d.roles.Prune, "UPDATE", "renews the lease and the records of waiting messages")
	if lag := d.spec.Pruning.MaxReplicaLag; lag != nil && lag.Duration.Duration > 0 {
		d.add(d.roles.Prune, "MEMBER", Object{Kind: Membership, Name: "pg_monitor"}, "sees how far the replicas are behind (pruning.maxReplicaLag)")
	}
}

func (d *duties) handle() {
	if d.roles.Handlers == "" {
		return
	}
	d.connect(d.roles.Handlers)
	d.onTable(d.roles.Handlers, "SELECT", "looks for the proof of a redelivered message")
	d.onTable(d.roles.Handlers, "INSERT", "records each handled message")
	d.onTable(d.roles.Handlers, "DELETE", "removes old records, and those of messages that a batch buffers, as Symfony does")
}
