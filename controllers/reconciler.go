// Package controllers reconciles MessagingInbox resources. A reconcile gathers facts, passes them to
// policy.Evaluate, carries out the decision, and patches the status once.
package controllers

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/telemetry/metrics"
)

// config/rbac/role.yaml is generated from the following markers.
//
// +kubebuilder:rbac:groups=messaginginbox.dev,resources=messaginginboxes,verbs=get;list;watch
// +kubebuilder:rbac:groups=messaginginbox.dev,resources=messaginginboxes/status,verbs=patch
// +kubebuilder:rbac:groups="",resources=secrets,verbs=get;list;watch
// +kubebuilder:rbac:groups="",resources=pods,verbs=list
// +kubebuilder:rbac:groups=batch,resources=jobs,verbs=get;list;watch;create;delete
// +kubebuilder:rbac:groups=events.k8s.io,resources=events,verbs=create;patch

// Reconciler reconciles MessagingInbox resources.
type Reconciler struct {
	// Client writes to the API server and reads from the manager's cache, which holds only a few
	// fields of each resource.
	Client client.Client
	// Live reads resources, Secrets, Jobs and pods directly from the API server.
	Live client.Reader
	// Events records Kubernetes events.
	Events events.EventRecorder
	// Gate opens the database connection of each reconcile.
	Gate *postgres.Gate
	// Egress restricts the servers that the manager connects to. If nil, every connection is refused.
	Egress *egress.Policy
	// JobTemplate holds the operator's image and the settings that Jobs inherit.
	JobTemplate jobs.Template
	// Clock returns the current time.
	Clock func() time.Time
	// Recheck is the interval between periodic reconciles.
	Recheck time.Duration
	// SlowRecheck is the interval for resources that need a manual fix. Some fixes, such as a GRANT,
	// trigger no event.
	SlowRecheck time.Duration
	// SecretsUnwatched disables the Secret watch, so only the get permission is required. A changed
	// Secret takes effect at the next recheck.
	SecretsUnwatched bool
	// Selector restricts the reconciler to resources with matching labels. Nil selects all.
	Selector labels.Selector
	// Metrics collects per-resource metrics. If nil, metrics are disabled.
	Metrics *metrics.Collector

	// memories maps the name of each resource to its *memory.
	memories sync.Map
	// active maps the request of each running reconcile to its start time.
	active sync.Map
	// wallClock is compared with the database's clock. If nil, it is time.Now.
	wallClock func() time.Time
}

func (r *Reconciler) wallTime() time.Time {
	if r.wallClock == nil {
		return time.Now()
	}
	return r.wallClock()
}

// busyRecheck is the requeue delay of a reconcile that the gate did not admit.
const busyRecheck = time.Second

// timeLimit is the timeout of one reconcile. Applying a plan, the slowest step, has its own timeouts.
const timeLimit = 2 * time.Minute

// Reconcile reconciles a resource, or forgets it if this manager is no longer responsible for it.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	r.active.Store(request, r.Clock())
	defer r.active.Delete(request)
	inbox := &v1alpha1.MessagingInbox{}
	if err := r.Live.Get(ctx, request.NamespacedName, inbox); err != nil {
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
		// Another controller's finalizer holds the resource. Its Jobs are garbage collected and its
		// database is left untouched, so only in-memory state and metrics need cleaning up.
		r.forget(request.NamespacedName)
		return ctrl.Result{}, nil
	}
	inbox.ManagedFields = nil // large, and would slow down computing the patch

	return r.reconcile(ctx, inbox)
}

// reconcile observes, evaluates and acts. A failed observation is a fact too. For example, the retention
// is still evaluated while the database is down.
//
// Only reconcileSchema acts before that sequence, because the other observations need the table that it
// creates or migrates.
func (r *Reconciler) reconcile(statusCtx context.Context, inbox *v1alpha1.MessagingInbox) (ctrl.Result, error) {
	ctx, cancel := context.WithTimeout(statusCtx, timeLimit) // The status is written even after the limit.
	defer cancel()
	s := r.newScope(ctx, inbox)
	defer s.disconnect()
	if !r.connect(ctx, s) {
		// Write no conditions, because nothing was observed. At a higher priority, the resources of one
		// busy server could take turns on all workers and keep the others waiting.
		return ctrl.Result{RequeueAfter: busyRecheck, Priority: new(priorityLast)}, r.stopRunOfOldSpec(ctx, s)
	}

	r.reconcileSchema(ctx, s)

	err := r.observe(ctx, s)
	decision := s.evaluate()
	if err == nil {
		decision, err = r.act(ctx, s, decision)
	}

	r.publishMetrics(s, decision)
	result := r.nextReconcile(s, &decision.Status)
	if err = errors.Join(err, r.transientError(s), r.patchStatus(statusCtx, inbox, decision)); err != nil {
		return ctrl.Result{Priority: result.Priority}, err
	}
	return result, nil
}

