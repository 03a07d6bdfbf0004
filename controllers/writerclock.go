package controllers

import (
	"context"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/messaginginbox/operator/internal/assessment"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/writerclock"
)

// writerLookInterval is the shortest time between two looks at the newest records: looks
// that follow each other at once are one.
const writerLookInterval = 30 * time.Second

// watchWriters looks at the newest records, and evaluates whether the times of those that
// appeared since the last look fit the mapping. It never fails the reconcile: while this is
// not known, records are kept longer.
func (r *Reconciler) watchWriters(ctx context.Context, s *scope) {
	schema := s.database.Schema
	if s.pool == nil || !schema.Observed.Exists || !schema.Verdict.Met() {
		return
	}
	contract, retention := assessment.Contract(&s.inbox.Spec), assessment.EffectiveRetention(&s.inbox.Spec)
	subject := writerclock.Subject{Table: s.status().Schema.TableID, Zone: writerclock.Zone(contract, schema.Observed)}
	if s.writers == nil || s.writers.Subject != subject {
		if s.writers != nil && s.writers.Table == subject.Table {
			s.history = s.history.Reread()
		}
		s.writers = writerclock.Begin(s.writers, subject, s.clock, retention)
	}
	key := client.ObjectKeyFromObject(s.inbox)
	if last := r.writerSamples.of(key, s.inbox.UID, subject); s.now.Sub(last.at) >= writerLookInterval {
		transports := assessment.CoveredTransports(&s.inbox.Spec)
		look, err := writerclock.TakeInserted(ctx, s.pool, contract, schema.Observed, transports, last.look)
		if err != nil {
			log.FromContext(ctx).Info("the newest records could not be read", "reason", classified(err).Message)
			r.writerSamples.forget(key) // the previous ids may not fit a changed column type
		} else {
			untilCommit := redelivery.UntilCommit(assessment.MaxHandlerTime(&s.inbox.Spec))
			s.writers = s.writers.Advance(last.look, look, untilCommit, retention)
			look.Times = nil // the next sample needs only the keys
			r.writerSamples.set(key, writerLook{uid: s.inbox.UID, subject: subject, at: s.now, look: look})
		}
	}
	assessment.SaveWriterState(s.tableStatus(), s.writers)
	s.findKeptFor()
	s.set(s.retentionSafe())
}

// findKeptFor says in the status for how long the operator's own pruning keeps a record.
func (s *scope) findKeptFor() {
	retention := s.status().Retention
	retention.KeptFor = assessment.KeptFor(assessment.OwnPeriod(&s.inbox.Spec, retention), s.writers, s.passed)
}

// writerLook is the last look at the newest records of one resource's table.
type writerLook struct {
	uid     types.UID
	subject writerclock.Subject
	at      time.Time // by the manager's clock
	look    writerclock.Sample
}

// writerSamples holds the last looks. After a restart the first look begins anew; what the
// earlier ones told is in the status.
type writerSamples struct {
	mutex   sync.Mutex
	entries map[types.NamespacedName]writerLook
}

// of returns the last look at the same subject; none: the zero value.
func (l *writerSamples) of(key types.NamespacedName, uid types.UID, subject writerclock.Subject) writerLook {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	last := l.entries[key]
	if last.uid != uid || last.subject != subject {
		return writerLook{}
	}
	return last
}

func (l *writerSamples) set(key types.NamespacedName, look writerLook) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.entries == nil {
		l.entries = map[types.NamespacedName]writerLook{}
	}
	l.entries[key] = look
}

func (l *writerSamples) forget(key types.NamespacedName) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	delete(l.entries, key)
}
