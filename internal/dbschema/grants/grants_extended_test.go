//go:build integration && extended

package grants

import (
	"fmt"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestSQL_GrantsOnlyNecessaryPrivileges(t *testing.T) {
	f := newFixture(t, pgtest.Shared(t), fullSpec)
	f.install(t)
	byStatement := map[string]grant{}
	for _, s := range minimal(&f.inbox.Spec, roles) {
		for _, g := range s.grants {
			for _, privilege := range g.privileges {
				single := grant{g.role, g.kind, g.object, []string{privilege}}
				byStatement[single.sql()] = single
			}
		}
	}
	toRevoke := strings.NewReplacer("GRANT ", "REVOKE ", " TO ", " FROM ")
	for statement, g := range byStatement {
		t.Run(fmt.Sprint(g), func(t *testing.T) {
			f.exec(t, "DROP INDEX IF EXISTS "+runconfig.Contract(&f.inbox.Spec).TimestampIndexName(), toRevoke.Replace(statement))
			name := strings.Trim(g.object[strings.LastIndex(g.object, ".")+1:], `"`)
			must.Contain(t, f.failures(t), g.privileges[0], name)
			f.exec(t, statement)
		})
	}
	must.Equal(t, f.failures(t), "", "with all privileges restored")
}

func TestSQL_GrantsPgMonitorForReplicaLag(t *testing.T) {
	primary := pgtest.Run(t, pgtest.Options{})
	primary.RunReplica(t, pgtest.Options{})
	f := newFixture(t, primary, fullSpec+"\n  pruning: {maxReplicaLag: 1h}")
	f.install(t)
	f.exec(t, "REVOKE pg_monitor FROM "+quote(roles.Prune))
	must.Contain(t, f.prune(t), "pg_monitor")
}
