// Package controllers reconciles MessagingInbox resources: it observes the database,
// lets internal/assessment judge what it saw, applies the schema's plan, creates the
// pruning Jobs when every gate is open, and writes the status once per reconcile.
package controllers

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/assessment"
	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/internal/metrics"
	"github.com/messaginginbox/operator/internal/probe"
	"github.com/messaginginbox/operator/internal/tracing"
)

// The rights that the reconciler uses; config/rbac/role.yaml is generated from these.
//
// +kubebuilder:rbac:groups=messaginginbox.dev,resources=messaginginboxes,verbs=get;list;watch
// +kubebuilder:rbac:groups=messaginginbox.dev,resources=messaginginboxes/status,verbs=patch
// +kubebuilder:rbac:groups="",resources=secrets,verbs=get;list;watch
// +kubebuilder:rbac:groups="",resources=namespaces,verbs=get
// +kubebuilder:rbac:groups="",resources=pods,verbs=list;watch
// +kubebuilder:rbac:groups=batch,resources=jobs,verbs=get;list;watch;create;delete
// +kubebuilder:rbac:groups=events.k8s.io,resources=events,verbs=create;patch

// Reconciler reconciles MessagingInbox resources.
type Reconciler struct {
	// Client reads from the manager's cache and writes. The cache knows which resources and Jobs there are, and of the
	// resources little else.
	Client client.Client
	// Live reads from the API server: the resources on which something is decided, Secrets, and Pods,
	// which are looked at once per run.
	Live client.Reader
	// Events records what changed.
	Events events.EventRecorder
	// Pools are the connections to the databases, which resources share.
	Pools *database.Pools
	// Image of the Jobs' pods: the operator's own.
	Image JobImage
	// Clock returns the current time.
	Clock func() time.Time
	// Recheck is how often a resource is looked at when nothing happens.
	Recheck time.Duration
	// SlowRecheck is how soon a resource that waits on a person is looked at again: the
	// operator may not be told of what they fix, such as a GRANT.
	SlowRecheck time.Duration
	// SecretsUnwatched reads Secrets without watching them: the right to get those of some
	// namespaces is enough then, and a changed Secret is taken up at the next recheck.
	SecretsUnwatched bool
	// Namespaces that are watched; none: all.
	Namespaces []string
	// Selector restricts the reconciler to resources with matching labels. Nil selects all.
	Selector labels.Selector
	// Metrics are told of each resource; nil: nobody asks for metrics.
	Metrics *metrics.Collector

	histories   histories
	pods        endedPods
	created     newJobs
	writerLooks writerLooks
	observer    *probe.Observer
	// active maps the request of each running reconcile to its start time.
	active sync.Map
}

// stillConnecting is when a database is asked for again if the news of it was missed. An
// attempt takes at most five seconds for each host.
const stillConnecting = 30 * time.Second

// timeLimit of one reconcile. The slowest part, applying a plan, has limits of its own.
const timeLimit = 2 * time.Minute

// Reconcile runs the phases in order. When a phase fails, the later phases work with the
// facts that it found: the retention is judged also while the database is down.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (_ ctrl.Result, err error) {
	r.active.Store(request, r.Clock())
	defer r.active.Delete(request)
	ctx, end := tracing.Begin(ctx, "reconcile", attribute.String("k8s.namespace.name", request.Namespace), attribute.String("messaginginbox.name", request.Name))
	defer func() { end(err) }()
	inbox := &v1alpha1.MessagingInbox{}
	if err = r.Live.Get(ctx, request.NamespacedName, inbox); err != nil {
		if client.IgnoreNotFound(err) == nil {
			r.forget(request.NamespacedName)
			return ctrl.Result{}, nil
		}
		return ctrl.Result{}, fmt.Errorf("reading %s: %w", request, err)
	}
	if r.Selector != nil && !r.Selector.Matches(labels.Set(inbox.Labels)) {
		// The resource moved to another shard, or the event came from a Job of another shard.
		r.forget(request.NamespacedName)
		return ctrl.Result{}, nil
	}
	if !inbox.DeletionTimestamp.IsZero() {
		// Somebody else's finalizer holds the resource. We have nothing to clean up: its
		// Jobs go with it by their owner reference, and its database is never touched. Nobody looks
		// after it any more, so it is in no metrics.
		r.forget(request.NamespacedName)
		return ctrl.Result{}, nil
	}
	inbox.ManagedFields = nil // as long as all the rest, and would be compared with it

	s := newScope(inbox, r.Clock())
	defer func() { err = errors.Join(err, r.patchStatus(ctx, s)) }()
	bounded, cancel := context.WithTimeout(ctx, timeLimit)
	defer cancel()

	defer s.leaveDatabase()
	if r.connect(bounded, s) != nil {
		// No condition is written: a status that is changed twice at every start would be worse
		// than one that is some seconds late. The watch on the databases wakes us.
		return ctrl.Result{RequeueAfter: stillConnecting}, r.stopFormerRuns(bounded, s)
	}
	if err = r.findLeaseID(bounded, s); err != nil {
		return ctrl.Result{}, err
	}
	r.look(bounded, s)
	jobsErr := errors.Join(r.reconcilePruning(bounded, s), r.reconcileDrill(bounded, s))
	s.assessRenewal()
	s.summarize()
	r.publish(s)
	if err = errors.Join(jobsErr, r.transientError(s)); err != nil {
		return ctrl.Result{Priority: s.priority()}, err
	}
	return r.nextLook(s), nil
}

