package drill

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

const expectedSettings = "transactions survive a crash, and triggers fire"

// sources explains where a setting comes from, by the source in pg_settings.
// https://www.postgresql.org/docs/current/view-pg-settings.html
var sources = map[string]string{
	"user":                 "set for the role (ALTER ROLE)",
	"database":             "set for the database (ALTER DATABASE)",
	"database user":        "set for the role in this database (ALTER ROLE IN DATABASE)",
	"configuration file":   "set for the whole server (its configuration file)",
	"command line":         "set for the whole server (its command line)",
	"environment variable": "set for the whole server (its environment)",
	"client":               "set by the connection URL",
	"session":              "set in the session, possibly by an earlier user of a pooler's connection",
	"global":               "set for all roles (ALTER ROLE ALL)",
}

// setting is one row of pg_settings.
type setting struct {
	Name, Value, Source string
}

func (s setting) String() string {
	source, known := sources[s.Source]
	if !known {
		source = "source: " + s.Source
	}
	return fmt.Sprintf("%s is %q, %s", s.Name, s.Value, source)
}

// checkSettings adds a failed check for each setting that endangers the contract, or one passed
// check.
func (t *target) checkSettings(ctx context.Context) error {
	started := time.Now()
	settings, err := t.readSettings(ctx)
	if err != nil {
		return err
	}
	seconds := time.Since(started).Seconds()
	problems := evaluateSettings(settings)
	for _, problem := range problems {
		t.run.report.Checks = append(t.run.report.Checks, Check{
			Name: "settings", Connection: t.name, Expected: expectedSettings, Happened: problem.happened,
			Reason: problem.reason, Seconds: seconds,
		})
	}
	if len(problems) == 0 {
		t.run.report.Checks = append(t.run.report.Checks, Check{
			Name: "settings", Connection: t.name, Passed: true, Expected: expectedSettings,
			Happened: formatSettings(settings), Seconds: seconds,
		})
	}
	return nil
}

func (t *target) readSettings(ctx context.Context) ([]setting, error) {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	if err := t.first.begin(ctx); err != nil {
		return nil, err
	}
	rows, err := t.first.tx.Query(ctx, `SELECT name, setting, source FROM pg_catalog.pg_settings
		WHERE name IN ('default_transaction_isolation', 'fsync', 'session_replication_role', 'synchronous_commit') ORDER BY name`)
	if err != nil {
		return nil, err
	}
	settings, err := pgx.CollectRows(rows, pgx.RowToStructByPos[setting])
	if err != nil {
		return nil, err
	}
	return settings, t.first.rollback(ctx)
}

// evaluateSettings returns the settings that violate the contract. fsync=off is reported but allowed,
// because such a server is meant to be disposable.
func evaluateSettings(settings []setting) []violation {
	var problems []violation
	for _, s := range settings {
		switch {
		case s.Name == "synchronous_commit" && s.Value == "off":
			problems = append(problems, violation{ReasonAsynchronousCommit,
				s.String() + ": a server crash can lose the records and effects of acknowledged messages. " +
					"Set it to on, local or stricter"})
		case s.Name == "session_replication_role" && s.Value != "origin":
			problems = append(problems, violation{ReasonSessionReplicationRole,
				s.String() + ": ordinary triggers and foreign keys are off, and a deferrable key is not checked " +
					"at all. Set it to origin"})
		}
	}
	return problems
}

func formatSettings(settings []setting) string {
	words := make([]string, 0, len(settings))
	for _, s := range settings {
		words = append(words, s.Name+"="+s.Value)
	}
	return strings.Join(words, ", ")
}
