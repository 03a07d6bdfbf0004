package controllers

import (
	"cmp"
	"context"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/clocksample"

	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
	"github.com/messaginginbox/operator/internal/inbox/tablestats"
	"github.com/messaginginbox/operator/internal/inbox/writerclock"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// sampleTable reads the table's statistics and checks that the canaries, a few records remembered
// from earlier samples, still exist. It never fails the reconcile: on error, the status keeps the
// previous values.
func (r *Reconciler) sampleTable(ctx context.Context, s *scope) {
	if !s.tableUsable() {
		return
	}
	const undetected = "The operator cannot detect lost records: "
	if err := s.readSample(ctx); err != nil {
		s.notes = append(s.notes, undetected+classified(err).Message)
		log.FromContext(ctx).Info("cannot sample the table", "reason", classified(err).Message)
	} else if !s.sample.Check.Known {
		s.notes = append(s.notes, undetected+"the table needs a btree index on its transport and timestamp columns.")
	}
}

func (s *scope) tableUsable() bool {
	return s.pool != nil && s.database.Schema.Observed.Exists && s.database.Schema.Verdict.Met()
}

// readSample sets s.sample, even if only the canary check fails.
func (s *scope) readSample(ctx context.Context) error {
	contract, observed := policy.Contract(&s.inbox.Spec), s.database.Schema.Observed
	ages, err := tablestats.ReadAges(ctx, s.pool, contract, observed)
	if err != nil {
		return err
	}
	counters, err := tablestats.ReadCounters(ctx, s.pool, contract, observed)
	if err != nil {
		return err
	}
	history := cmp.Or(s.memory.history, &lossdetect.History{})
	counters.Leases = history.Last.Leases
	if s.leases != nil {
		counters.Leases = int64(len(s.leases.RowIDs))
	}
	table := s.tableStatus()
	table.Rows, table.Bytes = max(counters.Rows-counters.Leases, 0), counters.Bytes
	table.OldestRecord, s.resource.State.NewestRecord = timestamp(ages.Oldest), timestamp(ages.Newest)

	s.sample = &lossdetect.Sample{Counters: counters, Ages: ages, Protected: s.resource.ProtectedAge()}
	s.sample.Check, err = tablestats.CheckCanaries(ctx, s.pool, contract, observed, tablestats.CanaryQuery{
		Earlier:    history.Canaries,
		Oldest:     history.OldestKey,
		Now:        counters.Clock,
		Protected:  s.sample.Protected,
		Transports: policy.CoveredTransports(&s.inbox.Spec),
	})
	return err
}

func (s *scope) tableStatus() *v1alpha1.TableStatus {
	if s.status().Table == nil {
		s.status().Table = &v1alpha1.TableStatus{}
	}
	return s.status().Table
}

// advanceHistory adds the sample to the table's history, which detects lost records. Finished runs
// must be recorded first, so that the operator's own deletions are known.
func (s *scope) advanceHistory() {
	state := &s.resource.State
	if s.sample != nil {
		peers := s.trustedPeers()
		s.addPruningRuns(append([]*policy.Resource{s.resource}, peers...))
		s.sample.Retention = s.resource.ShortestRetention(peers)
		s.memory.history = lossdetect.Advance(s.memory.history, *s.sample)
	}
	if history := s.memory.history; history != nil && history.NeedsSaving(state.History) {
		state.History = history
		if s.sample != nil {
			s.resource.RecordApplicationCutoff(s.sample.Ages, s.clock)
		}
	}
}

// addPruningRuns adds the cutoffs of the resources' pruning runs to the sample.
func (s *scope) addPruningRuns(resources []*policy.Resource) {
	s.sample.PruningIdle = true
	for _, resource := range resources {
		run := cmp.Or(resource.Status.Pruning, &v1alpha1.PruningStatus{}).LastRun
		terminating := run != nil && run.Result == v1alpha1.RunStopped && s.now.Sub(run.CompletedAt.Time) < terminationDelay
		if terminating || resource.State.PruneJobs.Active() {
			s.sample.PruningIdle = false
		}
		if run != nil && !run.DryRun && run.Cutoff != nil {
			cutoff := lossdetect.Cutoff{Before: run.Cutoff.Time, Transports: policy.CoveredTransports(&resource.Spec)}
			s.sample.Cutoffs = append(s.sample.Cutoffs, cutoff)
		}
	}
}

// terminationDelay is how long the pod of a deleted Job may keep running.
const terminationDelay = time.Minute

// clockSampleInterval is the minimum time between samples of new records.
const clockSampleInterval = 30 * time.Second

// verifyWriterClock checks the timestamps of new records against the declared time zone. It never
// fails the reconcile: records are kept longer until the time zone is verified.
func (r *Reconciler) verifyWriterClock(ctx context.Context, s *scope) {
	if !s.tableUsable() {
		return
	}
	spec, observed, state, m := &s.inbox.Spec, s.database.Schema.Observed, s.resource.State.WriterClock, s.memory
	contract, retention := policy.Contract(spec), s.resource.EffectiveRetention()
	subject := writerclock.Subject{Table: s.status().Schema.TableID, Zone: clocksample.Zone(contract, observed)}
	if state == nil || state.Subject != subject {
		if state != nil && state.Table == subject.Table {
			m.history = m.history.AfterZoneChange()
		}
		state = writerclock.Begin(state, subject, s.clock, retention)
		m.clockSample, m.clockSampledAt = clocksample.Sample{}, time.Time{}
	}
	if s.now.Sub(m.clockSampledAt) >= clockSampleInterval {
		sample, err := clocksample.TakeInserted(ctx, s.pool, contract, observed, policy.CoveredTransports(spec), m.clockSample)
		if err != nil {
			log.FromContext(ctx).Info("cannot read the newest records", "reason", classified(err).Message)
		} else {
			state = state.Advance(m.clockSample.Sample, sample.Sample, redelivery.UntilCommit(policy.MaxHandlerTime(spec)), retention)
			m.clockSampledAt = s.now
		}
		// The next sample needs only the record keys of this one. After an error the old keys are
		// discarded too, because they may be invalid for a column whose type has changed.
		sample.Times = nil
		m.clockSample = sample
	}
	s.resource.State.WriterClock, s.tableStatus().WriterClock = state, string(state.Verdict)
	s.resource.SetPruneAfter(s.earliestNow)
}