// look runs the phases that find out how things are and set conditions. Each is a span of the reconcile's trace.
func (r *Reconciler) look(ctx context.Context, s *scope) {
	for _, phase := range []struct {
		name string
		run  func(context.Context, *scope)
	}{
		{"observe transports", r.observeTransports},
		{"assess declaration", r.assessDeclaration},
		{"reconcile schema", r.reconcileSchema},
		{"look at pruning role", r.lookAtPruningRole},
		{"reconcile lease", r.reconcileLease},
		{"measure table", r.measureTable},
		{"watch writers", r.watchWriters},
		{"reconcile promises", r.reconcilePromises},
	} {
		traced, end := tracing.Begin(ctx, phase.name)
		phase.run(traced, s)
		end(nil)
	}
}

// Priorities in the work queue. What changed goes first, then what is due, then the rest of a
// start (controller-runtime gives that -100), and last what a server out of reach keeps waiting.
const (
	priorityDue  = -10
	priorityLast = -200
)

// stuckAfter is how long a reconcile may run before the manager fails its liveness probe.
const stuckAfter = 5 * timeLimit

// CheckLiveness fails while a reconcile runs far past its deadline. Only a restart can stop a
// goroutine that ignores its context.
func (r *Reconciler) CheckLiveness(*http.Request) error {
	for request, value := range r.active.Range {
		if started, ok := value.(time.Time); ok && r.Clock().Sub(started) > stuckAfter {
			err := fmt.Errorf("the reconcile of %s has been running for more than %s", request, stuckAfter)
			ctrl.Log.Error(err, "liveness check failed") // The probe's response omits the reason.
			return err
		}
	}
	return nil
}

// forget drops what the manager holds of a resource that is gone.
func (r *Reconciler) forget(name types.NamespacedName) {
	r.Pools.Forget(owner(name))
	r.histories.forget(name)
	r.pods.forget(name)
	r.created.forget(name)
	r.writerLooks.forget(name)
	r.forgetTransports(name)
	r.Metrics.Forget(name.Namespace, name.Name)
}

// assessDeclaration judges what follows from the spec, from what the transports were seen
// to be, and from what earlier looks at the table found: a condition must not change twice
// in one reconcile.
func (r *Reconciler) assessDeclaration(_ context.Context, s *scope) {
	spec := &s.inbox.Spec
	if s.status().ResetID == spec.Retention.AcknowledgedLoss {
		s.status().ResetID = ""
	}
	s.history = r.histories.of(client.ObjectKeyFromObject(s.inbox), s.inbox.UID, assessment.History(s.status().Table))
	s.writers = assessment.WriterState(s.status().Table)
	if pruning := s.status().Pruning; pruning != nil {
		pruning.PrunedBefore = assessment.NotDealtWith(pruning.PrunedBefore, spec)
	}
	var overruled []string
	s.requirement, overruled = assessment.ObservedRequirement(spec, s.observations)
	if s.pool != nil { // otherwise nobody knows the database's time
		assessment.EndFormerNeed(s.inbox, s.passed)
	}
	last := s.status().Retention
	s.status().Retention = assessment.RetentionStatus(spec, s.requirement)
	s.status().Retention.FormerNeed = assessment.FormerNeed(last, s.status().Retention, s.status().ObservedGeneration != s.inbox.Generation, spec.Retention.AcknowledgedLoss, s.clock)
	if last != nil {
		s.status().Retention.Lease, s.status().Retention.OtherLeases = last.Lease, last.OtherLeases // until the table was read again
	}
	s.findKeptFor()
	s.status().Transports = assessment.TransportStatuses(s.requirement)
	assessment.ShowObserved(s.status().Transports, s.observations, s.now)
	s.declared = assessment.ObservedRetentionSafe(spec, s.requirement, s.observations, overruled)
	s.set(s.retentionSafe(), s.coverageComplete(), assessment.TransportsObserved(spec, s.observations))
}

// nextLook is the next tick of the schedule, the next recheck, or the time by which a pod
// should have started, whichever is sooner.
func (r *Reconciler) nextLook(s *scope) ctrl.Result {
	wait := r.Recheck
	if silent := r.silence(s); silent > 0 {
		wait = min(wait, silent+time.Second)
	}
	if s.waitsOnPerson() {
		wait = min(wait, r.SlowRecheck)
	}
	for _, next := range []time.Time{s.pruning.NextRun, s.drill.NextRun, s.startLook} {
		if !next.IsZero() {
			wait = min(wait, max(next.Sub(s.now), time.Second))
		}
	}
	return ctrl.Result{RequeueAfter: wait, Priority: s.priority()}
}

// transientError makes the work queue retry with backoff. What waits on a person is no
// error: it is looked at again when the Secret changes, and slowly besides. Neither is a server
// that gives no answer: it is left alone for a known time.
func (r *Reconciler) transientError(s *scope) error {
	if r.silence(s) > 0 {
		return nil
	}
	for _, failure := range s.failures() {
		if failure != nil && failure.Class == database.Transient {
			return errors.New(failure.Message)
		}
	}
	return nil
}

// silence is how long the server, which gave no answer, is left alone; 0: it is not.
func (r *Reconciler) silence(s *scope) time.Duration {
	if s.config == nil || s.database.Connection == nil {
		return 0
	}
	return r.Pools.RetryAfter(s.config)
}

// owner is the key of a resource's connection pool.
func owner(name types.NamespacedName) string { return name.String() }
