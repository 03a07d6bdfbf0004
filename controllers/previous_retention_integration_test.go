//go:build integration

package controllers

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

// A message that failed before the change remains in the removed transport and can still be retried
// within the previous window.
func TestRetention_ShorteningWaitsForOlderMessages(t *testing.T) {
	t.Parallel()
	s := newHarness(t,
		"transports: [{name: orders, type: amqp, failureTransport: failed}, "+
			"{name: failed, type: doctrine, scan: false, inbox: false, redelivery: {maxAge: 100h}}]\n"+
			"  pruning: {schedule: '* * * * *'}")
	s.step(t)
	required := redelivery.RoundUp(*s.state().Required)
	change(t, s.inbox, func(spec *v1alpha1.MessagingInboxSpec) {
		spec.Transports = spec.Transports[:1]
		spec.Transports[0].FailureTransport = ""
		spec.Retention.Period = periodOf(48 * time.Hour)
	})
	mustPruneWith := func(want time.Duration) {
		t.Helper()
		s.advance(t, time.Minute)
		jobs := s.jobs(t)
		job := &jobs[len(jobs)-1]
		must.Equal(t, configOf(t, job).Prune.Retention.Duration, want, "retention of the Job")
		s.finishJobs(t)
	}
	mustPruneWith(required)
	s.mustWarn(t, v1alpha1.ReasonPreviousRetention, "messages from before the spec changed")
	s.advance(t, required-time.Hour)
	mustPruneWith(required)
	s.advance(t, time.Hour)
	mustPruneWith(48 * time.Hour)
	if previous := s.state().Previous; previous != nil {
		t.Errorf("previousRetention = %+v", previous)
	}
}
