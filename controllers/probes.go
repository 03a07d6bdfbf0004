package controllers

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/credentials"
	"github.com/messaginginbox/operator/internal/observe"
	"github.com/messaginginbox/operator/internal/run/runconfig"
)

// observeInterval is the time between probes of a transport.
const observeInterval = time.Minute

// observeTransports adds the latest probe results to the facts, without waiting for a broker.
func (r *Reconciler) observeTransports(ctx context.Context, s *scope) {
	targets, results := observe.ProbeTargets(&s.Inbox.Spec,
		func(queue runconfig.Queue) (probe.Target, error) { return r.target(ctx, s, queue.Queue) })
	if r.observer != nil { // nil without a manager
		results = append(results, r.observer.Results(owner(client.ObjectKeyFromObject(s.Inbox)), targets)...)
	}
	s.Facts.Probes = results
}

// target resolves a queue from its Secrets. A Doctrine queue in another database has a pool of its own.
func (r *Reconciler) target(ctx context.Context, s *scope, queue credentials.Queue) (probe.Target, error) {
	resolver := r.resolver(ctx, s.Inbox)
	resolver.Inbox = s.config
	return resolver.Target(queue, s.Contract.Schema, r.Pools, owner(client.ObjectKeyFromObject(s.Inbox))+"/"+queue.Name)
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

// startObserver runs probes for the manager's lifetime. Changed results trigger a reconcile.
func (r *Reconciler) startObserver(operator ctrl.Manager, notifications *notifier) error {
	r.observer = probe.NewObserver(observeInterval, r.Clock, notifications.notify)
	err := operator.Add(manager.RunnableFunc(func(ctx context.Context) error {
		<-ctx.Done()
		notifications.end()
		r.observer.Close()
		return nil
	}))
	if err != nil {
		return fmt.Errorf("adding the transport observer: %w", err)
	}
	return nil
}

// forgetTransports stops probing a resource's transports.
func (r *Reconciler) forgetTransports(name types.NamespacedName) {
	if r.observer != nil {
		r.observer.Forget(owner(name))
	}
}
