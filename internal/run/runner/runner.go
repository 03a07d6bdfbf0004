// Package runner executes a runconfig.Config, in a Job or from the command line.
package runner

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/run/runconfig"
)

// Migrate applies the approved plan and returns the resulting state of the table. beforeStep may be nil.
func Migrate(
	ctx context.Context, config runconfig.Config, env runconfig.Connections, beforeStep func(dbschema.Step),
) (dbschema.Verdict, error) {
	return withTable(ctx, config.Table, env, func(conn *pgx.Conn) (dbschema.Observed, error) {
		options := dbschema.ApplyOptions{BuildTimeout: config.Migrate.BuildTimeout.Duration, BeforeStep: beforeStep}
		return dbschema.Apply(ctx, conn, config.Table, config.Migrate.ApprovedPlan, options)
	})
}

// ResolveSchema fills in a missing schema from the connection's search_path. Only the CLI needs it: a
// Job gets the schema that the controller resolved.
func ResolveSchema(ctx context.Context, table dbschema.Contract, env runconfig.Connections) (dbschema.Contract, error) {
	if table.Schema != "" {
		return table, nil
	}
	conn, err := connect(ctx, env, postgres.Limits{ResponseTimeout: postgres.QueryTimeout})
	if err != nil {
		return table, err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }() // No transaction is open.
	table.Schema, err = dbschema.ResolveSchema(ctx, conn, table.Table)
	return table, err
}

// Plan returns the state of the table and the steps that a migration would apply. It only reads.
func Plan(ctx context.Context, table dbschema.Contract, env runconfig.Connections) (dbschema.Verdict, error) {
	return withTable(ctx, table, env, func(conn *pgx.Conn) (dbschema.Observed, error) {
		return dbschema.Inspect(ctx, conn, table)
	})
}

// withTable calls observe on a new connection and compares its result with the contract.
func withTable(
	ctx context.Context, table dbschema.Contract, env runconfig.Connections, observe func(*pgx.Conn) (dbschema.Observed, error),
) (dbschema.Verdict, error) {
	conn, err := connect(ctx, env, postgres.Limits{ApplicationName: "messaging-inbox migrate"})
	if err != nil {
		return dbschema.Verdict{}, err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }() // No transaction is open.
	observed, err := observe(conn)
	if err != nil {
		return dbschema.Verdict{}, errors.New(dbschema.Classify(err).Message)
	}
	return dbschema.Compare(table, observed), nil
}

// searchPathTimeout limits the first query of a connection. Runs and migrations have long statements, so
// their connections have no response timeout that would cover it.
var searchPathTimeout = postgres.QueryTimeout

func connect(ctx context.Context, env runconfig.Connections, limits postgres.Limits) (*pgx.Conn, error) {
	config, err := env.Database()
	if err != nil {
		return nil, err
	}
	conn, err := config.Connect(ctx, limits)
	if err != nil {
		return nil, err
	}
	request, cancel := context.WithTimeout(ctx, searchPathTimeout)
	defer cancel()
	if err := postgres.CheckSearchPath(request, conn); err != nil {
		return nil, errors.Join(err, conn.Close(context.WithoutCancel(ctx)))
	}
	return conn, nil
}
