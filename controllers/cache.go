package controllers

import (
	"fmt"

	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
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

// trimForCache drops the fields that the reconciler never reads. Code that needs another field from
// the cache must first make this function keep it. Secret annotations are dropped because kubectl's
// last-applied annotation contains the values.
func trimForCache(object any) (any, error) {
	meta, isObject := object.(metav1.Object)
	if !isObject {
		return object, nil // a tombstone of a deleted object
	}
	meta.SetManagedFields(nil)
	switch object := object.(type) {
	case *metav1.PartialObjectMetadata:
		object.Labels, object.Annotations = nil, nil
	case *batchv1.Job:
		return jobs.Trim(object), nil
	case *v1alpha1.MessagingInbox:
		keepIndexed(object)
	}
	return object, nil
}

// keepIndexed reduces a cached resource to the fields that the indexes and the watch use: its table
// ID, Secret references and two annotations. Decisions use the full resource from the API server.
func keepIndexed(inbox *v1alpha1.MessagingInbox) {
	inbox.Labels, inbox.OwnerReferences, inbox.Finalizers = nil, nil, nil
	inbox.Annotations = map[string]string{ // A change triggers a reconcile.
		v1alpha1.RequestAnnotation:     policy.RequestID(inbox),
		v1alpha1.AcknowledgeAnnotation: fmt.Sprintf("%.100s", inbox.Annotations[v1alpha1.AcknowledgeAnnotation]),
	}
	var observed []v1alpha1.Transport
	for i := range inbox.Spec.Transports {
		if t := &inbox.Spec.Transports[i]; t.Observe != nil {
			observed = append(observed, v1alpha1.Transport{Name: t.Name, Type: t.Type, Observe: t.Observe})
		}
	}
	inbox.Spec = v1alpha1.MessagingInboxSpec{Database: inbox.Spec.Database, Transports: observed}
	inbox.Status = v1alpha1.MessagingInboxStatus{Schema: inbox.Status.Schema}
	if schema := inbox.Status.Schema; schema != nil {
		inbox.Status.Schema = &v1alpha1.SchemaStatus{TableID: schema.TableID}
	}
}
