//go:build integration

package grants

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/assessment"
	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/drill"
	"github.com/messaginginbox/operator/internal/inspection"
	"github.com/messaginginbox/operator/internal/lease"
	"github.com/messaginginbox/operator/internal/probe"
	pruning "github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/waiting"
	"github.com/messaginginbox/operator/test/connect"
	"github.com/messaginginbox/operator/test/must"
	"github.com/messaginginbox/operator/test/postgres"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestMain(m *testing.M) { os.Exit(postgres.Main(m, postgres.Options{})) }

// roles have names that need quotes.
var roles = Roles{Observe: "grants look", Migrate: "grants migrate", Prune: `grants "prune"`, Handlers: "grants app"}

const password = "p"

// house is a database in which nobody but the superuser may do anything.
type house struct {
	server *postgres.Server
	name   string
	inbox  *v1alpha1.MessagingInbox
}

func newHouse(t *testing.T, server *postgres.Server, spec string) *house {
	t.Helper()
	h := &house{server: server, inbox: inbox(t, spec)}
	h.name = postgres.DatabaseOf(t, server.NewDatabase(t))
	h.exec(t, "REVOKE ALL ON DATABASE "+quote(h.name)+" FROM PUBLIC", "REVOKE ALL ON SCHEMA public FROM PUBLIC",
		symfony.MessagesTable)
	for _, role := range rolesOf(Least(&h.inbox.Spec, roles)) {
		h.exec(t, fmt.Sprintf("CREATE ROLE %s LOGIN PASSWORD '%s'", quote(role), password))
		t.Cleanup(func() { h.exec(t, "DROP OWNED BY "+quote(role)+" CASCADE", "DROP ROLE "+quote(role)) })
	}
	return h
}

func (h *house) exec(t *testing.T, statements ...string) {
	t.Helper()
	postgres.ExecuteAt(t, h.server.URL(h.name), statements...)
}

func (h *house) config(t *testing.T, role string) *database.Config {
	t.Helper()
	return connect.Config(t, h.server.URLFor(role, password, h.name))
}

// complaints are what the duties of all roles say that goes wrong, "" when nothing does.
func (h *house) complaints(t *testing.T) string {
	t.Helper()
	var all []string
	for _, duty := range []func(*testing.T) string{h.migrate, h.look, h.drill, h.prune, h.announce} {
		if complaint := duty(t); complaint != "" {
			all = append(all, complaint)
		}
	}
	return strings.Join(all, "\n")
}

func (h *house) migrate(t *testing.T) string {
	if h.inbox.Spec.Schema.Policy == v1alpha1.SchemaPolicyObserve {
		return ""
	}
	connection, err := h.config(t, migrator(&h.inbox.Spec, roles)).Connect(t.Context(), database.Short())
	if err != nil {
		return dbschema.Classify(err).Message
	}
	defer func() { _ = connection.Close(context.Background()) }()
	contract := assessment.Contract(&h.inbox.Spec)
	observed, err := dbschema.Inspect(t.Context(), connection, contract)
	if err != nil {
		return dbschema.Classify(err).Message
	}
	if _, err = dbschema.Apply(t.Context(), connection, contract, dbschema.Compare(contract, observed).Plan.Digest(), dbschema.ApplyOptions{}); err != nil {
		return dbschema.Classify(err).Message
	}
	return ""
}

func (h *house) look(t *testing.T) string {
	config := h.config(t, roles.Observe)
	connection, err := config.Connect(t.Context(), database.Short())
	if err != nil {
		return dbschema.Classify(err).Message
	}
	defer func() { _ = connection.Close(context.Background()) }()
	if _, failure := inspection.Server(t.Context(), connection, config); failure != nil {
		return failure.Message
	}
	facts := inspection.Schema(t.Context(), connection, &h.inbox.Spec)
	if facts.Failure != nil {
		return facts.Failure.Message
	}
	if !facts.Verdict.Met() {
		return fmt.Sprintf("the table is not as it should be: %+v", facts.Verdict)
	}
	if _, _, failure := inspection.Writers(t.Context(), connection, &h.inbox.Spec, facts); failure != nil {
		return failure.Message
	}
	return h.probe(t, config)
}