// observe gathers the facts about the records and the Jobs. It fails only if the Jobs cannot be read.
func (r *Reconciler) observe(ctx context.Context, s *scope) error {
	s.CheckPruningRole(ctx)
	s.InspectRecords(ctx)
	s.SampleTransports(ctx)
	// The Jobs are read after the records, so that the runs explain every deletion that the sample shows.
	err := r.observePruning(ctx, s)
	s.checkQueuesAfterLoss(ctx)
	return err
}

// act stops or starts a Job as decided, and deletes old Jobs. It returns the decision that includes the
// outcome. The deletion of a stopped Job triggers the reconcile that starts its successor.
func (r *Reconciler) act(ctx context.Context, s *scope, decision *policy.Decision) (*policy.Decision, error) {
	var err error
	switch {
	case decision.StopRun:
		err = r.stopPruning(ctx, s)
		decision = s.evaluate()
	case decision.StartRun != nil:
		err = r.startPruning(ctx, s, decision)
		decision = s.evaluate()
	}
	return decision, errors.Join(err, r.tracker(s).CleanUp(ctx, s.Facts.Cluster.Pruning.StartRejection))
}

// Work queue priorities. Changed resources come first, then scheduled reconciles, then the
// initial list (-100 in controller-runtime), then resources with an unreachable or busy server.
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

// forget drops the in-memory state of a resource.
func (r *Reconciler) forget(name types.NamespacedName) {
	r.memories.Delete(name)
	r.Metrics.Forget(name.Namespace, name.Name)
}

// nextReconcile requeues at the earliest of the next tick, recheck, server retry and pod start check.
// Resources with an unreachable server retry often, so they get the lowest priority.
func (r *Reconciler) nextReconcile(s *scope, status *v1alpha1.MessagingInboxStatus) ctrl.Result {
	wait := r.Recheck
	priority := priorityDue
	if backoff := r.serverBackoff(s); backoff > 0 {
		wait = min(wait, backoff+time.Second) // a second late, so that the backoff has certainly ended
	}
	if needsManualFix(status, s.Facts.Handlers) {
		wait = min(wait, r.SlowRecheck)
	}
	if s.pollPods {
		wait = min(wait, podRecheck)
	}
	if next := status.Pruning.NextRun; next != nil {
		wait = min(wait, max(next.Sub(s.now), time.Second))
	}
	if s.DB == nil {
		priority = priorityLast
	}
	return ctrl.Result{RequeueAfter: wait, Priority: &priority}
}

func needsManualFix(status *v1alpha1.MessagingInboxStatus, handlers []policy.HandlerFacts) bool {
	return !meta.IsStatusConditionTrue(status.Conditions, v1alpha1.ConditionReady) ||
		meta.IsStatusConditionFalse(status.Conditions, v1alpha1.ConditionPruningHealthy) ||
		slices.ContainsFunc(handlers, func(handler policy.HandlerFacts) bool { return handler.Failure != nil })
}

// transientError returns an error if the work queue should retry with backoff. Failures that need
// a manual fix wait for a Secret change or SlowRecheck, and unreachable servers have their own
// backoff.
func (r *Reconciler) transientError(s *scope) error {
	if r.serverBackoff(s) > 0 {
		return nil
	}
	for _, failure := range s.Facts.Database.Failures() {
		if failure != nil && failure.Class == errclass.Transient {
			return errors.New(failure.Message)
		}
	}
	return nil
}

// serverBackoff returns the time until an unreachable server is retried, or 0.
func (r *Reconciler) serverBackoff(s *scope) time.Duration {
	if s.config == nil || s.DB != nil {
		return 0
	}
	return r.Gate.RetryAfter(s.config)
}
