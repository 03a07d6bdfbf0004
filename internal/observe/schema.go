package observe

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/postgres"
)

// InspectTable compares the table with the contract.
func (o *Observer) InspectTable(ctx context.Context) {
	if o.DB == nil {
		return
	}
	table, err := dbschema.Inspect(ctx, o.DB, o.Contract)
	if err != nil {
		o.Table = dbschema.Observed{}
		o.Verdict = dbschema.Verdict{}
		o.Facts.Database.Schema = policy.SchemaFacts{Failure: Failure(err)}
		return
	}
	o.SetTable(ctx, table)
}

// SetTable is InspectTable for a table that the same role has just inspected.
func (o *Observer) SetTable(ctx context.Context, table dbschema.Observed) {
	o.Table = table
	o.Verdict = dbschema.Compare(o.Contract, table)
	facts := SchemaFacts(o.Verdict)
	facts.Missing = !table.Exists
	facts.TableID = o.tableID()
	var catalogFailure *errclass.Failure
	// After a DROP, the queue tables decide whether a message can be affected.
	existedBefore := o.Inbox.Status.Table != nil
	if table.Exists || existedBefore {
		found, err := queuescan.FindTables(ctx, o.DB, o.Contract.Schema, "", policy.NamedTables(&o.Inbox.Spec))
		catalogFailure = Failure(err)
		if err == nil {
			_, declared := policy.DoctrineTables(&o.Inbox.Spec, o.Contract.Schema)
			facts.QueueTables = new(found.ToScan(declared))
			facts.MissingTables = found.Missing
		}
	}
	if facts.Met {
		facts.Failure = o.missingPrivileges(ctx, o.DB, o.mainPrivileges()...)
		facts.DeletionBlocker = o.deletionBlocker()
	}
	facts.Renewable = facts.Usable() || o.renewableDespiteFindings(ctx)
	// A failure is no empty result: it makes the table unusable, which stops deletion.
	facts.Failure = cmp.Or(facts.Failure, catalogFailure)
	o.Facts.Database.Schema = facts
}

// renewableDespiteFindings reports whether the records of a table that is not usable can still be renewed.
func (o *Observer) renewableDespiteFindings(ctx context.Context) bool {
	if o.Verdict.RenewalBlocker() != nil {
		return false
	}
	// CheckPruningRole checks the privileges of a separate role.
	hasPruningRole := o.Inbox.Spec.Database.PruningSecretRef != nil
	return hasPruningRole || o.mayRenew(ctx, o.DB)
}

func (o *Observer) deletionBlocker() *errclass.Failure {
	if extra := dbschema.ExtraColumns(o.Contract, o.Table); extra != "" {
		return &errclass.Failure{Class: errclass.WaitingOnUser, Message: extra}
	}
	if missing := dbschema.MissingTimestampIndex(o.Contract, o.Table); missing != "" {
		return &errclass.Failure{Class: errclass.Transient, Message: missing}
	}
	return nil
}

// SchemaFacts returns the findings and the plan of a verdict.
func SchemaFacts(verdict dbschema.Verdict) policy.SchemaFacts {
	facts := policy.SchemaFacts{Met: verdict.Met()}
	for _, finding := range verdict.Findings {
		switch {
		case finding.Blocking:
			facts.Violations = append(facts.Violations, finding.Message)
			facts.Reason = cmp.Or(facts.Reason, conditionReason(finding))
		case finding.Reason != dbschema.ReasonExtraColumn: // PruningHealthy reports that.
			facts.Advisories = append(facts.Advisories, finding.Message)
		}
	}
	if plan := verdict.Plan; !plan.Empty() {
		facts.Plan = &v1alpha1.PlanStatus{Digest: plan.Digest()}
		for _, step := range plan.Steps {
			facts.Plan.Steps = append(facts.Plan.Steps, v1alpha1.PlanStep{Description: step.Description, SQL: step.SQL})
		}
	}
	return facts
}

func conditionReason(finding dbschema.Finding) string {
	switch finding.Reason {
	case dbschema.ReasonTableMissing, dbschema.ReasonSchemaNotFound:
		return v1alpha1.ReasonTableMissing
	case v1alpha1.ReasonPermissionDenied, v1alpha1.ReasonRowLevelSecurity, v1alpha1.ReasonAmbiguousTable:
		return finding.Reason
	default:
		return v1alpha1.ReasonSchemaMismatch
	}
}

// FindLocks looks for sessions that have locked the table, and adds them to the messages of lock
// timeouts. The controller does not call it, because process ids would keep changing the status.
func (o *Observer) FindLocks(ctx context.Context) {
	holders, err := postgres.LockHolders(ctx, o.DB, o.Table.OID)
	if err != nil || holders == "" { // The failures keep their general advice.
		return
	}
	o.Locks = display.OneLine(fmt.Sprintf("%s is locked by %s.", o.Contract.QualifiedTable(), holders))
	if failure := o.Facts.Records.TransportsFailure; failure != nil && failure.Reason == errclass.ReasonLockTimeout {
		failure.Message = o.Locks + " Wait for that transaction to end."
	}
}

// tableID identifies the table within its server. It uses only object names and the table's OID, so it is
// independent of the connection's host name and role.
func (o *Observer) tableID() string {
	if o.Table.OID == 0 {
		return ""
	}
	digest := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %d", o.database, o.Contract.Schema, o.Contract.Table, o.Table.OID))
	return hex.EncodeToString(digest[:8])
}

// mayRenew reports whether the connection's role has the privileges to renew records.
func (o *Observer) mayRenew(ctx context.Context, q postgres.Querier) bool {
	return o.missingPrivileges(ctx, q, dbschema.RenewalPrivileges()...) == nil
}

// missingPrivileges returns a failure if the connection's role lacks any of the wanted table
// privileges.
func (o *Observer) missingPrivileges(ctx context.Context, q postgres.Querier, wanted ...string) *errclass.Failure {
	err := dbschema.RequirePrivileges(ctx, q, o.Contract, wanted...)
	if errors.Is(err, postgres.ErrNotFound) {
		return nil // the table was just dropped; the next inspection reports it
	}
	return Failure(err)
}

// mainPrivileges returns the privileges that the role of spec.database.secretRef needs. That role is
// normally the workers' own. It may be read-only if another role prunes.
func (o *Observer) mainPrivileges() []string {
	if o.ReadOnly || o.Inbox.Spec.Database.PruningSecretRef != nil {
		return []string{"SELECT"}
	}
	return append(dbschema.WorkerPrivileges(), "UPDATE") // Every run updates the lease row.
}
