//go:build integration

package grants

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/inbox/drill"
	"github.com/messaginginbox/operator/internal/observe"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestMain(m *testing.M) { os.Exit(pgtest.Main(m, pgtest.Options{})) }

// roles have names that need quotes.
var roles = Roles{Observe: "grants observe", Migrate: "grants migrate", Prune: `grants "prune"`, Handlers: "grants app"}

const password = "p"

// fixture is a database in which only the superuser has privileges initially.
type fixture struct {
	server *pgtest.Server
	name   string
	inbox  *v1alpha1.MessagingInbox
}

func newFixture(t *testing.T, server *pgtest.Server, spec string) *fixture {
	t.Helper()
	f := &fixture{server: server, inbox: inbox(t, spec)}
	f.name = pgtest.DatabaseOf(t, server.NewDatabase(t))
	f.exec(t, "REVOKE ALL ON DATABASE "+quote(f.name)+" FROM PUBLIC", "REVOKE ALL ON SCHEMA public FROM PUBLIC",
		symfony.MessagesTable)
	for _, role := range []string{roles.Observe, roles.Migrate, roles.Prune, roles.Handlers} {
		f.exec(t, fmt.Sprintf("CREATE ROLE %s LOGIN PASSWORD '%s'", quote(role), password))
		t.Cleanup(func() { f.exec(t, "DROP OWNED BY "+quote(role)+" CASCADE", "DROP ROLE "+quote(role)) })
	}
	return f
}

func (f *fixture) exec(t *testing.T, statements ...string) {
	t.Helper()
	pgtest.ExecuteAt(t, f.server.URL(f.name), statements...)
}

func (f *fixture) config(t *testing.T, role string) *postgres.Config {
	t.Helper()
	return connect.Config(t, f.server.URLFor(role, password, f.name))
}

// failures runs every operation under its role and returns the error messages, or "".
func (f *fixture) failures(t *testing.T) string {
	t.Helper()
	var all []string
	for _, operation := range []func(*testing.T) string{f.migrate, f.observe, f.drill, f.prune} {
		if failure := operation(t); failure != "" {
			all = append(all, failure)
		}
	}
	return strings.Join(all, "\n")
}

func (f *fixture) migrate(t *testing.T) string {
	if f.inbox.Spec.Migration.Policy == v1alpha1.MigrationPolicyVerify {
		return ""
	}
	connection, err := f.config(t, f.role(roles.Migrate)).Connect(t.Context(), postgres.Short())
	if err != nil {
		return dbschema.Classify(err).Message
	}
	defer func() { _ = connection.Close(context.Background()) }()
	contract := runconfig.Contract(&f.inbox.Spec)
	observed, err := dbschema.Inspect(t.Context(), connection, contract)
	if err != nil {
		return dbschema.Classify(err).Message
	}
	if _, err = dbschema.Apply(t.Context(), connection, contract, dbschema.Compare(contract, observed).Plan.Digest(),
		dbschema.ApplyOptions{}); err != nil {
		return dbschema.Classify(err).Message
	}
	return ""
}

func (f *fixture) observe(t *testing.T) string {
	config := f.config(t, roles.Observe)
	connection, err := config.Connect(t.Context(), postgres.Short())
	if err != nil {
		return dbschema.Classify(err).Message
	}
	defer func() { _ = connection.Close(context.Background()) }()
	o := observe.New(f.inbox)
	o.Connected(t.Context(), connection, config, time.Now)
	o.InspectTable(t.Context())
	if failure := cmp.Or(o.Facts.Database.Connection, o.Facts.Database.Schema.Failure); failure != nil {
		return failure.Message
	}
	if !o.Verdict.Met() {
		return fmt.Sprintf("the table violates the contract: %+v", o.Verdict)
	}
	return f.scan(t, config)
}

// scan reads the failed messages as a pruning run does.
func (f *fixture) scan(t *testing.T, config *postgres.Config) string {
	target := queuescan.NewDoctrineTarget("failed", "doctrine://default?queue_name=failed",
		queuescan.Place{}, config)
	if _, err := queuescan.Scan(t.Context(), []queuescan.Target{target}, func(queuescan.Message) error { return nil }); err != nil {
		return err.Error()
	}
	return ""
}

