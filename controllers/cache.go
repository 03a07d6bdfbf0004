package controllers

import (
	"context"
	"fmt"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/policy"
)

// CacheOptions limits the cache to Jobs with the operator's label and to the fields that the
// reconciler reads. Pods are not cached. The selector restricts the MessagingInbox
// resources; nil selects all.
func CacheOptions(selector labels.Selector, namespaces ...string) cache.Options {
	options := cache.Options{
		DefaultTransform: trimForCache,
		NewInformer:      newInformer,
		ByObject: map[client.Object]cache.ByObject{
			&v1alpha1.MessagingInbox{}: {Label: selector},
			&batchv1.Job{}:             {Label: labels.SelectorFromSet(labels.Set{jobs.LabelManagedBy: jobs.ManagedBy})},
		},
	}
	for _, namespace := range namespaces {
		if options.DefaultNamespaces == nil {
			options.DefaultNamespaces = map[string]cache.Config{}
		}
		options.DefaultNamespaces[namespace] = cache.Config{}
	}
	return options
}

// newInformer returns an informer that reads its first list in pages, and trims each page. Unless the API
// server streams lists, an informer would otherwise hold every object in full at once.
func newInformer(
	source toolscache.ListerWatcher, example runtime.Object, resync time.Duration, indexers toolscache.Indexers,
) toolscache.SharedIndexInformer {
	return toolscache.NewSharedIndexInformer(paged(toolscache.ToListerWatcherWithContext(source)), example, resync, indexers)
}

func paged(source toolscache.ListerWatcherWithContext) *toolscache.ListWatch {
	return &toolscache.ListWatch{
		WatchFuncWithContext: source.WatchWithContext,
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			if options.ResourceVersion == "0" { // With this version, the API server ignores the limit.
				options.ResourceVersion = ""
			}
			page, err := source.ListWithContext(ctx, options)
			if err != nil {
				return nil, err
			}
			return page, meta.EachListItem(page, func(item runtime.Object) error {
				_, trimErr := trimForCache(item)
				return trimErr
			})
		},
	}
}

// trimForCache drops the fields that the reconciler never reads. Code that needs another field from
// the cache must first make this function keep it. Secret annotations are dropped because kubectl's
// last-applied annotation contains the values.
func trimForCache(object any) (any, error) {
	metadata, isObject := object.(metav1.Object)
	if !isObject {
		return object, nil // a tombstone of a deleted object
	}
	metadata.SetManagedFields(nil)
	switch object := object.(type) {
	case *metav1.PartialObjectMetadata:
		object.Labels = nil
		object.Annotations = nil
	case *batchv1.Job:
		*object = *jobs.Trim(object)
	case *v1alpha1.MessagingInbox:
		keepIndexed(object)
	}
	return object, nil
}

// keepIndexed reduces a cached resource to the fields that the index and the watch use: its
// database's Secret references and two annotations. Decisions use the full resource from the API server.
func keepIndexed(inbox *v1alpha1.MessagingInbox) {
	inbox.Labels = nil
	inbox.OwnerReferences = nil
	inbox.Finalizers = nil
	inbox.Annotations = map[string]string{ // A change triggers a reconcile.
		v1alpha1.RequestAnnotation:     policy.RequestID(inbox),
		v1alpha1.AcknowledgeAnnotation: fmt.Sprintf("%.100s", inbox.Annotations[v1alpha1.AcknowledgeAnnotation]),
	}
	inbox.Spec = v1alpha1.MessagingInboxSpec{Database: inbox.Spec.Database}
	inbox.Status = v1alpha1.MessagingInboxStatus{}
}
