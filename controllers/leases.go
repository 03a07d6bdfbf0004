package controllers

import (
	"context"
	"errors"
	"fmt"

	"github.com/messaginginbox/operator/internal/inbox/leasetable"

	"github.com/jackc/pgx/v5/pgconn"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/observe"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/postgres"
)

const leaseUnwritable = "The lease cannot be written, so other clusters may delete required records. "

// findLeaseID derives the id of the retention lease from the namespace's UID and the resource's
// name. The id is never taken from the status, which a backup tool may have copied from another
// cluster.
func (r *Reconciler) findLeaseID(ctx context.Context, s *scope) error {
	var namespace corev1.Namespace
	if err := r.Live.Get(ctx, client.ObjectKey{Name: s.inbox.Namespace}, &namespace); err != nil {
		return fmt.Errorf("reading namespace %s: %w", s.inbox.Namespace, err)
	}
	s.leaseID = lease.ID(string(namespace.UID), s.inbox.Name)
	return nil
}

// reconcileLease reads the retention leases and publishes the resource's own. A lease is stored in
// the inbox table and tells resources in other clusters how long to keep records. This phase never
// fails the reconcile, because each run reads the leases again. Pruning continues if the lease
// cannot be written: stopping it would protect no record.
func (r *Reconciler) reconcileLease(ctx context.Context, s *scope) {
	schema := s.database.Schema
	if s.pool == nil || !schema.Observed.Exists {
		return
	}
	if schema.Verdict.RenewalBlocker() != nil {
		s.notes = append(s.notes, leaseUnwritable+"See SchemaReady.")
		return
	}
	if s.readLeases(ctx); s.leases == nil {
		return
	}
	if retention := s.status().Retention; retention.Lease != s.leaseID {
		retention.Lease = s.leaseID
		s.resource.InheritLease(*s.leases, s.observations)
		s.resource.SetPruneAfter(s.earliestNow)
	}
	if s.emptied = s.tableWasEmptied(ctx); s.emptied {
		return
	}
	r.releaseAcknowledgedLease(ctx, s)
	claim := s.resource.LeaseClaim(s.observations)
	if !s.leases.Outdated(claim) {
		return
	}
	if failure := r.publishLease(ctx, s, claim); failure != nil {
		log.FromContext(ctx).Info("cannot write the lease", "reason", failure.Message)
		if failure.Class != errclass.Transient {
			s.notes = append(s.notes, leaseUnwritable+failure.Message)
		}
		return
	}
	s.readLeases(ctx)
}

func (s *scope) readLeases(ctx context.Context) {
	leases, err := s.leaseTable().Read(ctx, s.pool)
	if err != nil {
		log.FromContext(ctx).Info("cannot read the leases", "reason", classified(err).Message)
		return
	}
	s.leases = &leases
	if leases.Retention(s.leaseID) > 0 {
		s.resource.State.LeaseWritten = true
	}
}

// tableWasEmptied reports whether a table that had the resource's lease has no row at all. A restore may
// be about to load it. A dump includes the lease rows, so writing them again would make its COPY fail on
// a duplicate key and lose every record.
func (s *scope) tableWasEmptied(ctx context.Context) bool {
	if !s.resource.State.LeaseWritten || len(s.leases.RowIDs) > 0 {
		return false
	}
	empty, err := s.leaseTable().IsEmpty(ctx, s.pool)
	return empty && err == nil
}

func (s *scope) leaseTable() leasetable.Table {
	return leasetable.New(policy.Contract(&s.inbox.Spec), s.database.Schema.Observed)
}

// evaluateRenewal sets status.renewal and RecordsRenewed. The last known state stays while the leases
// cannot be read.
func (s *scope) evaluateRenewal() {
	spec, status := &s.inbox.Spec, s.status()
	if plan := policy.PlanRenewal(spec, s.observations, s.memory.history); plan.Scope == "" {
		status.Renewal = nil
	} else if s.leases != nil {
		state := s.leases.ScanState(s.leaseID, plan.Scope)
		status.Renewal = policy.RenewalStatus(spec, plan.Policy, state, status.Renewal, s.clock)
		if s.emptied {
			status.Renewal.Deadline = nil // There is no record to renew.
		}
	}
	s.pruning.LastRun = s.pruningStatus().LastRun // reconcilePruning may have returned early.
	renewed := policy.RecordsRenewed(spec, status.Renewal, s.pruning.LastScan(), s.clock)
	s.set(policy.UnlessRenewalBlocked(renewed, s.database))
}

