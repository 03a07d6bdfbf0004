package controllers

import (
	"context"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/credentials"
	"github.com/messaginginbox/operator/internal/observe"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/run/runconfig"
)

// observeInterval is the time between probes of a healthy resource's transports. Each probe of a Doctrine
// queue is a login. The interval is independent of --resync, so that a long resync cannot hide a backlog.
const observeInterval = 5 * time.Minute

// observeTransports adds the latest probe results to the facts, without waiting for a broker.
func (r *Reconciler) observeTransports(ctx context.Context, s *scope) {
	targets, results := observe.ProbeTargets(&s.Inbox.Spec,
		func(queue runconfig.Queue) (probe.Target, error) { return r.target(ctx, s, queue.Queue) })
	if r.observer != nil { // nil without a manager
		results = append(results, r.observer.Results(client.ObjectKeyFromObject(s.Inbox).String(), targets)...)
	}
	s.Facts.Probes = results
}

// paceProbes makes the probes more frequent while the resource waits for a fix or warns of a backlog.
// Only a probe can show that a backlog has ended.
func (r *Reconciler) paceProbes(s *scope, status *v1alpha1.MessagingInboxStatus) {
	if r.observer == nil {
		return
	}
	hasBacklog := slices.ContainsFunc(status.Warnings, func(w v1alpha1.Warning) bool { return w.Reason == v1alpha1.ReasonBacklog })
	unhealthy := hasBacklog || needsManualFix(status, s.Facts.Handlers)
	r.observer.SetUnhealthy(client.ObjectKeyFromObject(s.Inbox).String(), unhealthy)
}

// target resolves a queue from its Secrets.
func (r *Reconciler) target(ctx context.Context, s *scope, queue credentials.Queue) (probe.Target, error) {
	resolver := r.resolver(ctx, s.Inbox)
	resolver.Inbox = s.config
	target, err := resolver.Target(queue, s.Contract.Schema)
	target.Limits = postgres.Short()
	return target, err
}

// queuesEmpty reports whether the table of a Doctrine transport is known to hold no message.
func (r *Reconciler) queuesEmpty(ctx context.Context, s *scope, transport *v1alpha1.Transport) (empty bool) {
	target, err := r.target(ctx, s, credentials.QueueOf(transport))
	if err == nil {
		empty, err = queuescan.TableIsEmpty(ctx, target)
	}
	if err != nil {
		log.FromContext(ctx).Info("cannot check whether the queues are empty", "reason", observe.Failure(err).Message)
	}
	return empty
}

// startObserver runs probes until ctx ends, and enqueues each resource whose results change. It is a
// source of the controller, which starts its sources before its first reconcile.
func (r *Reconciler) startObserver(ctx context.Context, queue workqueue.TypedRateLimitingInterface[ctrl.Request]) error {
	r.observer = probe.NewObserver(observeInterval, r.Clock, func(resource string) {
		namespace, name, _ := strings.Cut(resource, "/")
		queue.Add(ctrl.Request{NamespacedName: types.NamespacedName{Namespace: namespace, Name: name}})
	})
	context.AfterFunc(ctx, r.observer.Close)
	return nil
}

// forgetTransports stops probing a resource's transports.
func (r *Reconciler) forgetTransports(name types.NamespacedName) {
	if r.observer != nil {
		r.observer.Forget(name.String())
	}
}
