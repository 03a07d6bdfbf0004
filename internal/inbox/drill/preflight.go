package drill

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/postgres"
)

// inboxName identifies the inbox's own connection in a report.
const inboxName = "inbox"

// fatalFindings are the schema findings that prevent a drill from writing records.
var fatalFindings = []string{
	dbschema.ReasonSchemaNotFound, dbschema.ReasonTableMissing, dbschema.ReasonNotATable,
	dbschema.ReasonColumnMissing, dbschema.ReasonColumnTypeMismatch,
	dbschema.ReasonColumnsWithoutDefault, dbschema.ReasonColumnGenerated,
	dbschema.ReasonInsertSwallowed,
	dbschema.ReasonReplicaIdentityMissing, dbschema.ReasonDeleteSwallowed, // the drill's own records could not be deleted
}

// checkTable compares the catalog with the contract. It reports one failed check per problem, or one
// passed check. proceed is false if the drill cannot write records.
func (r *run) checkTable(ctx context.Context) (proceed bool, err error) {
	problems, proceed := r.findings()
	if proceed {
		more, err := r.catalogProblems(ctx)
		if err != nil {
			return false, err
		}
		problems = append(problems, more...)
	}
	r.report.add(Check{
		Name: "table", Connection: inboxName, Happened: "the table is as expected",
		Expected: "a logged table with an immediate unique key, from which only pruning deletes",
	}, problems...)
	return proceed, nil
}

// findings returns the dbschema findings that violate the contract. proceed is false if any of them
// prevents the drill from writing records.
func (r *run) findings() (problems []violation, proceed bool) {
	proceed = r.observed.Exists
	for _, finding := range dbschema.Compare(r.options.Contract, r.observed).Findings {
		// An ambiguous table name is normally only advisory. Treat it as a failure if the workers
		// probably use the table in the other schema. That guess is not needed if handler connections are
		// configured, because they are checked directly. If the schema is not public, assume that the
		// workers are configured for it.
		otherTable := finding.Reason == dbschema.ReasonAmbiguousTable && len(r.options.Handlers) == 0 &&
			r.options.Contract.Schema == "public"
		violates := finding.Blocking || otherTable
		// Row-level security is skipped here, because it aborts the drill in catalogProblems.
		if !violates || finding.Reason == dbschema.ReasonRowLevelSecurity {
			continue
		}
		problems = append(problems, violation{finding.Reason, finding.Message})
		proceed = proceed && !slices.Contains(fatalFindings, finding.Reason)
	}
	return problems, proceed
}

// cascadingKeysSQL describes the foreign keys of table $1 that delete or change its rows.
const cascadingKeysSQL = `SELECT ARRAY(SELECT format('%I (to %s, ON DELETE %s)', k.conname, k.confrelid::regclass,
			CASE k.confdeltype WHEN 'c' THEN 'CASCADE' WHEN 'n' THEN 'SET NULL' ELSE 'SET DEFAULT' END)
		FROM pg_catalog.pg_constraint k
		WHERE k.conrelid = c.oid AND k.contype = 'f' AND k.confdeltype IN ('c', 'n', 'd') ORDER BY k.conname)
	FROM pg_catalog.pg_class c WHERE c.oid = $1::bigint::oid`

// catalogProblems finds foreign keys that delete or change records, which dbschema does not check. It
// returns an abortError if row-level security applies to the role.
func (r *run) catalogProblems(ctx context.Context) ([]violation, error) {
	if security := r.observed.RowSecurity; security.Active {
		return nil, abortf(dbschema.ReasonRowLevelSecurity,
			"row-level security of %s applies to the drill's role, so the drill may not see or remove its own "+
				"records: %s",
			r.table.name, postgres.RowSecurityAdvice(quote(security.Role), r.table.name, security.Owner))
	}
	var foreignKeys []string
	err := r.cleaner.QueryRow(ctx, cascadingKeysSQL, int64(r.table.oid)).Scan(&foreignKeys)
	if err != nil {
		return nil, err
	}
	var problems []violation
	for _, key := range foreignKeys {
		message := fmt.Sprintf("foreign key %s of %s removes or changes records when the referenced row is deleted: "+
			"drop the foreign key", key, r.table.name)
		problems = append(problems, violation{ReasonForeignKeyDeletes, message})
	}
	return problems, nil
}

// suspects names the rules and triggers that may have dropped, changed or kept a record.
func (r *run) suspects() string {
	var named []string
	for _, rule := range r.observed.Rules {
		named = append(named, "rule "+quote(rule))
	}
	for _, trigger := range r.observed.Triggers {
		named = append(named, "trigger "+quote(trigger))
	}
	if len(named) == 0 {
		return "the table has no rule or trigger that would explain it"
	}
	return "the table has " + strings.Join(named, ", ")
}
