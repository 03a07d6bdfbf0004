//go:build integration

package controllers

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/cli" //nolint:depguard // The model plays the CLI and the reconciler on one table.
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/internal/run/runner"
	"github.com/messaginginbox/operator/test/support/must"
)

// writerKind says what runs a writer's manifest.
type writerKind string

const (
	byCron     writerKind = "cron"
	byOperator writerKind = "operator"
)

func (k writerKind) other() writerKind {
	if k == byCron {
		return byOperator
	}
	return byCron
}

// writer is a manifest that runs through inbox prune, or as a resource of the operator.
type writer struct {
	kind writerKind
	name string
	file string
	// settings are those of the file, and server holds the failure queue that it declares.
	settings settings
	server   *redisServer
	// spec is the parsed file.
	spec v1alpha1.MessagingInboxSpec
	// resource is nil for cron.
	resource *v1alpha1.MessagingInbox
	// lastRun is the result of the last inbox prune or Job. A Job has no output.
	lastRun commandResult
}

// settings are the deviations from the correct manifest.
type settings struct{ suspend, typo, noFailureTransport, rabbitMQ, longWindow bool }

// historyRetention is the retention of Symfony, and that of all writers of an installation.
type historyRetention struct {
	spec                string
	symfony, pruneAfter time.Duration
}

var (
	// shortPeriod lies between Symfony's default retention and the one of shortenSymfonyRetention.
	shortPeriod = historyRetention{"{applicationPeriod: 7d, period: 96h}", 7 * day, 4 * day}
	// omittedPeriod has an applicationPeriod above Symfony's default that records reach within a history.
	omittedPeriod = historyRetention{"{applicationPeriod: 10d}", 10 * day, 10*day - 6*time.Hour}
)

// manifest returns the writer's file for an application with the given work transports.
func (w *writer) manifest(namespace string, retention historyRetention, names []string) string {
	c := w.settings
	failed := failureQueue
	if w.server != nil {
		failed = "{name: failed, type: redis, inbox: false, queue: {secretRef: {name: redis}, name: " + failedStream + "}}"
	}
	var declared []string
	options := "type: doctrine"
	if !c.noFailureTransport {
		declared = append(declared, failed)
		options += ", failureTransport: failed"
	}
	for _, name := range names {
		declared = append(declared, fmt.Sprintf("{name: %s, %s}", name, options))
	}
	transports := strings.Join(declared, ", ")
	if c.rabbitMQ {
		transports += ", {name: events, type: amqp, failureTransport: failed}"
	}
	maxDowntime := "24h"
	if c.typo {
		maxDowntime = "24000h"
	}
	if c.longWindow {
		maxDowntime = "240h"
		retention.spec = "{applicationPeriod: 365d}"
	}
	return fmt.Sprintf(`apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata: {namespace: %s, name: %s}
spec:
  database: {secretRef: {name: database}}
  transports: [%s]
  redelivery: {maxDowntime: %s}
  retention: %s
  pruning: {schedule: '%d * * * *'}
  suspend: %t
`, namespace, w.name, transports, maxDowntime, retention.spec, timelineStart.Minute(), c.suspend)
}

// install creates a writer, but does not run it.
func (s *installation) install(kind writerKind, name string, c settings) *writer {
	s.t.Helper()
	w := &writer{kind: kind, name: name, file: filepath.Join(s.directory, name+".yaml"), server: s.server}
	s.configure(w, c)
	return w
}

// configure writes the writer's manifest, and applies it if the operator runs it.
func (s *installation) configure(w *writer, c settings) {
	s.t.Helper()
	w.settings = c
	text := []byte(w.manifest(s.inbox.Namespace, s.start.retention(), slices.Sorted(maps.Keys(s.traffic))))
	must.Succeed(s.t, os.WriteFile(w.file, text, 0o600))
	desired := must.Get(manifest.Parse(w.file, text)).Or(s.t)[0]
	w.spec = *desired.Spec.DeepCopy()
	if w.kind == byCron {
		return
	}
	if w.resource == nil {
		apply(s.t, desired)
		w.resource = desired
		return
	}
	change(s.t, w.resource, func(spec *v1alpha1.MessagingInboxSpec) { *spec = desired.Spec })
}

