//go:build integration && extended

package dbschema

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/symfony"
)

// doctrineDiff returns the SQL with which Doctrine DBAL would migrate the database to Symfony's
// table.
func (db *testDatabase) doctrineDiff(table string) string {
	db.t.Helper()
	command := exec.CommandContext(db.t.Context(), "php", "testdata/diff.php", table)
	command.Stdin = strings.NewReader(db.url)
	output, err := command.CombinedOutput()
	if err != nil {
		db.t.Fatalf("php (see hack/install-dependencies): %v\n%s", err, output)
	}
	return string(output)
}

func TestApply_LeavesDoctrineDiffEmpty(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		table    string
		existing []string
	}{
		"new table":           {table: "messenger_inbox"},
		"custom table name":   {table: "shop_inbox"},
		"table without index": {table: "messenger_inbox", existing: []string{symfony.InboxTable}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db, c := newDatabase(t, test.existing...), defaultContract
			c.Table = test.table
			must.Contain(t, db.doctrineDiff(c.Table), "CREATE INDEX "+strings.ToUpper(c.TimestampIndexName()))
			db.mustApply(c)
			must.Equal(t, db.doctrineDiff(c.Table), "", "Doctrine's diff")
		})
	}
}

func TestCompare_AcceptsTableCreatedByDoctrine(t *testing.T) {
	t.Parallel()
	db := newDatabase(t)
	db.run(db.doctrineDiff(defaultContract.Table))
	verdict := db.compare(defaultContract)
	assertReasons(t, verdict)
	assertSteps(t, verdict)
}
