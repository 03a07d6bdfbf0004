// Package grants derives the minimal privileges of each database role from a MessagingInbox and
// generates the SQL that grants them. It does not connect to a database.
package grants

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// Roles names the database roles of the resource's connection URLs. The caller supplies them,
// because the URLs are stored in Secrets.
type Roles struct {
	// Observe is the role of spec.database.secretRef.
	Observe string
	// Migrate is the role of migrationSecretRef. It is ignored if that field is unset.
	Migrate string
	// Prune is the role of pruningSecretRef. It is ignored if that field is unset.
	Prune string
	// Handlers is the role of the application's workers. If empty, they get no grants.
	Handlers string
}

// Kinds of object, as GRANT names them.
const (
	onDatabase = "DATABASE"
	onSchema   = "SCHEMA"
	onTable    = "TABLE"
	onRole     = "ROLE" // membership
)

// grant gives a role privileges on one object.
type grant struct {
	role       string
	kind       string
	object     string // quoted; empty for the current database
	privileges []string
}

// section holds the grants for one purpose.
type section struct {
	purpose string
	grants  []grant
}

const header = `-- Run this in the inbox's database, as a superuser or the owner of its objects. The roles must exist.
-- It is safe to rerun. Unless spec.database.schema is set, it assumes the schema public.
`

// SQL returns an idempotent script that grants the minimal privileges. It skips missing tables with
// a warning. It sets no default privileges, which would also cover the application's tables.
func SQL(inbox *v1alpha1.MessagingInbox, roles Roles) string {
	var script strings.Builder
	script.WriteString(header)
	written := map[string]bool{}
	for _, s := range minimal(&inbox.Spec, roles) {
		script.WriteString("\n-- " + s.purpose + "\n")
		for _, g := range s.grants {
			if statement := g.sql(); !written[statement] {
				written[statement] = true
				script.WriteString(statement + ";\n")
			}
		}
	}
	return script.String()
}

func minimal(spec *v1alpha1.MessagingInboxSpec, roles Roles) []section {
	if spec.Database.MigrationSecretRef == nil {
		roles.Migrate = roles.Observe
	}
	if spec.Database.PruningSecretRef == nil {
		roles.Prune = roles.Observe
	}
	schema := quote(cmp.Or(string(spec.Database.Schema), "public"))
	table := schema + "." + quote(string(spec.Table.Name))
	var sections []section
	add := func(purpose, role, kind, object string, privileges ...string) {
		sections = append(sections, section{purpose, []grant{
			{role, onDatabase, "", []string{"CONNECT"}},
			{role, onSchema, schema, []string{"USAGE"}},
			{role, kind, object, privileges},
		}})
	}

	if spec.Migration.Policy != v1alpha1.MigrationPolicyVerify {
		add("Create the table and its indexes.", roles.Migrate, onSchema, schema, "CREATE")
	}
	add("Count and sample the records.", roles.Observe, onTable, table, "SELECT")
	if queues := queueGrants(spec, roles.Observe); len(queues) > 0 {
		sections = append(sections, section{"Read the waiting messages.", queues})
	}
	add("Prune and renew records, and write the lease row.", roles.Prune, onTable, table, "SELECT", "INSERT", "UPDATE", "DELETE")
	if spec.Pruning.MaxReplicaLag != nil {
		add("Read the replication lag.", roles.Prune, onRole, "pg_monitor")
	}
	if roles.Handlers != "" {
		add("Let the workers record messages and collect garbage.", roles.Handlers, onTable, table, dbschema.WorkerPrivileges()...)
	}
	return sections
}

// queueGrants returns the grants for reading the tables of the Doctrine transports that are
// scanned through the inbox's connection.
func queueGrants(spec *v1alpha1.MessagingInboxSpec, role string) (grants []grant) {
	for i := range spec.Transports {
		transport := &spec.Transports[i]
		queue := cmp.Or(transport.Queue, &v1alpha1.QueueSpec{})
		scanned := transport.Type == v1alpha1.TransportDoctrine && (transport.Scan == nil || *transport.Scan)
		hasOwnConnection := queue.SecretRef != nil
		if !scanned || hasOwnConnection {
			continue
		}
		name := strings.SplitN(cmp.Or(string(queue.Table), redelivery.DefaultQueueTable), ".", 2)
		if len(name) == 2 {
			grants = append(grants, grant{role, onSchema, quote(name[0]), []string{"USAGE"}})
		}
		grants = append(grants, grant{role, onTable, quote(name...), []string{"SELECT"}})
	}
	return grants
}

// sql returns the statement without a semicolon.
func (g grant) sql() string {
	privileges := strings.Join(g.privileges, ", ")
	statement := fmt.Sprintf("GRANT %s ON %s %s TO %s", privileges, g.kind, g.object, quote(g.role))
	switch g.kind {
	case onRole:
		return fmt.Sprintf("GRANT %s TO %s", g.object, quote(g.role))
	case onDatabase: // Only the server knows the database's name, and GRANT accepts no expression.
		return do(fmt.Sprintf("EXECUTE format('GRANT %s ON DATABASE %%I TO %%I', current_database(), %s);", privileges, literal(g.role)))
	case onTable:
		return do(statement + ";\n  EXCEPTION WHEN undefined_table THEN RAISE WARNING '%: run this script again once it does', SQLERRM;")
	default:
		return statement
	}
}

// do wraps statements in a DO block, using a dollar-quote tag that they do not contain.
func do(statements string) string {
	quotes := "$grants$"
	for strings.Contains(statements, quotes) {
		quotes = "$" + quotes[1:len(quotes)-1] + "_$"
	}
	return fmt.Sprintf("DO %s BEGIN %s END %[1]s", quotes, statements)
}

func quote(parts ...string) string { return pgx.Identifier(parts).Sanitize() }

// literal quotes a text for any setting of standard_conforming_strings.
func literal(text string) string {
	quoted := "'" + strings.ReplaceAll(text, "'", "''") + "'"
	if strings.Contains(text, `\`) {
		return " E" + strings.ReplaceAll(quoted, `\`, `\\`)
	}
	return quoted
}
