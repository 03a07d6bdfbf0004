package standalone

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/observe"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/run/runconfig"
)

// inspected is the result of a database inspection.
type inspected struct {
	facts policy.DatabaseFacts
	keys  policy.BusinessKeyFacts
	// probes are the results of probing the transports.
	probes []queuestate.Result
	// leases are the retention leases in the table.
	leases lease.Set
	// coverage describes the records of declared and undeclared transports.
	coverage policy.CoverageFacts
	// unread lists the failed queries; whyUnread is the reason for the first failure.
	unread    []string
	whyUnread string
}

// inspectDatabase inspects the database. It reports an invalid URL as the controller would for a
// Secret.
func inspectDatabase(
	ctx context.Context, inbox *v1alpha1.MessagingInbox, others []*v1alpha1.MessagingInboxSpec, env runconfig.Env,
) (seen inspected) {
	spec, facts := &inbox.Spec, &seen.facts
	facts.Inspected = true
	target, err := env.Database()
	if err != nil {
		failure := postgres.Classify(err)
		facts.Connection = &failure
		return seen
	}
	facts.Target = target.String()
	connection, err := target.Connect(ctx, postgres.Limits{})
	if err != nil {
		failure := postgres.Classify(err)
		facts.Connection = &failure
		return seen
	}
	defer func() { _ = connection.Close(context.WithoutCancel(ctx)) }() // nothing was written
	if facts.Server, facts.Connection = observe.Server(ctx, connection, target); facts.Connection == nil {
		facts.Connection = observe.ResolveSchema(ctx, connection, spec)
	}
	if facts.Connection == nil {
		facts.Schema = observe.Schema(ctx, connection, spec)
		seen.keys = observe.BusinessKeys(ctx, connection, spec)
		seen.readRecords(ctx, connection, inbox, others)
		seen.probes = probeTransports(ctx, spec, env)
	}
	return seen
}

// readRecords queries the records. A failed query, for example on a locked table, affects neither
// the schema verdict nor the other queries.
func (seen *inspected) readRecords(
	ctx context.Context, on postgres.Beginner, inbox *v1alpha1.MessagingInbox, others []*v1alpha1.MessagingInboxSpec,
) {
	spec, schema := &inbox.Spec, seen.facts.Schema
	leases, failure := observe.Leases(ctx, on, spec, schema)
	if failure != nil {
		// Without the leases, the transports of other resources would appear undeclared.
		seen.addUnread("leases", failure)
		return
	}
	seen.leases = leases
	leased := leases.Evaluate(lease.Deletion{ID: policy.LeaseID(inbox)})
	known := policy.KnownTransports(spec, others...)
	found, failure := observe.Transports(ctx, on, spec, schema, policy.TransportsToSample(spec, known, nil))
	if failure != nil {
		seen.addUnread("transport names", failure)
	}
	seen.coverage = policy.CoverageFacts{
		Uncovered: policy.UncoveredTransports(nil, found, known, leased, policy.EffectiveRetention(spec),
			time.Now()),
		LastRecords: found.LastRecords,
	}
}

// addUnread records a failed query.
func (seen *inspected) addUnread(what string, failure *errclass.Failure) {
	seen.whyUnread = cmp.Or(seen.whyUnread, failure.Reason)
	seen.unread = append(seen.unread, fmt.Sprintf("Cannot read the table's %s: %s", what, failure.Message))
}

// probeTransports probes each transport that the controller observes. A missing URL is a failed
// probe, as a missing Secret is for the controller.
func probeTransports(ctx context.Context, spec *v1alpha1.MessagingInboxSpec, env runconfig.Env) []queuestate.Result {
	pools := postgres.NewPools(postgres.PoolOptions{MaxConns: 1})
	defer pools.Close()
	var results []queuestate.Result
	for i, queue := range runconfig.Queues(spec) {
		transport := &spec.Transports[i]
		if transport.Observe == nil {
			continue
		}
		target, err := env.Target(queue, pools)
		if err != nil {
			cause := postgres.Classify(err)
			failure := &queuestate.Failure{Reason: cause.Reason, Message: cause.Message}
			results = append(results, queuestate.Result{Transport: queue.Name, Failure: failure})
			continue
		}
		target.InboxSchema = string(spec.Database.Schema)
		if declared := transport.Redelivery; declared != nil && declared.RedeliverTimeout != nil {
			target.DeclareRedeliverTimeout(declared.RedeliverTimeout.Duration.Duration)
		}
		seen, err := probe.Probe(ctx, target)
		result := queuestate.Result{Transport: queue.Name, Declared: target.Declared(), Settings: seen.Settings, At: time.Now()}
		if !errors.As(err, &result.Failure) {
			result.Seen = &seen
		}
		results = append(results, result)
	}
	return results
}
