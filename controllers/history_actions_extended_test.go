//go:build integration && extended

package controllers

import (
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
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
		s.drainQueues(s.neededRecords(failedPrefix)...)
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
