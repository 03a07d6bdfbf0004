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

// podWatch hears of the pods of pruning Jobs, and keeps none of them: each Job leaves one, and they
// would take as much memory as the Jobs. It is the store of a Reflector, which goes on where its watch
// broke off, or lists all pods again.
type podWatch struct {
	// isNews says whether a pod that is there tells what nobody else does.
	isNews func(*corev1.Pod) bool
	// take takes up what a pod told.
	take func(*corev1.Pod)
}

// Add hears of a new pod.
func (w podWatch) Add(object any) error { return w.Update(object) }

// Update hears of a pod that changed.
func (w podWatch) Update(object any) error {
	if pod, isPod := object.(*corev1.Pod); isPod && w.isNews(pod) {
		w.take(pod)
	}
	return nil
}

// Delete hears of a pod that is gone, as it was at last.
func (w podWatch) Delete(object any) error {
	if pod, isPod := object.(*corev1.Pod); isPod {
		w.take(pod)
	}
	return nil
}

// Replace hears of all pods.
func (w podWatch) Replace(objects []any, _ string) error {
	for _, object := range objects {
		_ = w.Update(object) // never fails
	}
	return nil
}

// Resync has nothing to do.
func (podWatch) Resync() error { return nil }

// Transformer leaves of most pods only the name: the Reflector collects a whole list before it is told.
func (w podWatch) Transformer() cache.TransformFunc {
	return func(object any) (any, error) {
		if pod, isPod := object.(*corev1.Pod); isPod && !w.isNews(pod) {
			return &metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name}, nil
		}
		return object, nil
	}
}

// endsOfPods keeps what a pruning pod told when it ended, if its Job is gone or the pod itself is.
// Otherwise the end of the Job has the resource reconciled, which reads the pod.
func (r *Reconciler) endsOfPods(operator ctrl.Manager) (source.Source, error) {
	kube, err := client.NewWithWatch(operator.GetConfig(), client.Options{HTTPClient: operator.GetHTTPClient(), Scheme: operator.GetScheme(), Mapper: operator.GetRESTMapper()})
	if err != nil {
		return nil, fmt.Errorf("making the client that watches pods: %w", err)
	}
	namespaces := r.Namespaces
	if len(namespaces) == 0 {
		namespaces = []string{metav1.NamespaceAll}
	}
	return source.Func(func(ctx context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
		heard := podWatch{
			isNews: func(pod *corev1.Pod) bool { return terminationOf(pod) != nil && !r.hasJobOf(ctx, pod) },
			take:   func(pod *corev1.Pod) { r.takeUpPod(ctx, pod, queue) },
		}
		for _, namespace := range namespaces {
			go cache.NewReflector(pruningPods(kube, namespace), &corev1.Pod{}, heard, 0).RunWithContext(ctx)
		}
		return nil
	}), nil
}

func pruningPods(kube client.WithWatch, namespace string) cache.ListerWatcher {
	ofInterest := func(options metav1.ListOptions) []client.ListOption {
		return []client.ListOption{
			&client.ListOptions{Namespace: namespace, Limit: options.Limit, Continue: options.Continue, Raw: &options},
			client.MatchingLabels{LabelManagedBy: ManagedBy, labelPurpose: purposePrune},
		}
	}
	return &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			pods := &corev1.PodList{}
			return pods, kube.List(ctx, pods, ofInterest(options)...)
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			return kube.Watch(ctx, &corev1.PodList{}, ofInterest(options)...)
		},
	}
}

// hasJobOf says whether the Job that made a pod is there.
func (r *Reconciler) hasJobOf(ctx context.Context, pod *corev1.Pod) bool {
	var job batchv1.Job
	err := r.Client.Get(ctx, client.ObjectKey{Namespace: pod.Namespace, Name: pod.Labels[batchv1.JobNameLabel]}, &job)
	return err == nil && job.UID == jobUIDOf(pod)
}

// takeUpPod has the resource of a pod that ended reconciled. Anybody who may create pods can write our
// labels on one: it tells of a resource of its own namespace only, and of one that is gone nothing is kept.
func (r *Reconciler) takeUpPod(ctx context.Context, pod *corev1.Pod, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) {
	var inboxes v1alpha1.MessagingInboxList
	if err := r.Client.List(ctx, &inboxes, client.InNamespace(pod.Namespace)); err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "finding the resource of a pod", "pod", client.ObjectKeyFromObject(pod))
		return
	}
	endOnly(pod)
	for i := range inboxes.Items {
		if inbox := &inboxes.Items[i]; r.pods.remember(inbox, pod) {
			queue.Add(reconcile.Request{NamespacedName: client.ObjectKeyFromObject(inbox)})
		}
	}
}
