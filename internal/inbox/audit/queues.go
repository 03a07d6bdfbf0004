package audit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/broker/queuesource"
	"github.com/messaginginbox/operator/internal/postgres"
)

// scanQueues reads the declared queues, and then the tables that were not among them.
func (a *auditor) scanQueues(ctx context.Context, config *postgres.Config) error {
	found, err := a.findTables(ctx)
	if err != nil {
		return fmt.Errorf("find the queue tables: %s", postgres.Classify(err).Message)
	}
	declared := a.declaredTargets()
	if a.runSources, err = a.findRunSources(ctx, declared); err != nil {
		return fmt.Errorf("find the queue tables: %s", postgres.Classify(err).Message)
	}
	for _, target := range declared {
		if err = a.scan(ctx, target); err != nil {
			a.problem("%s", err)
		}
	}
	tables, copies := a.queueTables(found)
	if a.options.Targets == nil && len(tables) == 0 {
		a.problem("the database has no table of a Doctrine transport (use -f to read queues elsewhere)")
	}
	for _, table := range tables {
		if a.hasRead(table) {
			continue
		}
		target := queuescan.NewDoctrineTarget(table, "doctrine://default", found.Place(table), config)
		_, named := found.Named[table]
		target.Undeclared = !named
		failedBefore := a.failed
		err := a.scan(ctx, target)
		checksManifest := a.options.Targets != nil && a.options.List == nil
		hasFailedMessages := a.failed > failedBefore
		foundByRuns := named || strings.HasPrefix(table, a.schema+".") // Runs scan all tables of the inbox's schema.
		if checksManifest && hasFailedMessages && !foundByRuns {
			a.problem("%s has failed messages, but the manifest does not renew their records: "+
				"set queue.table on its failure transport", table)
		}
		if err != nil {
			cause := cmp.Or(errors.Unwrap(err), err) // The outer error names a transport, but this is a table.
			a.problem("%s (use --queue-table to read another table)", cause)
		}
	}
	a.report.SkippedTables = slices.DeleteFunc(copies, a.hasRead)
	a.report.MissingTables = found.Missing
	a.report.Queues = a.queues.Queues(a.sources)
	a.report.Unlisted = a.unlisted.Queues(nil)
	if a.err != nil || a.tableMissing {
		return a.err
	}
	return a.flush(ctx)
}

func (a *auditor) hasRead(table string) bool {
	return slices.Contains(a.sources, queuesource.Parse(table))
}

// findTables searches the catalog, unless the options list the tables.
func (a *auditor) findTables(ctx context.Context) (queuescan.Tables, error) {
	if len(a.options.QueueTables) > 0 {
		return queuescan.Tables{}, nil
	}
	return queuescan.FindTables(ctx, a.conn, a.schema, a.options.Table.Table, a.options.Named)
}

// queueTables returns the tables to read, and the copies that are neither read nor excluded.
func (a *auditor) queueTables(found queuescan.Tables) (tables, copies []string) {
	if len(a.options.QueueTables) > 0 {
		return a.options.QueueTables, nil
	}
	excluded := a.qualify(a.options.Excluded)
	tables = without(found.ToScan(a.qualify(a.options.Declared)), excluded)
	return tables, without(found.Copies, slices.Concat(tables, excluded))
}

// qualify returns the tables as SCHEMA.NAME. The default schema is the inbox's.
func (a *auditor) qualify(tables []string) (qualified []string) {
	for _, table := range tables {
		if !strings.Contains(table, ".") {
			table = a.schema + "." + table
		}
		qualified = append(qualified, table)
	}
	return qualified
}

func without(tables, unwanted []string) []string {
	return slices.DeleteFunc(tables, func(table string) bool { return slices.Contains(unwanted, table) })
}

// declaredTargets resolves the declared queues, and returns one target for each table or stream.
func (a *auditor) declaredTargets() (distinct []queuescan.Target) {
	if a.options.Targets == nil {
		return nil
	}
	targets, err := a.options.Targets()
	if err != nil {
		a.problem("%s", err)
	}
	for _, target := range targets {
		if !slices.ContainsFunc(distinct, target.SameTable) {
			distinct = append(distinct, target)
		}
	}
	return distinct
}

// scan reads one table or stream. An error that ends the whole audit is also stored in a.err.
func (a *auditor) scan(ctx context.Context, target queuescan.Target) error {
	if a.err != nil {
		return a.err
	}
	target.InboxSchema = a.schema
	var visited []queuesource.Source // A scan that fails does not return its source.
	read, err := queuescan.ScanDetails(ctx, []queuescan.Target{target}, func(m queuescan.Message) error {
		if visited == nil {
			visited = []queuesource.Source{m.Source}
		}
		a.err = a.visit(ctx, m)
		return a.err
	})
	a.sources = slices.Concat(a.sources, read, visited)
	return err
}