// probe counts the failed messages, and reads them as a pruning run does.
func (h *house) probe(t *testing.T, config *database.Config) string {
	pools := database.NewPools(database.PoolOptions{})
	defer pools.Close()
	target := must.Get(probe.NewDoctrineTarget("failed", "doctrine://default?queue_name=failed", probe.Place{}, config, pools, t.Name())).Or(t)
	if _, err := probe.Probe(t.Context(), target); err != nil {
		return probe.Explain(target, err).Error()
	}
	if _, err := waiting.Scan(t.Context(), []probe.Target{target}, func(waiting.Message) error { return nil }); err != nil {
		return err.Error()
	}
	return ""
}

func (h *house) drill(t *testing.T) string {
	report := drill.Run(t.Context(), drill.Options{
		Contract: assessment.Contract(&h.inbox.Spec), Inbox: h.config(t, roles.Observe), Handlers: []*database.Config{h.config(t, roles.Handlers)},
	})
	if report.Result == drill.ResultProven {
		return ""
	}
	complaint := report.Message
	for _, check := range report.Checks {
		if !check.Passed {
			complaint += fmt.Sprintf("\n%+v", check)
		}
	}
	return complaint
}

func (h *house) prune(t *testing.T) string {
	connection, err := h.config(t, pruner(&h.inbox.Spec, roles)).Connect(t.Context(), database.Short())
	if err != nil {
		return dbschema.Classify(err).Message
	}
	defer func() { _ = connection.Close(context.Background()) }()
	o := pruning.Options{Contract: assessment.Contract(&h.inbox.Spec), Retention: 48 * time.Hour, Required: time.Hour, BatchSize: 100, MaxDuration: time.Minute}
	if lag := h.inbox.Spec.Pruning.MaxReplicaLag; lag != nil {
		o.MaxReplicaLag = lag.Duration.Duration
	}
	report, err := pruning.Prune(t.Context(), connection, o, nil)
	if err != nil {
		return err.Error()
	}
	if report.Result == pruning.ResultDone {
		return ""
	}
	return report.Message
}

// announce writes what a resource needs, through the role that prunes.
func (h *house) announce(t *testing.T) string {
	connection, err := h.config(t, pruner(&h.inbox.Spec, roles)).Connect(t.Context(), database.Short())
	if err != nil {
		return dbschema.Classify(err).Message
	}
	defer func() { _ = connection.Close(context.Background()) }()
	if missing := inspection.MayWriteLease(t.Context(), connection, &h.inbox.Spec); missing != nil {
		return missing.Message
	}
	contract := assessment.Contract(&h.inbox.Spec)
	observed, err := dbschema.Inspect(t.Context(), connection, contract)
	if err != nil {
		return dbschema.Classify(err).Message
	}
	claim := lease.Claim{ID: "3f2a91bc07", Transports: []string{"orders"}, Retention: time.Hour}
	err = lease.NewTable(contract, observed).Publish(t.Context(), connection, claim)
	if err != nil {
		return dbschema.Classify(err).Message
	}
	return ""
}

const everything = `database: {urlSecretRef: {name: db, key: url}, migrationURLSecretRef: {name: db, key: m}, pruningURLSecretRef: {name: db, key: p}}
  drill: {schedule: "@daily"}
  transports:
  - {name: orders, type: doctrine, failureTransport: failed}
  - {name: failed, type: doctrine, inbox: false, redelivery: {maxAge: 24h}, observe: {}}`

// oneForAll leaves all duties to the role that observes.
var oneForAll = strings.NewReplacer("migrationURLSecretRef: {name: db, key: m}, ", "", ", pruningURLSecretRef: {name: db, key: p}", "").Replace(everything)

