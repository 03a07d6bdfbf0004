package controllers

import (
	"context"
	"time"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/observe"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/postgres/samedatabase"
)

// checkPreconditions verifies that the declared handlers use the inbox's database and that the
// declared business keys are unique. Both checks are read-only and run only if declared.
func (r *Reconciler) checkPreconditions(ctx context.Context, s *scope) {
	spec := &s.inbox.Spec
	var keys policy.BusinessKeyFacts
	if s.pool != nil {
		s.handlers = r.compareHandlers(ctx, s)
		if len(spec.BusinessKeys) > 0 {
			keys = observe.BusinessKeys(ctx, s.pool, spec)
		}
	}
	s.set(policy.TransactionShared(spec, s.handlers), policy.BusinessKeysEnforced(spec, keys))
}

// checkPruningRole verifies that the pruning role connects to the inbox's database and may prune
// the table.
func (r *Reconciler) checkPruningRole(ctx context.Context, s *scope) {
	if s.pool == nil || s.inbox.Spec.Database.PruningSecretRef == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, comparisonTimeLimit)
	defer cancel()
	var role observe.PruningRole
	config, failure := r.databaseConfig(ctx, s.inbox, s.inbox.Spec.Database.PruningSecretRef)
	if failure == nil {
		role, failure = observe.Pruner(ctx, s.pool, config, &s.inbox.Spec)
	}
	if policy.Inconclusive(failure) {
		// An active run passed this check when it started, so block only new runs.
		s.pruning.Denied = failure
		return
	}
	s.pruning.Denied, s.pruning.DeniedOnlyDeletion = role.Denied, role.DeniedOnlyDeletion
	if mismatch := databaseMismatch(role.Verdict, failure); mismatch != nil {
		s.pruning.WrongDatabase, s.pruning.Denied = mismatch.Message, mismatch
	}
}

// databaseMismatch returns a failure unless the comparison showed that a connection reaches the
// inbox's database. The operator must not modify any other database.
func databaseMismatch(verdict samedatabase.Verdict, failure *errclass.Failure) *errclass.Failure {
	if failure != nil || observe.ReachesInbox(verdict) {
		return failure
	}
	return &errclass.Failure{Class: errclass.WaitingOnUser, Reason: verdict.Reason, Message: verdict.Message}
}

// comparisonTimeLimit bounds each check of the handlers, the pruning role or the peers, so that an
// unresponsive server leaves time for later phases.
const comparisonTimeLimit = 30 * time.Second

func (r *Reconciler) compareHandlers(ctx context.Context, s *scope) []policy.HandlerFacts {
	ctx, cancel := context.WithTimeout(ctx, comparisonTimeLimit)
	defer cancel()
	references := s.inbox.Spec.Database.HandlerSecretRefs
	facts := make([]policy.HandlerFacts, 0, len(references))
	for _, reference := range references {
		fact := policy.HandlerFacts{Secret: reference}
		config, failure := r.databaseConfig(ctx, s.inbox, &reference)
		if failure == nil {
			fact.Verdict, failure = observe.Handler(ctx, s.pool, config, &s.inbox.Spec, s.before.Spec.Database.Schema != "")
		}
		fact.Failure = failure
		facts = append(facts, fact)
	}
	return facts
}
