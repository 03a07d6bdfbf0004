package controllers

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/messaginginbox/operator/internal/assessment"
	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/internal/inspection"
	"github.com/messaginginbox/operator/internal/jobconfig"
	"github.com/messaginginbox/operator/internal/notices"
)

// reconcileNotices reads what all resources say in the table, and says what this one needs. It comes
// before the table is measured, so that its own records do not change the next look. It never fails
// the reconcile: a run reads the notices again, and prunes nothing when it cannot.
func (r *Reconciler) reconcileNotices(ctx context.Context, s *scope) {
	schema := s.database.Schema
	if s.pool == nil || !schema.Observed.Exists {
		return
	}
	if !schema.Verdict.Met() {
		s.unannounced = "SchemaReady says what is wrong with the table."
		return
	}
	if s.readNotices(ctx); s.notices == nil || !r.writeNotices(ctx, s) {
		return
	}
	s.readNotices(ctx)
}

func (s *scope) readNotices(ctx context.Context) {
	reading, err := notices.Read(ctx, s.pool, s.noticeTable())
	if err != nil {
		log.FromContext(ctx).Info("what resources of other clusters need is unknown", "reason", classified(err).Message)
		return
	}
	s.notices = &reading
}

func (s *scope) noticeTable() notices.Table {
	return notices.Of(assessment.Contract(&s.inbox.Spec), s.database.Schema.Observed)
}

// heedNotices compares the retention with what the resources need that this operator does not see.
func (s *scope) heedNotices() {
	if s.notices == nil {
		assessment.KeepRefusal(&s.pruning, s.before)
		return
	}
	reader := assessment.NoticeReader(s.inbox, s.others)
	s.elsewhere = notices.Judge(s.notices.Notices, reader, s.notices.Clock)
	assessment.HeedNotices(&s.pruning, s.noticeTable(), s.elsewhere, reader)
	s.status().Retention.NeededElsewhere = assessment.NeededElsewhere(s.elsewhere)
}

// countNotices is how many records of the table are notices.
func (s *scope) countNotices() int64 {
	if s.notices == nil {
		return 0
	}
	return int64(len(s.notices.Notices))
}

// writeNotices says in the table what the resource needs: when nobody said it yet, when it changed,
// and once a day. When it cannot, RetentionSafe says so, and the resource's own pruning goes on:
// to stop it would protect nobody.
func (r *Reconciler) writeNotices(ctx context.Context, s *scope) (written bool) {
	due := notices.DueNow(s.notices.Notices, assessment.NoticeOf(s.inbox, s.requirement, s.observations.Complete()), s.notices.Clock)
	if due.Empty() {
		return false
	}
	failure := r.announce(ctx, s, due)
	if failure == nil {
		return true
	}
	log.FromContext(ctx).Info("what the resource needs could not be written", "reason", failure.Message)
	if failure.Class != database.Transient {
		s.unannounced = failure.Message
	}
	return false
}

// passOverOwnNotices lets a run go on although the resource once said that it needs more than the present retention, when it may not
// write that it needs less by now. The old notice stays: it still keeps other clusters from pruning too early. One that is written
// later ends the run as always.
func (s *scope) passOverOwnNotices(config *jobconfig.Prune) {
	if s.unannounced == "" || s.notices == nil {
		return
	}
	config.OwnNoticesAfter = s.notices.Clock.UTC().Truncate(time.Second)
}

// announce writes through the pruning role's connection: it may delete from the table anyway, and
// the role that observes keeps to reading.
func (r *Reconciler) announce(ctx context.Context, s *scope, due notices.Due) *database.Failure {
	spec := &s.inbox.Spec
	var through announcer = s.pool
	if spec.Database.PruningURLSecretRef != nil {
		if s.pruning.Elsewhere != "" {
			return &database.Failure{Class: database.WaitingOnUser, Message: "spec.database.pruningURLSecretRef: " + s.pruning.Elsewhere}
		}
		config, failure := r.databaseConfig(ctx, s.inbox, pruningConnection(spec))
		if failure != nil {
			return failure
		}
		connection, err := config.Connect(ctx, database.Short())
		if err != nil {
			return classified(err)
		}
		defer func() { _ = connection.Close(context.WithoutCancel(ctx)) }() // what it wrote is committed
		through = connection
	}
	if missing := inspection.MayInsert(ctx, through, spec); missing != nil {
		return missing
	}
	return explainNotice(notices.Write(ctx, through, s.noticeTable(), due), s)
}

// announcer is a connection or a pool.
type announcer interface {
	database.Beginner
	database.Querier
}

// checkViolation is the SQLSTATE of a CHECK constraint that refuses a record, and of a partitioned
// table without a partition for it.
const checkViolation = "23514"

// explainNotice says what a person can change.
func explainNotice(err error, s *scope) *database.Failure {
	var (
		answer    *pgconn.PgError
		swallowed *notices.SwallowedError
	)
	table := pgx.Identifier{string(s.inbox.Spec.Database.Schema), string(s.inbox.Spec.Table.Name)}.Sanitize()
	switch {
	case err == nil:
		return nil
	case errors.As(err, &swallowed):
		return &database.Failure{Class: database.WaitingOnUser, Message: fmt.Sprintf("%s stores no records of the transport %s: %v.", table, notices.TransportName, swallowed)}
	case errors.As(err, &answer) && answer.Code == checkViolation && answer.ConstraintName == "":
		return &database.Failure{Class: database.WaitingOnUser, Message: fmt.Sprintf("%s has no partition for the transport %s. Run CREATE TABLE with a name PARTITION OF %[1]s FOR VALUES IN ('%[2]s'), or make a DEFAULT partition.", table, notices.TransportName)}
	}
	failure := classified(err)
	failure.Message = fmt.Sprintf("%s stores no records of the transport %s: %s", table, notices.TransportName, failure.Message)
	return failure
}
