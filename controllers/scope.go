package controllers

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/inbox/tablestats"
	"github.com/messaginginbox/operator/internal/observe"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/postgres"
)

// scope carries one reconcile. Its observer holds the stored resource, which is never changed, and the
// facts gathered so far.
type scope struct {
	*observe.Observer
	// now is the manager's clock at the start of the reconcile.
	now time.Time

	config *postgres.Config
	pool   *postgres.Pool
	// runs are the pruning runs whose outcome is not in the stored status, oldest first.
	runs []*jobs.Run
	// pollPods is true if a pod may start or exit without causing a Job event.
	pollPods bool
}

// evaluate returns the decision for the facts gathered so far.
func (s *scope) evaluate() *policy.Decision { return policy.Evaluate(s.Inbox, &s.Facts, s.now) }

// memory is what the manager remembers about a resource between reconciles. It needs no lock, because a
// resource is never reconciled concurrently.
type memory struct {
	uid types.UID
	// fingerprint identifies the connection that the last reconcile used.
	fingerprint string
	// request is the ID of the request annotation that the last reconcile saw, or "".
	request string
	// counters are the table's last statistics, or nil. abortedInserts is the sum over all of them. Only
	// metrics use the two.
	counters       *tablestats.Counters
	abortedInserts int64
}

func (r *Reconciler) newScope(ctx context.Context, inbox *v1alpha1.MessagingInbox) *scope {
	s := &scope{Observer: observe.New(inbox), now: r.Clock()}
	s.Role = func(secret *v1alpha1.SecretKeyReference) (*postgres.Config, *errclass.Failure) {
		return r.databaseConfig(ctx, inbox, secret)
	}
	return s
}

// memoryOf returns the resource's memory. It is empty after a restart.
func (r *Reconciler) memoryOf(inbox *v1alpha1.MessagingInbox) *memory {
	key := client.ObjectKeyFromObject(inbox)
	stored, _ := r.memories.Load(key)
	if m, ok := stored.(*memory); ok && m.uid == inbox.UID {
		return m
	}
	m := &memory{uid: inbox.UID}
	r.memories.Store(key, m)
	return m
}
