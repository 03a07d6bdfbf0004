//go:build e2e

package e2e

import (
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

const (
	everyMinute = "pruning: {schedule: '* * * * *'}\n"
	safe        = "transports: [{name: orders, type: amqp}]\n"
	// keptFor is the default period, which precedes Symfony's 7d.
	keptFor = 162 * time.Hour
	// 1000 expired records, 10 that expire in an hour, and 100 new ones.
	records = `INSERT INTO messenger_inbox SELECT 'orders', 'old-' || n, (now() AT TIME ZONE 'utc') - interval '163 hours'
			FROM generate_series(1, 1000) n;
		INSERT INTO messenger_inbox SELECT 'orders', 'edge-' || n, (now() AT TIME ZONE 'utc') - interval '161 hours'
			FROM generate_series(1, 10) n;
		INSERT INTO messenger_inbox SELECT 'orders', 'new-' || n, (now() AT TIME ZONE 'utc') FROM generate_series(1, 100) n`
)

func TestPrune_DeletesAndReportsExpiredRecords(t *testing.T) {
	t.Parallel()
	app := newTeam(t)
	app.apply(t, safe+everyMinute)
	app.awaitReady(t)
	app.execute(t, records)

	inbox := app.await(t, "a run that deleted records", func(inbox *v1alpha1.MessagingInbox) bool {
		return inbox.Status.Pruning != nil && inbox.Status.Pruning.RowsDeleted > 0
	})
	if deleted := inbox.Status.Pruning.RowsDeleted; deleted != 1000 {
		t.Errorf("rowsDeleted = %d, want 1000", deleted)
	}
	run := inbox.Status.Pruning.LastRun
	if run.Result != v1alpha1.RunDone || run.RowsDeleted != 1000 {
		t.Errorf("lastRun = %+v", run)
	}
	if age := run.CompletedAt.Sub(run.Cutoff.Time); age < keptFor || age > keptFor+time.Hour {
		t.Errorf("the cutoff lies %s before the end of the run, want %s", age, keptFor)
	}
	if left := app.countRecords(t); left != 110 {
		t.Errorf("%d records are left, want 110", left)
	}
	if old := app.count(t, "SELECT count(*) FROM messenger_inbox WHERE message_id LIKE 'old-%'"); old != 0 {
		t.Errorf("%d expired records are left", old)
	}
	app.awaitCondition(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	if logs := kubectl(t, "-n", app.namespace, "logs", "job/"+run.Job); !strings.Contains(logs, `"rowsDeleted":1000`) {
		t.Errorf("the pod's log is %q", logs)
	}
	// The column REASON also says Succeeded, so find the value by its header's offset.
	header, row, _ := strings.Cut(kubectl(t, "-n", app.namespace, "get", "inbox", "orders"), "\n")
	if column := strings.Index(header, "PRUNING"); column < 0 || !strings.HasPrefix(row[column:], "Succeeded") {
		t.Errorf("kubectl get prints no Succeeded under PRUNING:\n%s\n%s", header, row)
	}
}

func TestPrune_WaitsForDeletePrivilege(t *testing.T) {
	t.Parallel()
	app := newTeam(t)
	pruner := pgtest.NewRole(t, app.url)
	app.putSecret(t, "pruner", viaService(t, pruner.URL))
	app.apply(t, safe+"pruning: {schedule: '* * * * *', suspend: true}\n"+
		"database: {secretRef: {name: database}, pruningSecretRef: {name: pruner}}")
	app.awaitReady(t)
	app.execute(t, records)
	app.execute(t, pruner.In("GRANT SELECT, INSERT, UPDATE ON messenger_inbox TO {role}"))
	app.apply(t, safe+everyMinute+"database: {secretRef: {name: database}, pruningSecretRef: {name: pruner}}")

	denied := app.awaitCondition(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionFalse, v1alpha1.ReasonPermissionDenied)
	got := meta.FindStatusCondition(denied.Status.Conditions, v1alpha1.ConditionPruningHealthy).Message
	if !strings.Contains(got, pruner.In(`GRANT DELETE ON "public"."messenger_inbox" TO "{role}"`)) {
		t.Errorf("the condition = %q, want the GRANT statement", got)
	}
	if jobs := kubectl(t, "-n", app.namespace, "get", "jobs", "-o", "name"); jobs != "" {
		t.Errorf("there are Jobs that can only fail: %s", jobs)
	}
	app.execute(t, pruner.In("GRANT DELETE ON messenger_inbox TO {role}"))
	healthy := app.awaitCondition(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	if deleted := healthy.Status.Pruning.RowsDeleted; deleted != 1000 {
		t.Errorf("rowsDeleted = %d, want 1000", deleted)
	}
}

func TestPrune_WaitsForSafeRetention(t *testing.T) {
	t.Parallel()
	app := newTeam(t)
	unsafe := "transports: [{name: orders, type: amqp, failureTransport: failed}, " +
		"{name: failed, type: doctrine, inbox: false, scan: false, redelivery: {maxAge: 336h}}]\n"
	app.apply(t, unsafe+everyMinute+"retention: {period: 168h, applicationPeriod: 1000h}")
	app.awaitCondition(t, v1alpha1.ConditionRetentionSafe, metav1.ConditionFalse, v1alpha1.ReasonTooShort)
	app.awaitCondition(t, v1alpha1.ConditionSchemaReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
	app.execute(t, records)

	time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(65 * time.Second))) // a tick passes
	var jobs batchv1.JobList
	must.Succeed(t, kube.List(t.Context(), &jobs, client.InNamespace(app.namespace)))
	if len(jobs.Items) != 0 {
		t.Errorf("%d Jobs were created while the retention was unsafe", len(jobs.Items))
	}
	if left := app.countRecords(t); left != 1110 {
		t.Errorf("%d records are left of 1110", left)
	}
	described := kubectl(t, "-n", app.namespace, "describe", "inbox", "orders")
	must.Contain(t, described, "TooShort", "Set spec.retention.period to")
	app.apply(t, unsafe+everyMinute+"retention: {period: 1000h, applicationPeriod: 1000h}")
	app.awaitReady(t)
	if run := app.awaitRun(t); run.Result != v1alpha1.RunDone || run.RowsDeleted != 0 {
		t.Errorf("lastRun = %+v", run)
	}
}

func TestJob_AppliesPodSettings(t *testing.T) {
	t.Parallel()
	app := newTeam(t)
	app.apply(t, safe+`
pruning:
  schedule: '* * * * *'
job:
  podLabels: {cost-centre: orders}
  podAnnotations: {example.com/note: kept}
  resources: {requests: {cpu: 20m}, limits: {memory: 64Mi}}
  nodeSelector: {kubernetes.io/os: linux}
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms: [{matchExpressions: [{key: example.com/spot, operator: DoesNotExist}]}]
  tolerations: [{key: batch, operator: Exists}]`)
	run := app.awaitRun(t)
	if run.Result != v1alpha1.RunDone {
		t.Errorf("lastRun = %+v", run)
	}
	var pods corev1.PodList
	must.Succeed(t, kube.List(t.Context(), &pods, client.InNamespace(app.namespace),
		client.MatchingLabels{batchv1.JobNameLabel: run.Job, "cost-centre": "orders"}))
	if len(pods.Items) != 1 {
		t.Fatalf("%d pods with the declared label", len(pods.Items))
	}
	pod := pods.Items[0]
	if pod.Annotations["example.com/note"] != "kept" || pod.Spec.NodeSelector["kubernetes.io/os"] != "linux" ||
		pod.Spec.Affinity == nil || pod.Spec.Affinity.NodeAffinity == nil ||
		pod.Spec.Containers[0].Resources.Limits.Memory().String() != "64Mi" ||
		pod.Spec.Containers[0].Resources.Limits.Cpu().String() != "1" {
		t.Errorf("the pod does not match spec.job: %+v", pod)
	}
	if automount := pod.Spec.AutomountServiceAccountToken; automount == nil || *automount || len(pod.Spec.Volumes) != 1 {
		t.Errorf("want no token and only the Secrets volume, got %+v", pod.Spec.Volumes)
	}
	if text := pod.String(); strings.Contains(text, env.Postgres.Password()) {
		t.Error("the password is in the pod's specification")
	}
}

// The kernel kills a container that exceeds its memory limit.
func TestPrune_DeletesMillionRecordsIn30MiB(t *testing.T) {
	t.Parallel()
	app := newTeam(t)
	app.createExpiredRecords(t, 1_000_000)
	app.apply(t, safe+"pruning: {"+idleSchedule()+"}\njob: {resources: {requests: {memory: 30Mi}, limits: {memory: 30Mi}}}")
	app.awaitReady(t)
	if run := app.prune(t); run.Result != v1alpha1.RunDone || run.RowsDeleted != 1_000_000 {
		t.Errorf("run = %+v", run)
	}
}