func (r *Reconciler) publishLease(ctx context.Context, s *scope, claim lease.Claim) *errclass.Failure {
	return r.asPruningRole(ctx, s, func(writer leaseWriter) *errclass.Failure {
		if missing := observe.MayWriteLease(ctx, writer, &s.inbox.Spec); missing != nil {
			return missing
		}
		return explainLeaseError(s.leaseTable().Publish(ctx, writer, claim), s)
	})
}

// releaseAcknowledgedLease deletes the abandoned lease that the acknowledge annotation names.
func (r *Reconciler) releaseAcknowledgedLease(ctx context.Context, s *scope) {
	abandoned := s.resource.AcknowledgedLease(*s.leases)
	if abandoned == nil {
		return
	}
	failure := r.asPruningRole(ctx, s, func(writer leaseWriter) *errclass.Failure {
		switch err := s.leaseTable().Release(ctx, writer, abandoned.ID, abandoned.Refreshed); {
		case err == nil:
			r.Events.Eventf(s.inbox, nil, corev1.EventTypeNormal, "LeaseReleased", "Acknowledge", "Released lease %s.", abandoned.ID)
		case !errors.Is(err, lease.ErrRefreshed) && !errors.Is(err, lease.ErrNoLease): // Both end the warning.
			return classified(err)
		}
		return nil
	})
	if failure != nil {
		s.releaseFailure = failure.Message
	}
	s.readLeases(ctx)
}

// asPruningRole changes leases as the pruning role, which already modifies the table. This lets the
// observing role remain read-only.
func (r *Reconciler) asPruningRole(ctx context.Context, s *scope, write func(leaseWriter) *errclass.Failure) *errclass.Failure {
	spec := &s.inbox.Spec
	var writer leaseWriter = s.pool
	if spec.Database.PruningSecretRef != nil {
		if s.pruning.WrongDatabase != "" {
			return &errclass.Failure{
				Class: errclass.WaitingOnUser, Message: "spec.database.pruningSecretRef: " + s.pruning.WrongDatabase,
			}
		}
		config, failure := r.databaseConfig(ctx, s.inbox, spec.Database.PruningSecretRef)
		if failure != nil {
			return failure
		}
		connection, err := config.Connect(ctx, postgres.Short())
		if err != nil {
			return classified(err)
		}
		defer func() { _ = connection.Close(context.WithoutCancel(ctx)) }() // any write is already committed
		writer = connection
	}
	return write(writer)
}

// leaseWriter is a connection or a pool.
type leaseWriter interface {
	postgres.Beginner
	postgres.Querier
}

// checkViolation is the SQLSTATE for a row that violates a CHECK constraint or matches no partition.
const checkViolation = "23514"

// explainLeaseError converts a lease write error to an actionable failure. It returns nil if err is
// nil.
func explainLeaseError(err error, s *scope) *errclass.Failure {
	var pgErr *pgconn.PgError
	table := policy.Contract(&s.inbox.Spec).QualifiedTable()
	switch {
	case err == nil:
		return nil
	case errors.Is(err, leasetable.ErrSwallowed):
		return &errclass.Failure{Class: errclass.WaitingOnUser, Message: fmt.Sprintf("In %s, %v.", table, err)}
	case errors.As(err, &pgErr) && pgErr.Code == checkViolation && pgErr.ConstraintName == "":
		return &errclass.Failure{
			Class: errclass.WaitingOnUser,
			Message: fmt.Sprintf(
				"%s has no partition for the transport %s. Create a partition FOR VALUES IN ('%[2]s').",
				table, lease.TransportName,
			),
		}
	}
	failure := classified(err)
	failure.Message = fmt.Sprintf("%s rejects rows of the transport %s: %s", table, lease.TransportName, failure.Message)
	return failure
}