// uninstall deletes the writer's resource, if it has one, and does the work of the garbage collector.
func (s *installation) uninstall(w *writer) {
	s.t.Helper()
	if w.kind == byCron {
		return
	}
	ctx := s.t.Context()
	for _, job := range listJobs(s.t, w.resource, jobs.Prune) {
		must.Succeed(s.t, kube.Delete(ctx, &job, client.PropagationPolicy(metav1.DeletePropagationBackground)))
	}
	must.Succeed(s.t, kube.DeleteAllOf(ctx, &corev1.Pod{}, client.InNamespace(w.resource.Namespace)))
	must.Succeed(s.t, kube.Delete(ctx, w.resource))
	s.forget(client.ObjectKeyFromObject(w.resource))
}

// run runs inbox prune, or reconciles the resource and executes its Job if one is due. It checks the
// invariants of a run.
func (s *installation) run(w *writer) {
	s.t.Helper()
	due := s.recordsToRenew(w)
	ran := true
	s.mustKeepUndeclaredRecords(&w.spec, func() {
		if w.kind == byCron {
			w.lastRun = s.command(w.server, "prune", "--quiet", "-f", w.file)
		} else {
			ran = s.runOperator(w)
		}
	})
	s.keepsNeededRecords(w)
	if !ran {
		return
	}
	switch w.lastRun.exitCode {
	case runner.ExitDone:
		s.renewedRecords(w, due)
	case runner.ExitFailure:
		if !s.mayFail(w) {
			s.t.Errorf("at %s, the run of %s (%s) failed: %s", s.now.Format(time.DateOnly), w.name, w.kind, w.lastRun.stderr)
		}
	}
	if w.settings == (settings{}) {
		s.reportsLastingHold(w)
	}
}

// mayFail reports whether the history explains why the writer's last run failed. A run may always be
// refused, but only a missing stream is an error.
func (s *installation) mayFail(w *writer) bool {
	isNeighbor := w.server != s.server
	reportsStream := strings.Contains(w.lastRun.stderr, "does not exist")
	return isNeighbor && reportsStream
}

// runOperator reports whether a Job ran.
func (s *installation) runOperator(w *writer) bool {
	s.t.Helper()
	s.inbox = get(s.t, w.resource)
	defer func() { w.resource = s.inbox }()
	if w.server != nil { // Stands for a Secret of the same name in the writer's own cluster.
		putSecretValues(s.t, s.inbox.Namespace, "redis", map[string]string{"url": w.server.url})
	}
	s.step(s.t)
	if !s.hasActiveJob(s.t) {
		return false
	}
	job := activeJob(s.t, s.jobs(s.t))
	report, err := runner.Prune(s.t.Context(), configOf(s.t, job), s.env(w.server).ForCLI(v1alpha1.DatabaseSpec{}), nil)
	w.lastRun = commandResult{exitCode: runner.ExitCode(runner.PruneError(report, err))}
	s.finishJob(s.t, job, int32(w.lastRun.exitCode), &report) //nolint:gosec // Exit codes are small.
	s.step(s.t)
	return true
}

// env returns the variables of a run whose failure queue is on the server.
func (s *installation) env(server *redisServer) runconfig.Env {
	env := runconfig.Env{databaseURLVariable: s.conn.Config().ConnString()}
	if server != nil {
		env["INBOX_QUEUE_FAILED_URL"] = server.url
	}
	return env
}

const databaseURLVariable = runconfig.DatabasePrefix + runconfig.URLSuffix

// commandResult is the result of an inbox command.
type commandResult struct {
	exitCode       int
	stdout, stderr string
}

// command runs the inbox command on the installation's database. The command's own clock is real, but
// its decisions follow the database's clock.
func (s *installation) command(server *redisServer, arguments ...string) commandResult {
	s.t.Helper()
	var stdout, stderr strings.Builder
	exitCode := cli.Invocation{
		Arguments: append([]string{"inbox"}, arguments...),
		Env:       s.env(server),
		Stdout:    &stdout,
		Stderr:    &stderr,
	}.Run(s.t.Context())
	return commandResult{exitCode: exitCode, stdout: stdout.String(), stderr: stderr.String()}
}
