package controllers

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/credentials"
	"github.com/messaginginbox/operator/internal/policy"
)

// observeInterval is the time between probes of a transport.
const observeInterval = time.Minute

// observeTransports records the latest probe results without waiting for a broker.
func (r *Reconciler) observeTransports(ctx context.Context, s *scope) {
	var (
		targets []probe.Target
		results []queuestate.Result
	)
	for i := range s.inbox.Spec.Transports {
		transport := &s.inbox.Spec.Transports[i]
		if transport.Observe == nil {
			continue
		}
		target, err := r.probeTarget(ctx, s, transport)
		var failure *queuestate.Failure
		if errors.As(err, &failure) {
			results = append(results, queuestate.Result{Transport: string(transport.Name), Failure: failure})
			continue
		}
		targets = append(targets, target)
	}
	if r.observer != nil { // nil without a manager
		results = append(results, r.observer.Results(owner(client.ObjectKeyFromObject(s.inbox)), targets)...)
	}
	s.observations = policy.Observe(results, s.status().Transports, s.resource.State.Brokers, s.now)
}

// probeTarget builds a transport's probe target from its Secrets. Any error is a *probe.Failure.
func (r *Reconciler) probeTarget(ctx context.Context, s *scope, transport *v1alpha1.Transport) (probe.Target, error) {
	resolver := r.resolver(ctx, s.inbox)
	resolver.Inbox = s.config
	target, err := resolver.Target(credentials.QueueOf(transport), r.Pools, transportOwner(s.inbox, transport.Name))
	if err != nil {
		failure := classified(err)
		return probe.Target{}, &queuestate.Failure{Reason: failure.Reason, Message: failure.Message}
	}
	target.InboxSchema = string(s.inbox.Spec.Database.Schema)
	if declared := transport.Redelivery; declared != nil && declared.RedeliverTimeout != nil {
		target.DeclareRedeliverTimeout(declared.RedeliverTimeout.Duration.Duration)
	}
	return target, nil
}

// transportOwner returns the pool key of a Doctrine transport in another database.
func transportOwner(inbox *v1alpha1.MessagingInbox, transport v1alpha1.TransportName) string {
	return owner(client.ObjectKeyFromObject(inbox)) + "/" + string(transport)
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
