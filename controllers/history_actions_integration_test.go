//go:build integration

package controllers

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

// installation is an application on a timeline, and the writers of its inbox table.
type installation struct {
	*timeline
	// active is the writer that is meant to prune.
	active *writer
	// paused are suspended writers and dry runs that were left in place.
	paused []*writer
	// failures says whether a message fails each day.
	failures bool
	// directory holds the writers' manifests.
	directory string
}

// newInstallation returns an application that has run for a week, and a writer that has not run yet.
func newInstallation(t *testing.T, kind writerKind) *installation {
	t.Helper()
	site := &installation{timeline: newUnmanagedTimeline(t, allDefaults), failures: true, directory: t.TempDir()}
	must.Succeed(t, kube.Delete(t.Context(), site.inbox)) // Each writer brings its own resource.
	site.enqueue("failed", "orders", failedPrefix+"never-retried")
	site.work(4 * day)
	site.active = site.install(kind, site.unusedName(), settings{})
	return site
}

const (
	// failedPrefix starts the id of every failed message.
	failedPrefix = "failed-"
	// retryAfter is how long a failed message waits. It exceeds the period, so its record must be renewed.
	retryAfter = 5 * day
)

// passDays lets the application work, and runs every writer once a day.
func (s *installation) passDays(days int) {
	s.t.Helper()
	for range days {
		s.work(day)
		if s.failures {
			s.retry(failedPrefix + s.now.Add(-retryAfter).Format(time.DateOnly))
			s.enqueue("failed", "orders", failedPrefix+s.now.Format(time.DateOnly))
		}
		for _, w := range s.writers() {
			s.run(w)
		}
	}
}

// retry takes a message from the failure queue, if it waits there. It can then be redelivered for the
// default maxDowntime.
func (s *installation) retry(id string) {
	s.t.Helper()
	const remove = "DELETE FROM messenger_messages WHERE strpos(body, $1) > 0"
	if _, waits := s.required[id]; waits {
		must.Equal(s.t, must.Get(s.conn.Exec(s.t.Context(), remove, id)).Or(s.t).RowsAffected(), 1, "retried messages")
		s.required[id] = s.now.Add(day)
	}
}

// writers returns the installed writers, the active one last.
func (s *installation) writers() []*writer {
	if s.active == nil {
		return s.paused
	}
	return append(slices.Clone(s.paused), s.active)
}

// unusedName returns the first name that no writer has. A second rename thus returns to an earlier name.
func (s *installation) unusedName() string {
	for i := 1; ; i++ {
		name := fmt.Sprint("inbox-", i)
		if !slices.ContainsFunc(s.writers(), func(w *writer) bool { return w.name == name }) {
			return name
		}
	}
}

// action is something that a person does to an installation.
type action struct {
	name string
	play func(*installation)
}

func waitDays(days int) action {
	return action{fmt.Sprintf("wait %dd", days), func(s *installation) { s.passDays(days) }}
}

// The actions of a history.
var (
	trial = action{"try inbox prune", func(s *installation) {
		s.run(s.install(byCron, "trial", settings{}))
	}}
	unboundedTrial = action{"try inbox prune without failureTransport", func(s *installation) {
		s.run(s.install(byCron, "trial", settings{noFailureTransport: true}))
	}}
	rename = action{"rename", func(s *installation) {
		s.uninstall(s.active)
		s.active = s.install(s.active.kind, s.unusedName(), settings{})
	}}
	move = action{"move between cron and the operator", func(s *installation) {
		s.uninstall(s.active)
		s.active = s.install(s.active.kind.other(), s.active.name, settings{})
	}}
	suspendAndReplace = action{"suspend, and install under another name", func(s *installation) {
		s.configure(s.active, settings{suspend: true})
		s.paused = append(s.paused, s.active)
		s.active = s.install(s.active.kind, s.unusedName(), settings{})
	}}
	addDryRun = action{"add a resource with dryRun", func(s *installation) {
		s.paused = append(s.paused, s.install(byOperator, s.unusedName(), settings{dryRun: true}))
	}}
	suspendAndResume = action{"suspend for two days", func(s *installation) {
		s.configure(s.active, settings{suspend: true})
		s.passDays(2)
		s.configure(s.active, settings{})
	}}
	dryRunAndResume = action{"set dryRun for two days", func(s *installation) {
		s.configure(s.active, settings{dryRun: true})
		s.passDays(2)
		s.configure(s.active, settings{})
	}}
	typoAndRevert = action{"mistype maxDowntime, and revert", func(s *installation) {
		s.configure(s.active, settings{typo: true})
		s.run(s.active)
		s.configure(s.active, settings{})
		s.run(s.active)
	}}
	deleteAndReinstall = action{"delete, and reinstall a day later", func(s *installation) {
		deleted := s.active
		s.uninstall(deleted)
		s.active = nil
		s.passDays(1)
		s.active = s.install(deleted.kind, deleted.name, settings{})
	}}
	deletePaused = action{"delete the paused writers", func(s *installation) {
		for _, w := range s.paused {
			s.uninstall(w)
		}
		s.paused = nil
	}}
)
