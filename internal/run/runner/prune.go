package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/broker/queuesource"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/pruner"
	"github.com/messaginginbox/operator/internal/run/runconfig"
)

// pruneLimits apply to all connections of a pruning run.
func pruneLimits() postgres.Limits { return postgres.Limits{ApplicationName: "messaging-inbox prune"} }

// Prune executes a pruning run. The report is valid even if the error is not nil.
func Prune(
	ctx context.Context, config runconfig.Config, env runconfig.Connections, progress func(pruner.Progress),
) (report pruner.Report, err error) {
	defer func() { report.DryRun = config.Prune.DryRun }()
	if config.Prune.Required == nil && !config.Prune.RenewOnly {
		return pruner.Report{
			Result: pruner.ResultRefused, Reason: pruner.ReasonInvalidOptions,
			Message: "the configuration has no required retention; run inbox check on the manifest",
		}, nil
	}

	conn, err := connect(ctx, env, pruneLimits())
	if err != nil {
		return failed(err), err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }() // No transaction is open.
	var missingTables []string
	report, err = pruner.Prune(ctx, conn, prunerOptions(config, env, &missingTables), progress)
	for _, table := range missingTables {
		report.Message += " " + queuescan.MissingTableWarning(table)
	}
	return report, err
}

// prunerOptions returns the options of a run. Its scan stores the named tables that do not exist in missingTables.
func prunerOptions(config runconfig.Config, env runconfig.Connections, missingTables *[]string) pruner.Options {
	prune := config.Prune
	options := pruner.Options{
		Contract:      config.Table,
		Transports:    prune.Transports,
		Retention:     prune.Retention.Duration,
		RenewOnly:     prune.RenewOnly,
		DryRun:        prune.DryRun,
		MaxDuration:   prune.MaxDuration.Duration,
		MaxReplicaLag: prune.MaxReplicaLag.Duration,
	}
	if prune.Required != nil {
		options.Required = prune.Required.Duration
	}
	if prune.Renews() {
		options.Renewal = &pruner.Renewal{
			Rule: prune.Renewal.Rule, MaxAge: prune.Renewal.MaxAge,
			MaxDowntime: prune.Renewal.MaxDowntime, FailureQueues: prune.FailureQueues,
			Scan: func(ctx context.Context, visit func(queuescan.Message) error) ([]queuesource.Source, error) {
				targets, unresolved := ScanTargets(config, env, pruneLimits())
				sources, err := queuescan.Scan(ctx, targets, visit)
				return sources, cmp.Or(unresolved, err)
			},
			ReadOutboxes: func(ctx context.Context) ([]queuescan.Outbox, []string) {
				return queuescan.ReadOutboxes(ctx, outboxTargets(config, env))
			},
			ScanUndeclared: func(ctx context.Context, read []string, visit func(queuescan.Message) error) ([]queuesource.Source, error) {
				inbox, err := env.Target(runconfig.InboxQueue, config.Table.Schema)
				if err != nil {
					return nil, fmt.Errorf("find the queue tables: %s", postgres.Classify(err).Message)
				}
				inbox.Limits = pruneLimits()
				selection := queuescan.Selection{
					Named: prune.NamedTables, Work: prune.WorkTables, Skip: slices.Concat(read, prune.ExcludedTables),
				}
				sources, missing, err := queuescan.ScanOtherTables(ctx, inbox, selection, visit)
				*missingTables = missing
				return sources, err
			},
		}
	}
	return options
}

// ScanTargets resolves the queues and keeps their order. It omits the queues that it cannot resolve,
// and returns the first such error.
func ScanTargets(
	config runconfig.Config, env runconfig.Connections, limits postgres.Limits,
) (targets []queuescan.Target, firstErr error) {
	for _, queue := range config.Prune.Queues {
		target, err := env.Target(queue, config.Table.Schema)
		if err != nil {
			cause := errors.New(postgres.Classify(err).Message)
			firstErr = cmp.Or(firstErr, queuescan.ScanError(queue.Name, queue.Role, cause))
			continue
		}
		target.Role = queue.Role
		target.Limits = limits
		targets = append(targets, target)
	}
	return targets, firstErr
}

// outboxTargets returns the outboxes among ScanTargets.
func outboxTargets(config runconfig.Config, env runconfig.Connections) []queuescan.OutboxTarget {
	targets, _ := ScanTargets(config, env, pruneLimits()) // The scan has reported the error.
	var outboxes []queuescan.OutboxTarget
	for _, target := range targets {
		for _, outbox := range config.Prune.Outboxes {
			if outbox.Transport == target.Transport {
				outboxes = append(outboxes, queuescan.OutboxTarget{
					Target: target, SharesTable: outbox.SharesTable, DeclaredQueues: config.Prune.DeclaredQueues,
				})
			}
		}
	}
	return outboxes
}

func failed(err error) pruner.Report {
	failure := postgres.Classify(err)
	return pruner.Report{Result: pruner.ResultFailed, Reason: failure.Reason, Message: failure.Message}
}
