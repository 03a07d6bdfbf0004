// Package observe gathers the facts that package policy evaluates. It only reads. The controller and the
// CLI call the methods of an Observer in this order:
//
//	Connected or ConnectionFailed, InspectTable, InspectRecords, SampleTransports
//
// The controller also calls CheckPruningRole, after InspectTable.
package observe

import (
	"context"
	"time"

	"github.com/go-logr/logr"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/inbox/tablestats"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/run/runconfig"
)

// DB is a connection or a pool.
type DB interface {
	postgres.Querier
	postgres.Beginner
	dbschema.Querier
}

// Observer gathers the facts of one resource. Its methods record errors in Facts, and skip the queries
// that an earlier failure makes pointless.
type Observer struct {
	Inbox *v1alpha1.MessagingInbox
	Facts policy.Facts
	// Role returns the connection that a Secret describes. If nil, the other roles are not checked.
	Role func(*v1alpha1.SecretKeyReference) (*postgres.Config, *errclass.Failure)
	// ReadOnly accepts a role that has only SELECT, for a dry run of the CLI.
	ReadOnly bool

	// DB is the connection to the inbox's database. It is nil unless that is usable.
	DB DB
	// Contract is the table that the spec declares. Connected resolves its schema.
	Contract dbschema.Contract
	// Table is the table's definition, and Verdict its comparison with Contract.
	Table   dbschema.Observed
	Verdict dbschema.Verdict
	// Counters are the table's statistics, or nil unless InspectRecords has read them.
	Counters *tablestats.Counters
	// Locks names the sessions that FindLocks has found, or is empty.
	Locks string

	database string
}

// New returns an Observer without facts.
func New(inbox *v1alpha1.MessagingInbox) *Observer {
	return &Observer{Inbox: inbox, Contract: runconfig.Contract(&inbox.Spec)}
}

// ConnectionFailed records that the database is unreachable.
func (o *Observer) ConnectionFailed(err error) {
	o.Facts.Database.Inspected = true
	o.Facts.Database.Connection = Failure(err)
}

// Connected checks the server and resolves the table's schema. It sets DB unless the server is unusable,
// for example too old or a replica. clock is compared with the database's.
func (o *Observer) Connected(ctx context.Context, db DB, config *postgres.Config, clock func() time.Time) {
	facts := &o.Facts.Database
	facts.Inspected = true
	facts.Target = config.String()
	server, err := postgres.ReadFacts(ctx, db)
	if err == nil {
		err = server.Check()
	}
	if facts.Connection = Failure(postgres.At(config, err)); facts.Connection == nil {
		facts.Connection = o.resolveSchema(ctx, db)
	}
	if facts.Connection == nil {
		o.DB = db
		o.database = config.Database()
		facts.ClockAhead = server.Now.Sub(clock())
	}
}

// resolveSchema finds an undeclared schema through the connection's search_path. Every other role and Job
// then uses that schema, whatever its own search_path is.
func (o *Observer) resolveSchema(ctx context.Context, db DB) *errclass.Failure {
	if o.Contract.Schema != "" {
		return nil
	}
	schema, err := dbschema.ResolveSchema(ctx, db, o.Contract.Table)
	if err != nil {
		return Failure(err)
	}
	o.Contract.Schema = schema
	o.Facts.Database.SchemaName = schema
	return policy.CheckResolvedSchema(o.Inbox, schema)
}

// Failure classifies an error. It returns nil for nil.
func Failure(err error) *errclass.Failure {
	if err == nil {
		return nil
	}
	return new(dbschema.Classify(err))
}

// logFailure is Failure for an error that no condition reports.
func logFailure(ctx context.Context, message string, err error) *errclass.Failure {
	failure := Failure(err)
	if failure != nil {
		logr.FromContextOrDiscard(ctx).Info(message, "reason", failure.Message)
	}
	return failure
}
