//go:build integration && extended

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// Apart from timing, the output of the Jobs and of inbox check must be identical for all passwords.
func TestOutput_IsIndependentOfPassword(t *testing.T) {
	t.Parallel()
	target := pgtest.Shared(t).NewDatabase(t)
	seedExpiredInbox(t, target, 30)
	role := pgtest.NewRole(t, target, `GRANT SELECT, INSERT, UPDATE, DELETE ON messenger_inbox TO {role}`)
	broker := brokers.RunRedis(t)
	admin := broker.Client()
	t.Cleanup(func() { _ = admin.Close() })
	manifest := filepath.Join(t.TempDir(), "inbox.yaml")
	must.Succeed(t,
		os.WriteFile(manifest,
			[]byte("apiVersion: messaginginbox.dev/v1alpha1\nkind: MessagingInbox\nmetadata: {name: orders}\nspec: "+
				"{retention: {applicationPeriod: 7d}, transports: [{name: orders, type: amqp}]}\n"), 0o600))

	const refuse = `CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql ` +
		`AS 'BEGIN RAISE EXCEPTION ''a password is wrong''; END'; ` +
		`CREATE TRIGGER refuse BEFORE INSERT OR DELETE ON messenger_inbox FOR EACH ROW EXECUTE FUNCTION refuse()`
	const withRedis = `transports: [{name: orders, type: amqp, failureTransport: failed},
		{name: failed, type: redis, inbox: false, redelivery: {maxAge: 24h}, queue: {name: failed, secretRef: {name: redis}}}]`
	dryRun := pruneConfig(t, withRedis)
	dryRun.Prune.DryRun = true
	commands := map[string][]string{
		"prune":                 dryRun.Args(),
		"prune without dry run": pruneArgs(t, ""),
		"drill":                 {"drill", "-o", "json"},
		"migrate":               {"migrate", "-f", manifest},
		"check":                 {"check", "-f", writeManifest(t, withRedis)},
	}
	captureAll := func(password string) map[string]string {
		all := map[string]string{}
		login := func(raw string) string { return pgtest.As(t, raw, role.Name, password) }
		setPassword := func(serverPassword string) {
			pgtest.ExecuteAt(t, target, role.In("ALTER ROLE {role} PASSWORD '"+serverPassword+"'"))
			must.Succeed(t, admin.ACLSetUser(t.Context(), role.Name, "reset", "on", ">"+serverPassword, "~*", "+@all").Err())
		}
		for _, state := range []struct {
			name, before, after, serverPassword string
		}{
			{"a trigger refuses", refuse, "DROP FUNCTION refuse CASCADE", password},
			{
				"without privileges", "REVOKE ALL ON messenger_inbox FROM {role}",
				"GRANT SELECT, INSERT, UPDATE, DELETE ON messenger_inbox TO {role}", password,
			},
			{"refused", "SELECT 1", "SELECT 1", "another-0-Word"},
		} {
			pgtest.ExecuteAt(t, target, role.In(state.before))
			setPassword(state.serverPassword)
			for name, arguments := range commands {
				all[state.name+": "+name] = captureOutput(t, login(target), login(broker.URL()), arguments...)
			}
			pgtest.ExecuteAt(t, target, role.In(state.after))
		}
		return all
	}
	const first = "Xk29-fqLm-77-zzQ4-unusual"
	expected := captureAll(first)
	for name, part := range map[string]string{
		"a trigger refuses: drill": "InsertRefused", "a trigger refuses: prune without dry run": "P0001",
		"without privileges: prune": "SELECT",
		"refused: prune":            "28P01", "refused: drill": "28P01", "refused: check": "28P01", "refused: migrate": "28P01",
	} {
		if !strings.Contains(expected[name], part) {
			t.Errorf("%s does not contain %q: %s", name, part, expected[name])
		}
	}
	for _, password := range []string{"a", "password", "wrong"} {
		for name, text := range captureAll(password) {
			if text != expected[name] {
				t.Errorf("%s, with %q:\n%s\nwith %q:\n%s", name, password, text, first, expected[name])
			}
		}
	}
}
