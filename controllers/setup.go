package controllers

import (
	"context"
	"fmt"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/credentials"
)

// secretIndex indexes resources by the names of the Secrets that they reference.
const secretIndex = "spec.secrets"

// Minimum and maximum backoff after transient failures.
const (
	minRetryDelay = time.Second
	maxRetryDelay = time.Minute
)

// DefaultConcurrency is the default number of concurrent reconciles. Reconciles mostly wait for
// I/O, and a few slow databases must not occupy all workers.
const DefaultConcurrency = 32

// SetupWithManager registers the controller with the manager. At most maxConcurrent resources are
// reconciled concurrently.
func (r *Reconciler) SetupWithManager(ctx context.Context, manager ctrl.Manager, maxConcurrent int) error {
	if err := addIndexes(ctx, manager); err != nil {
		return err
	}
	changed := predicate.Or[client.Object](predicate.GenerationChangedPredicate{}, predicate.AnnotationChangedPredicate{})
	controlled := ctrl.NewControllerManagedBy(manager).
		For(&v1alpha1.MessagingInbox{}, builder.WithPredicates(changed)).
		Owns(&batchv1.Job{}, builder.WithPredicates(jobs.Events())).
		WithOptions(controller.Options{
			MaxConcurrentReconciles: maxConcurrent,
			RateLimiter: workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](
				minRetryDelay, maxRetryDelay,
			),
		})
	if !r.SecretsUnwatched {
		controlled = controlled.WatchesMetadata(&corev1.Secret{}, handler.EnqueueRequestsFromMapFunc(r.readersOfSecret))
	}
	if err := controlled.Complete(r); err != nil {
		return fmt.Errorf("starting the controller: %w", err)
	}
	return nil
}

func addIndexes(ctx context.Context, manager ctrl.Manager) error {
	err := manager.GetFieldIndexer().IndexField(ctx, &v1alpha1.MessagingInbox{}, secretIndex, func(object client.Object) []string {
		inbox, ok := object.(*v1alpha1.MessagingInbox)
		if !ok {
			return nil
		}
		return secretsOf(inbox)
	})
	if err != nil {
		return fmt.Errorf("indexing the resources by %s: %w", secretIndex, err)
	}
	return nil
}

// secretsOf returns the sorted names of the Secrets that the manager reads for the resource.
func secretsOf(inbox *v1alpha1.MessagingInbox) []string {
	return credentials.SecretNames(&inbox.Spec.Database)
}

func (r *Reconciler) readersOfSecret(ctx context.Context, secret client.Object) []reconcile.Request {
	var readers v1alpha1.MessagingInboxList
	err := r.Client.List(ctx, &readers, client.InNamespace(secret.GetNamespace()),
		client.MatchingFields{secretIndex: secret.GetName()})
	if err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "finding the resources that read a Secret",
			"secret", client.ObjectKeyFromObject(secret))
		return nil
	}
	requests := make([]reconcile.Request, 0, len(readers.Items))
	for i := range readers.Items {
		requests = append(requests, reconcile.Request{NamespacedName: types.NamespacedName{
			Namespace: readers.Items[i].Namespace, Name: readers.Items[i].Name,
		}})
	}
	return requests
}
