//go:build integration

package controllers

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

// installation is an application on a timeline, and the writers of its inbox table.
type installation struct {
	*timeline
	start setup
	// active is the writer that is meant to prune.
	active *writer
	// paused are suspended writers that were left in place.
	paused []*writer
	// directory holds the writers' manifests, and auditManifest is a correct one that no writer uses.
	directory, auditManifest string

	// server holds the application's failure queue, and otherServer that of a neighbor. Both are nil if
	// the failure queue is a table.
	server, otherServer *redisServer
	// lostRecords is true once a person has deleted needed records.
	lostRecords bool
	// silentRuns counts the consecutive runs that left long-expired records without saying so.
	silentRuns int
	// failures says whether messages fail each day.
	failures bool
	// waiting are the messages in the failure queues, and failedIDs the ids of all that ever failed.
	waiting   []*failedMessage
	failedIDs []string
}

// setup is the state of an application before its history begins.
type setup struct {
	// first is the kind of the first writer.
	first writerKind
	// redis puts the failure queue into Redis instead of a table.
	redis bool
	// inboxOff means that the table exists, but Symfony writes no record until the action enableInbox.
	inboxOff bool
	// noPeriod means that the manifests omit spec.retention.period.
	noPeriod bool
}

func (s setup) retention() historyRetention {
	if s.noPeriod {
		return omittedPeriod
	}
	return shortPeriod
}

// newInstallation returns an application that has run for a week, and a writer that has not run yet.
func newInstallation(t *testing.T, start setup) *installation {
	t.Helper()
	site := &installation{
		timeline: newUnmanagedTimeline(t, allDefaults), start: start,
		failures: true, directory: t.TempDir(),
	}
	site.symfonyRetention = start.retention().symfony
	must.Succeed(t, kube.Delete(t.Context(), site.inbox)) // Each writer brings its own resource.
	if start.redis {
		site.server = site.newRedisServer()
		site.otherServer = site.newRedisServer()
		must.Succeed(t, site.server.client.XGroupCreateMkStream(t.Context(), failedStream, "symfony", "0").Err())
	}
	if start.inboxOff {
		site.inboxOff = true
		site.destroy("TRUNCATE messenger_inbox")
	}
	site.auditManifest = site.install(byCron, "audit", settings{}).file
	site.failAfterCommit(site.server, neverRetried)
	site.work(4 * day)
	site.active = site.install(start.first, site.unusedName(), settings{})
	return site
}

// passDays lets the application work, and runs every writer once a day. An hour before the runs, two
// messages fail and somebody asks for the verdicts.
func (s *installation) passDays(days int) {
	s.t.Helper()
	for range days {
		s.work(day - time.Hour)
		s.retryDueMessages()
		if s.failures {
			s.failAfterCommit(s.server, retryAfter)
			s.fail(s.server, retryAfter)
		}
		s.recognizesHandledMessages()
		s.work(time.Hour)
		for _, w := range s.writers() {
			s.run(w)
		}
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

// declareTransports updates the manifests of the active writer and the audit to the application's transports.
func (s *installation) declareTransports() {
	s.t.Helper()
	s.configure(s.active, settings{})
	s.auditManifest = s.install(byCron, "audit", settings{}).file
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
	// Symfony pauses its garbage collection, so that the trial's keep leaves records long after their expiry.
	longTrial = action{"try inbox prune with a long window", func(s *installation) {
		s.symfonyRetention = 365 * day
		s.run(s.install(byCron, "trial", settings{longWindow: true}))
		s.passDays(8)
		s.symfonyRetention = s.start.retention().symfony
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
	suspendAndResume = action{"suspend for two days", func(s *installation) {
		s.configure(s.active, settings{suspend: true})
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
	addTransport = action{"add a transport", func(s *installation) {
		s.traffic["invoices"] = day
		s.declareTransports()
	}}
	// The last message leaves a record that neither Symfony nor a later run may delete.
	removeTransport = action{"remove a transport", func(s *installation) {
		for _, name := range []string{"invoices", "mail"} {
			if _, exists := s.traffic[name]; exists {
				s.handle(name, "last of "+name+" "+s.now.Format(time.RFC3339), s.now, defaultWindow)
				s.passDays(1)
				delete(s.traffic, name)
				s.declareTransports()
				return
			}
		}
	}}
	deleteRemovedRecords = action{"delete the records of removed transports", func(s *installation) {
		for _, name := range []string{"invoices", "mail"} {
			if _, exists := s.traffic[name]; !exists {
				s.destroy("DELETE FROM messenger_inbox WHERE consumer = '" + name + "'")
			}
		}
	}}
	enableInbox = action{"enable Symfony's inbox", func(s *installation) { s.inboxOff = false }}
	// The run after the dump changes the lease row, so the restore adds a second one.
	dumpAndRestore = action{"dump, delete the records a day later, and restore", func(s *installation) {
		s.passDays(1)
		s.sql("CREATE TEMPORARY TABLE dump AS TABLE messenger_inbox")
		s.passDays(1)
		s.destroy("DELETE FROM messenger_inbox WHERE consumer = 'orders'",
			"INSERT INTO messenger_inbox TABLE dump ON CONFLICT DO NOTHING", // as in the runbook
			"DROP TABLE dump")
		s.lostRecords = true
		s.recognizesHandledMessages()
	}}
	// The neighbor's manifest equals ours, but its Secret names the other server. Our runs do not scan
	// that server, so they protect its message only within our period.
	neighborStops = action{"a neighbor stops before its first message fails", func(s *installation) {
		must.Succeed(s.t, s.otherServer.client.Del(s.t.Context(), failedStream).Err())
		neighbor := s.install(s.active.kind, "neighbor", settings{})
		neighbor.server = s.otherServer
		s.run(neighbor)
		s.uninstall(neighbor)
		s.passDays(1)
		s.failAfterCommit(s.otherServer, 2*day)
		s.passDays(4)
	}}
	// Only Redis allows trips of a day. Every second run is a mark, so two messages start a day apart.
	twoTrips = action{"messages make two trips in a row", func(s *installation) {
		for range 2 {
			s.passDays(1)
			s.startTwoTrips()
		}
		s.passDays(4)
	}}
)

// The actions that can follow a history. Each ends when its warnings, if any, are due.
var (
	addRabbitMQ = action{"add a RabbitMQ transport", func(s *installation) {
		s.configure(s.active, settings{rabbitMQ: true})
		s.run(s.active)
	}}
	shortenSymfonyRetention = action{"lower Symfony's retention to 72h", func(s *installation) {
		// No writer is told of the change, so Symfony could delete the records of waiting messages.
		s.failures = false
		s.discardWaitingMessages()
		s.symfonyRetention = 3 * day
		s.passDays(1)
		// An early deletion shows only if the oldest record is gone before it reaches the period.
		s.work(6 * time.Hour)
		s.run(s.active)
		if s.active.kind == byOperator && warningReasons(s.active.resource.Status.Warnings) != v1alpha1.ReasonForeignPurge {
			s.t.Errorf("the resource does not warn of ForeignPurge alone:\n%s", s.messages())
		}
	}}
)
