package controllers

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/inbox/leasetable"
	"github.com/messaginginbox/operator/internal/observe"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/postgres"
)

// findLeaseID derives the id of the retention lease from the namespace's UID and the resource's
// name. The id is never taken from the status, which a backup tool may have copied from another
// cluster.
func (r *Reconciler) findLeaseID(ctx context.Context, s *scope) error {
	m := r.memoryOf(s.Inbox)
	if m.leaseID == "" { // A resource cannot outlive its namespace.
		var namespace corev1.Namespace
		if err := r.Live.Get(ctx, client.ObjectKey{Name: s.Inbox.Namespace}, &namespace); err != nil {
			return fmt.Errorf("reading namespace %s: %w", s.Inbox.Namespace, err)
		}
		m.leaseID = lease.ID(string(namespace.UID), s.Inbox.Name)
	}
	s.Facts.Leases.ID = m.leaseID
	return nil
}

// reconcileLease reads the retention leases, and writes those that a preliminary decision asks for. It
// returns that decision. A lease is stored in the inbox table and tells other resources how
// long to keep records. No error fails the reconcile, because each run reads the leases again.
func (r *Reconciler) reconcileLease(ctx context.Context, s *scope) *policy.Decision {
	if s.Table.Exists && s.Verdict.RenewalBlocker() != nil {
		s.Facts.Leases.WriteFailure = "See SchemaReady."
	}
	s.CheckPruningRole(ctx) // That role writes the leases.
	s.ReadLeases(ctx)
	preliminary := s.evaluate()
	if preliminary.ReleaseLease != nil {
		r.releaseLease(ctx, s, preliminary.ReleaseLease)
	}
	if preliminary.PublishLease != nil {
		s.publishLease(ctx, *preliminary.PublishLease)
	}
	return preliminary
}

func (s *scope) publishLease(ctx context.Context, claim lease.Claim) {
	failure := s.asPruningRole(ctx, func(writer observe.DB) *errclass.Failure {
		if missing := s.MayWriteLease(ctx, writer); missing != nil {
			return missing
		}
		return explainLeaseError(s.LeaseTable().Publish(ctx, writer, claim), s.Contract.QualifiedTable())
	})
	if failure == nil {
		s.ReadLeases(ctx)
		return
	}
	log.FromContext(ctx).Info("cannot write the lease", "reason", failure.Message)
	// A brief failure is harmless while an earlier claim stands.
	if failure.Class != errclass.Transient || s.Facts.Leases.Current.Retention(claim.ID) == 0 {
		s.Facts.Leases.WriteFailure = failure.Message
	}
}

func (r *Reconciler) releaseLease(ctx context.Context, s *scope, abandoned *lease.Abandoned) {
	failure := s.asPruningRole(ctx, func(writer observe.DB) *errclass.Failure {
		switch err := s.LeaseTable().Release(ctx, writer, abandoned.ID, abandoned.Refreshed); {
		case err == nil:
			r.Events.Eventf(s.Inbox, nil, corev1.EventTypeNormal, "LeaseReleased", "Acknowledge", "Released lease %s.", abandoned.ID)
		case !errors.Is(err, lease.ErrRefreshed) && !errors.Is(err, lease.ErrNoLease): // Both end the warning.
			return observe.Failure(err)
		}
		return nil
	})
	if failure != nil {
		s.Facts.Leases.ReleaseFailure = failure.Message
	}
	s.ReadLeases(ctx)
}

// asPruningRole changes leases as the pruning role, which already modifies the table. This lets the
// observing role remain read-only.
func (s *scope) asPruningRole(ctx context.Context, write func(observe.DB) *errclass.Failure) *errclass.Failure {
	secret := s.Inbox.Spec.Database.PruningSecretRef
	if secret == nil {
		return write(s.DB)
	}
	if role := s.Facts.PruningRole; role.WrongDatabase {
		return &errclass.Failure{Class: errclass.WaitingOnUser, Message: "spec.database.pruningSecretRef: " + role.Denied.Message}
	}
	config, failure := s.Role(secret)
	if failure != nil {
		return failure
	}
	connection, err := config.Connect(ctx, postgres.Short())
	if err != nil {
		return observe.Failure(err)
	}
	defer func() { _ = connection.Close(context.WithoutCancel(ctx)) }() // any write is already committed
	return write(connection)
}

// checkViolation is the SQLSTATE for a row that violates a CHECK constraint or matches no partition.
const checkViolation = "23514"

// explainLeaseError converts a lease write error to an actionable failure. It returns nil if err is
// nil.
func explainLeaseError(err error, table string) *errclass.Failure {
	var pgErr *pgconn.PgError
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
	failure := observe.Failure(err)
	failure.Message = fmt.Sprintf("%s rejects rows of the transport %s: %s", table, lease.TransportName, failure.Message)
	return failure
}