func TestUnderTheLeastRightsEverythingWorks(t *testing.T) {
	for name, spec := range map[string]string{
		"three roles, and a table that is made later": everything,
		"one role": oneForAll,
	} {
		t.Run(name, func(t *testing.T) {
			h := newHouse(t, postgres.Shared(t), spec)
			h.exec(t, SQL(h.inbox, roles))
			must.Equal(t, h.complaints(t), "", "before the table exists")
			h.exec(t, SQL(h.inbox, roles))
			must.Equal(t, h.complaints(t), "", "again")
		})
	}
}

func TestATableOfTheApplicationIsGrantedAsItIs(t *testing.T) {
	maker := newHouse(t, postgres.Shared(t), everything)
	maker.exec(t, SQL(maker.inbox, roles))
	if complaint := maker.migrate(t); complaint != "" {
		t.Fatal(complaint)
	}
	maker.exec(t, "ALTER TABLE messenger_inbox OWNER TO postgres", "REVOKE ALL ON messenger_inbox FROM PUBLIC", "DROP OWNED BY "+quote(roles.Migrate))
	maker.inbox = inbox(t, strings.Replace(everything, "migrationURLSecretRef: {name: db, key: m}, ", "", 1)+"\n  schema: {policy: Observe}")
	maker.exec(t, SQL(maker.inbox, roles))
	if complaints := maker.complaints(t); complaints != "" {
		t.Error(complaints)
	}
}

func TestTheMessageNamesTheRightThatIsMissing(t *testing.T) {
	h := newHouse(t, postgres.Shared(t), everything)
	h.exec(t, SQL(h.inbox, roles))
	if complaints := h.complaints(t); complaints != "" {
		t.Fatal(complaints)
	}
	for _, right := range Least(&h.inbox.Spec, roles) {
		t.Run(strings.TrimSpace(fmt.Sprintf("%s lacks %s %s", right.Role, right.Privilege, right.On.Name)), func(t *testing.T) {
			h.exec(t, "DROP INDEX IF EXISTS "+quote(assessment.Contract(&h.inbox.Spec).TimestampIndexName()), revoke(right))
			complaints := h.complaints(t)
			if !strings.Contains(complaints, right.Privilege) || !strings.Contains(complaints, right.On.Name) {
				t.Errorf("the message does not name %s on %s: %q", right.Privilege, right.On.Name, complaints)
			}
			h.exec(t, grant([]string{right.Privilege}, right.On, right.Role))
		})
	}
	must.Equal(t, h.complaints(t), "", "with all rights again")
}

func TestWithoutPgMonitorTheLagOfReplicasIsNotSeen(t *testing.T) {
	primary := postgres.Run(t, postgres.Options{})
	primary.RunReplica(t, postgres.Options{})
	h := newHouse(t, primary, everything+"\n  pruning: {maxReplicaLag: 1h}")
	h.exec(t, SQL(h.inbox, roles))
	if complaints := h.complaints(t); complaints != "" {
		t.Fatal(complaints)
	}
	h.exec(t, "REVOKE pg_monitor FROM "+quote(roles.Prune))
	must.Say(t, h.prune(t), "pg_monitor")
}

func TestUnderRowLevelSecurityTheStatementsInTheCommentsHelp(t *testing.T) {
	h := newHouse(t, postgres.Shared(t), everything)
	h.exec(t, SQL(h.inbox, roles))
	if complaints := h.complaints(t); complaints != "" {
		t.Fatal(complaints)
	}
	h.exec(t, "ALTER TABLE messenger_inbox ENABLE ROW LEVEL SECURITY")
	must.Say(t, h.prune(t), "BYPASSRLS")
	for line := range strings.Lines(SQL(h.inbox, roles)) {
		if statement, found := strings.CutPrefix(line, "-- ALTER ROLE"); found {
			h.exec(t, "ALTER ROLE"+statement)
		}
	}
	if complaints := h.look(t) + h.prune(t); complaints != "" {
		t.Error(complaints)
	}
}

// revoke takes a right away, also where default privileges have given it.
func revoke(right Right) string {
	return strings.NewReplacer("GRANT ", "REVOKE ", " TO ", " FROM ").Replace(grant([]string{right.Privilege}, right.On, right.Role))
}
