// Package standalone evaluates and prunes manifests without a cluster. It gathers the facts that the
// controller would gather for a new resource, and passes them to the same policy.Evaluate. Only
// Pruning.Execute writes to a database.
package standalone

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/observe"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/internal/run/runner"
)

// inspectionLimits apply to the queries that precede a scan.
var inspectionLimits = postgres.Limits{ResponseTimeout: postgres.QueryTimeout}

// Result is the verdict on one manifest.
type Result struct {
	// Decision has the status that the controller would set.
	*policy.Decision
	// Scan is the result of a read-only scan of the queues, or nil if they were not scanned.
	Scan *v1alpha1.ScanResult
	// Unread lists the queries that failed. If there are any, Ready is not True.
	Unread []string
}

// Ready reports whether the Ready condition is True.
func (r Result) Ready() bool {
	return meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha1.ConditionReady)
}

// Manifests evaluates the manifests. It inspects the database and the queues that env names.
// If env is nil, it opens no connection. It ignores a manifest's status.
func Manifests(ctx context.Context, inboxes []*v1alpha1.MessagingInbox, env runconfig.Env) []Result {
	results := make([]Result, 0, len(inboxes))
	for _, inbox := range inboxes {
		o := gather(ctx, inbox, env, false)
		decision := evaluate(o)
		switch {
		case decision.MayRenew:
			o.Facts.Scan = scanQueues(ctx, decision, env)
		case o.DB != nil:
			o.Facts.Scan = checkExternalQueues(ctx, decision, env)
		}
		decision = evaluate(o)
		result := Result{Decision: decision, Scan: o.Facts.Scan}
		for _, failure := range o.Facts.Unread() {
			result.Unread = append(result.Unread, failure.Message)
		}
		results = append(results, result)
	}
	return results
}

func evaluate(o *observe.Observer) *policy.Decision {
	decision := policy.Evaluate(o.Inbox, &o.Facts, time.Now())
	for i := range decision.Status.Conditions { // A manifest has no transitions.
		decision.Status.Conditions[i].LastTransitionTime = metav1.Time{}
	}
	return decision
}

// gather returns an observer with the facts of a manifest. It reports an invalid URL as the controller
// would for a Secret.
func gather(ctx context.Context, manifest *v1alpha1.MessagingInbox, env runconfig.Env, readOnly bool) *observe.Observer {
	o := observe.New(&v1alpha1.MessagingInbox{
		ObjectMeta: metav1.ObjectMeta{Namespace: manifest.Namespace, Name: manifest.Name}, Spec: manifest.Spec,
	})
	o.Facts.Standalone = true
	o.Facts.Cluster = &policy.ClusterFacts{}
	o.ReadOnly = readOnly
	if env == nil {
		return o
	}
	var connection *pgx.Conn
	config, err := env.ForCLI(manifest.Spec.Database).Database()
	if err == nil {
		connection, err = config.Connect(ctx, inspectionLimits)
	}
	if err != nil {
		o.ConnectionFailed(err)
		return o
	}
	defer func() { _ = connection.Close(context.WithoutCancel(ctx)) }() // nothing was written
	if o.Connected(ctx, connection, config, time.Now); o.DB == nil {
		return o
	}
	o.InspectTable(ctx)
	o.InspectRecords(ctx)
	o.SampleTransports(ctx)
	o.FindLocks(ctx)
	return o
}

// scanQueues executes the renewal step of the resource's Job as a dry run.
func scanQueues(ctx context.Context, decision *policy.Decision, env runconfig.Env) *v1alpha1.ScanResult {
	config := runconfig.ForPrune(decision)
	config.Prune.RenewOnly = true
	config.Prune.DryRun = true
	config.Prune.MaxDuration.Duration = 2 * time.Second // It limits only the wait for a lock, not the scan.
	connections := env.ForCLI(decision.Spec.Database)
	report, _ := runner.Prune(ctx, config, connections, nil) // The report describes the error.
	if report.Result != pruner.ResultDone {
		return &v1alpha1.ScanResult{Problem: report.Message}
	}
	return runner.ScanResult(report.Scan)
}

// checkExternalQueues reads the queues that have their own URL, for a resource that cannot renew yet. It
// returns nil unless one fails. A queue in the inbox's database is left out, because the migration that
// creates the inbox table may create its table too.
func checkExternalQueues(ctx context.Context, decision *policy.Decision, env runconfig.Env) *v1alpha1.ScanResult {
	config := runconfig.ForScan(&decision.Spec)
	config.Prune.Queues = slices.DeleteFunc(config.Prune.Queues, func(q runconfig.Queue) bool { return q.Spec.SecretRef == nil })
	targets, unresolved := runner.ScanTargets(config, env.ForCLI(decision.Spec.Database), postgres.Limits{})
	_, scanErr := queuescan.Scan(ctx, targets, func(queuescan.Message) error { return nil })
	if err := cmp.Or(unresolved, scanErr); err != nil {
		return &v1alpha1.ScanResult{Problem: err.Error()}
	}
	return nil
}
