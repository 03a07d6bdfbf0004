package controllers

import (
	"context"
	"slices"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

// kubectl writes the values of a Secret into an annotation.
func TestCache_DropsSecretData(t *testing.T) {
	secret := &metav1.PartialObjectMetadata{
		ObjectMeta: metav1.ObjectMeta{
			Name: "database", Annotations: map[string]string{corev1.LastAppliedConfigAnnotation: "password"},
		},
	}
	if trim(t, secret); secret.Name != "database" || secret.Annotations != nil {
		t.Errorf("cached Secret = %+v, want a name and no annotations", secret)
	}
}

// The index finds a resource by each Secret of its database. Only runs read the Secret of a queue.
func TestCache_KeepsIndexedFields(t *testing.T) {
	inbox := &v1alpha1.MessagingInbox{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "orders", UID: "1", Generation: 3}}
	inbox.Spec.Database.SecretRef.Name = "database"
	inbox.Spec.Database.PruningSecretRef = &v1alpha1.SecretKeyReference{Name: "pruning"}
	inbox.Spec.Transports = []v1alpha1.Transport{
		{Name: "failed", Queue: &v1alpha1.QueueSpec{SecretRef: &v1alpha1.SecretKeyReference{Name: "redis"}}},
	}
	inbox.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady}}
	trim(t, inbox)
	if got, want := secretsOf(inbox), []string{"database", "pruning"}; !slices.Equal(got, want) {
		t.Errorf("index keys = %q, want %q", got, want)
	}
	if inbox.Generation != 3 || inbox.UID != "1" || inbox.Spec.Transports != nil || inbox.Status.Conditions != nil {
		t.Errorf("unexpected cached resource: %+v", inbox)
	}
}

func TestPaged_RequestsAndTrimsOnePage(t *testing.T) {
	var requested metav1.ListOptions
	source := paged(&toolscache.ListWatch{ListWithContextFunc: func(_ context.Context, o metav1.ListOptions) (runtime.Object, error) {
		requested = o
		job := batchv1.Job{ObjectMeta: metav1.ObjectMeta{Name: "prune"}, Spec: batchv1.JobSpec{BackoffLimit: new(int32(2))}}
		return &batchv1.JobList{ListMeta: metav1.ListMeta{Continue: "next"}, Items: []batchv1.Job{job}}, nil
	}})
	page, _ := must.Get(source.ListWithContext(t.Context(), metav1.ListOptions{ResourceVersion: "0", Limit: 500})).Or(t).(*batchv1.JobList)
	must.Equal(t, requested, metav1.ListOptions{Limit: 500})
	must.Equal(t, page.Continue, "next")
	must.Equal(t, page.Items[0].Name, "prune")
	must.Equal(t, page.Items[0].Spec.BackoffLimit, nil)
}

func trim[T client.Object](t *testing.T, object T) T {
	t.Helper()
	return must.Get(trimForCache(object)).Or(t).(T) //nolint:errcheck,forcetypeassert // a test may panic
}