func (f *fixture) drill(t *testing.T) string {
	report := drill.Run(t.Context(), drill.Options{
		Contract: runconfig.Contract(&f.inbox.Spec), Inbox: f.config(t, f.role(roles.Prune)),
		Handlers: []*postgres.Config{f.config(t, roles.Handlers)},
	})
	if report.Result == drill.ResultProven {
		return ""
	}
	failure := report.Message
	for _, check := range report.Checks {
		if !check.Passed {
			failure += fmt.Sprintf("\n%+v", check)
		}
	}
	return failure
}

func (f *fixture) prune(t *testing.T) string {
	connection, err := f.config(t, f.role(roles.Prune)).Connect(t.Context(), postgres.Short())
	if err != nil {
		return dbschema.Classify(err).Message
	}
	defer func() { _ = connection.Close(context.Background()) }()
	o := pruner.Options{Contract: runconfig.Contract(&f.inbox.Spec), Retention: 48 * time.Hour, Required: time.Hour,
		Transports: []string{"orders"}, BatchSize: 100, MaxDuration: time.Minute}
	if lag := f.inbox.Spec.Pruning.MaxReplicaLag; lag != nil {
		o.MaxReplicaLag = lag.Duration.Duration
	}
	report, err := pruner.Prune(t.Context(), connection, o, nil)
	if err != nil {
		return err.Error()
	}
	if report.Result == pruner.ResultDone {
		return ""
	}
	return report.Message
}

const fullSpec = `database: {schema: public, secretRef: {name: db, key: url},
    migrationSecretRef: {name: db, key: m}, pruningSecretRef: {name: db, key: p}}
  transports:
  - {name: orders, type: doctrine, failureTransport: failed}
  - {name: failed, type: doctrine, inbox: false, redelivery: {maxAge: 24h}, queue: {}}`

// singleRoleSpec uses the observing role for every operation.
var singleRoleSpec = regexp.MustCompile(`,\s+(migration|pruning)SecretRef: \{.*?\}`).ReplaceAllString(fullSpec, "")

// role returns the dedicated role, or the observing role if the spec has only one.
func (f *fixture) role(dedicated string) string {
	if f.inbox.Spec.Database.PruningSecretRef == nil {
		return roles.Observe
	}
	return dedicated
}

// runScript returns the script's warnings.
func (f *fixture) runScript(t *testing.T, url string) (warnings string) {
	t.Helper()
	config := must.Get(pgx.ParseConfig(url)).Or(t)
	config.RuntimeParams["client_min_messages"] = "warning"
	config.OnNotice = func(_ *pgconn.PgConn, notice *pgconn.Notice) { warnings += notice.Message }
	conn := must.Get(pgx.ConnectConfig(t.Context(), config)).Or(t)
	defer func() { _ = conn.Close(t.Context()) }()
	pgtest.Execute(t, conn, SQL(f.inbox, roles))
	return warnings
}

// install runs the script before and after the operator creates the table.
func (f *fixture) install(t *testing.T) {
	t.Helper()
	must.Contain(t, f.runScript(t, f.server.URL(f.name)), "messenger_inbox", "run this script again")
	must.Equal(t, f.migrate(t), "", "migration failures")
	must.Equal(t, f.runScript(t, f.server.URL(f.name)), "", "warnings")
	must.Equal(t, f.failures(t), "", "failures")
}

func TestSQL_GrantsSufficientPrivileges(t *testing.T) {
	for name, spec := range map[string]string{"three roles": fullSpec, "one role": singleRoleSpec} {
		t.Run(name, func(t *testing.T) { newFixture(t, pgtest.Shared(t), spec).install(t) })
	}
}

func TestSQL_RunsAsOwnerOfExistingTable(t *testing.T) {
	f := newFixture(t, pgtest.Shared(t), fullSpec+"\n  migration: {policy: Verify}")
	owner := pgtest.NewRole(t, f.server.URL(f.name), "ALTER SCHEMA public OWNER TO {role}",
		"ALTER TABLE messenger_messages OWNER TO {role}", "ALTER DATABASE "+quote(f.name)+" OWNER TO {role}")
	t.Cleanup(func() { f.exec(t, "ALTER DATABASE "+quote(f.name)+" OWNER TO postgres") })
	pgtest.ExecuteAt(t, owner.URL, symfony.InboxTable, symfony.InboxIndex)
	must.Equal(t, f.runScript(t, owner.URL), "", "warnings")
	must.Equal(t, f.failures(t), "", "failures")
}
