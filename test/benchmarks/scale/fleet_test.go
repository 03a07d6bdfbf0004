//go:build bench

package scale

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

const (
	databases = 200
	// concurrency is the number of parallel requests during setup.
	concurrency = 16
)

// transports is the value of spec.transports.
const transports = `
  - {name: orders, type: amqp, failureTransport: failed}
  - {name: mails, type: redis, failureTransport: failed}
  - {name: failed, type: doctrine, inbox: false, redelivery: {maxAge: 48h}}`

// fleet is a set of resources spread over databases and namespaces, each with its own Secret and table.
type fleet struct {
	kube   client.Client
	server *pgtest.Server
	store  store
	size   int
}

func namespaceOf(n int) string { return fmt.Sprintf("team-%d", n%databases) }
func nameOf(n int) string      { return fmt.Sprintf("orders-%d", n) }

// create creates the databases and resources, and the finished Jobs and pods that pruning leaves behind.
func (f fleet) create(b *testing.B) {
	b.Helper()
	forEach(b, databases, func(ctx context.Context, n int) error {
		if err := f.server.CreateDatabase(ctx, namespaceOf(n)); err != nil {
			return err
		}
		return f.kube.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespaceOf(n)}})
	})
	inboxes := make([]*v1alpha1.MessagingInbox, f.size)
	forEach(b, f.size, func(ctx context.Context, n int) (err error) {
		inboxes[n], err = createInbox(ctx, f.kube, namespaceOf(n), nameOf(n), f.server.URL(namespaceOf(n)))
		return err
	})
	var runs []client.Object
	for run := range jobs.FinishedKept {
		job, pod, err := createFinishedRun(b.Context(), f.kube, inboxes[0], run+1)
		must.Succeed(b, err)
		runs = append(runs, job, pod)
	}
	forEach(b, f.size-1, func(ctx context.Context, n int) error { return f.store.copyRuns(ctx, runs, inboxes[0], inboxes[n+1]) })
}

// createInbox creates a resource with its own Secret and table. Its daily run is about 12 hours
// away, so that no run becomes due during a benchmark. The retention is long enough for daily
// renewal.
func createInbox(ctx context.Context, kube client.Client, namespace, name, url string) (*v1alpha1.MessagingInbox, error) {
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name},
		StringData: map[string]string{"url": url},
	}
	if err := kube.Create(ctx, secret); err != nil {
		return nil, err
	}
	inboxes, err := manifest.Parse("scale", fmt.Appendf(nil, `
apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata: {namespace: %s, name: %s}
spec:
  database: {secretRef: {name: %[2]s}}
  table: {name: %[3]s}
  retention: {period: 720h, applicationPeriod: 720h}
  pruning: {schedule: '0 %[4]d * * *'}
  transports: %[5]s
`, namespace, name, strings.ReplaceAll(name, "-", "_"), time.Now().UTC().Add(12*time.Hour).Hour(), transports))
	if err != nil {
		return nil, err
	}
	return inboxes[0], kube.Create(ctx, inboxes[0])
}

// createFinishedRun creates a completed pruning Job with the given sequence number, and its pod.
func createFinishedRun(
	ctx context.Context, kube client.Client, inbox *v1alpha1.MessagingInbox, number int,
) (*batchv1.Job, *corev1.Pod, error) {
	now := metav1.Now()
	job := jobs.Template{Image: jobImage}.Prune(inbox, runconfig.ForPrune(policy.Evaluate(inbox, &policy.Facts{}, now.Time)))
	job.Name = fmt.Sprintf("%s-prune-%.6s-%d", inbox.Name, inbox.UID, number)
	if err := kube.Create(ctx, job); err != nil {
		return nil, nil, err
	}
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Namespace: job.Namespace, Name: job.Name, Labels: job.Spec.Template.Labels,
		OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(job, batchv1.SchemeGroupVersion.WithKind("Job"))},
	}, Spec: job.Spec.Template.Spec}
	if err := kube.Create(ctx, pod); err != nil {
		return nil, nil, err
	}
	pod.Status = corev1.PodStatus{Phase: corev1.PodSucceeded, ContainerStatuses: []corev1.ContainerStatus{{
		Name: jobs.ContainerName,
		State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{
			Reason: "Completed", FinishedAt: now, Message: `{"result":"Done","rowsDeleted":0,"durationSeconds":0.1}`,
		}},
	}}}
	if err := kube.Status().Update(ctx, pod); err != nil {
		return nil, nil, err
	}
	job.Status = batchv1.JobStatus{StartTime: &now, CompletionTime: &now, Succeeded: 1, Conditions: []batchv1.JobCondition{
		{Type: batchv1.JobSuccessCriteriaMet, Status: corev1.ConditionTrue, LastTransitionTime: now},
		{Type: batchv1.JobComplete, Status: corev1.ConditionTrue, LastTransitionTime: now},
	}}
	return job, pod, kube.Status().Update(ctx, job)
}

// forEach calls do concurrently for each n in [0, count), and stops the benchmark if any call fails.
func forEach(b *testing.B, count int, do func(context.Context, int) error) {
	b.Helper()
	var group sync.WaitGroup
	slots := make(chan struct{}, concurrency)
	for n := range count {
		slots <- struct{}{}
		group.Go(func() {
			defer func() { <-slots }()
			if err := do(b.Context(), n); err != nil {
				b.Error(err)
			}
		})
	}
	if group.Wait(); b.Failed() {
		b.FailNow()
	}
}
