package controllers

import (
	"context"
	"fmt"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// podWatch is a Reflector store that handles events of pruning pods without retaining the pods,
// which would use as much memory as the Jobs.
type podWatch struct {
	// shouldReport reports whether an existing pod is the only source of its report.
	shouldReport func(*corev1.Pod) bool
	// take records a pod's report.
	take func(*corev1.Pod)
}

// Add handles a new pod.
func (w podWatch) Add(object any) error { return w.Update(object) }

// Update handles a changed pod.
func (w podWatch) Update(object any) error {
	if pod, isPod := object.(*corev1.Pod); isPod && w.shouldReport(pod) {
		w.take(pod)
	}
	return nil
}

// Delete handles the final state of a deleted pod.
func (w podWatch) Delete(object any) error {
	if pod, isPod := object.(*corev1.Pod); isPod {
		w.take(pod)
	}
	return nil
}

// Replace handles a full list of pods.
func (w podWatch) Replace(objects []any, _ string) error {
	for _, object := range objects {
		_ = w.Update(object) // never fails
	}
	return nil
}

// Resync is a no-op.
func (podWatch) Resync() error { return nil }

// Transformer reduces most pods to their name, because the Reflector buffers the whole list.
func (w podWatch) Transformer() cache.TransformFunc {
	return func(object any) (any, error) {
		if pod, isPod := object.(*corev1.Pod); isPod && !w.shouldReport(pod) {
			return &metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name}, nil
		}
		return object, nil
	}
}

// finishedPodSource returns an event source that saves a finished pruning pod's report if the pod
// or its Job was deleted. Otherwise the Job's completion triggers a reconcile, which reads the pod.
func (r *Reconciler) finishedPodSource(operator ctrl.Manager) (source.Source, error) {
	kube, err := client.NewWithWatch(operator.GetConfig(), client.Options{
		HTTPClient: operator.GetHTTPClient(), Scheme: operator.GetScheme(), Mapper: operator.GetRESTMapper(),
	})
	if err != nil {
		return nil, fmt.Errorf("making the client that watches pods: %w", err)
	}
	namespaces := r.Namespaces
	if len(namespaces) == 0 {
		namespaces = []string{metav1.NamespaceAll}
	}
	return source.Func(func(ctx context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
		store := podWatch{
			shouldReport: func(pod *corev1.Pod) bool { return terminationOf(pod) != nil && !r.hasJobOf(ctx, pod) },
			take:         func(pod *corev1.Pod) { r.recordPod(ctx, pod, queue) },
		}
		for _, namespace := range namespaces {
			go cache.NewReflector(pruningPods(kube, namespace), &corev1.Pod{}, store, 0).RunWithContext(ctx)
		}
		return nil
	}), nil
}

func pruningPods(kube client.WithWatch, namespace string) cache.ListerWatcher {
	listOptions := func(options metav1.ListOptions) []client.ListOption {
		return []client.ListOption{
			&client.ListOptions{Namespace: namespace, Limit: options.Limit, Continue: options.Continue, Raw: &options},
			client.MatchingLabels{LabelManagedBy: ManagedBy, labelPurpose: purposePrune},
		}
	}
	return &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			pods := &corev1.PodList{}
			return pods, kube.List(ctx, pods, listOptions(options)...)
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			return kube.Watch(ctx, &corev1.PodList{}, listOptions(options)...)
		},
	}
}

// hasJobOf reports whether the pod's Job is in the cache.
func (r *Reconciler) hasJobOf(ctx context.Context, pod *corev1.Pod) bool {
	var job batchv1.Job
	err := r.Client.Get(ctx, client.ObjectKey{Namespace: pod.Namespace, Name: pod.Labels[batchv1.JobNameLabel]}, &job)
	return err == nil && job.UID == jobUIDOf(pod)
}

// recordPod enqueues the resource of a finished pod. Labels can be forged, so a pod counts only
// for an existing resource in its own namespace.
func (r *Reconciler) recordPod(
	ctx context.Context, pod *corev1.Pod, queue workqueue.TypedRateLimitingInterface[reconcile.Request],
) {
	var inboxes v1alpha1.MessagingInboxList
	if err := r.Client.List(ctx, &inboxes, client.InNamespace(pod.Namespace)); err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "finding the resource of a pod", "pod", client.ObjectKeyFromObject(pod))
		return
	}
	trimPod(pod)
	for i := range inboxes.Items {
		if inbox := &inboxes.Items[i]; r.pods.remember(inbox, pod) {
			queue.Add(reconcile.Request{NamespacedName: client.ObjectKeyFromObject(inbox)})
		}
	}
}
