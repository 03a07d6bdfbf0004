//go:build integration

package controllers

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/controllers/jobs"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/internal/run/runner"
	"github.com/messaginginbox/operator/internal/standalone"
	"github.com/messaginginbox/operator/test/support/apiserver"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
	"github.com/messaginginbox/operator/test/symfony"
)

// awaitParity is like await, but also requires that inbox check reaches the same verdict. Use it
// unless the scenario depends on history or on another role, which inbox check cannot see.
func awaitParity(
	t *testing.T, inbox *v1alpha1.MessagingInbox, conditionType string, status metav1.ConditionStatus, reason string,
	wantText ...string,
) *v1alpha1.MessagingInbox {
	t.Helper()
	var reconciled, checked *v1alpha1.MessagingInbox
	// The controller's other conditions can lag behind by a reconcile.
	if !wait.Within(time.Minute, time.Second, func() bool {
		reconciled = await(t, inbox, conditionType, status, reason, wantText...)
		checked = runCheck(t, reconciled)
		return verdictOf(reconciled, conditionType) == verdictOf(checked, conditionType)
	}) {
		t.Fatalf("the verdicts differ.\nController:\n%s%s\ninbox check:\n%s%s",
			describe(reconciled), verdictOf(reconciled), describe(checked), verdictOf(checked))
	}
	return reconciled
}

func awaitReadyParity(t *testing.T, inbox *v1alpha1.MessagingInbox) *v1alpha1.MessagingInbox {
	t.Helper()
	return awaitParity(t, inbox, v1alpha1.ConditionReady, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
}

// verdictOf formats the status and reason of Ready, of the pruning gates and of further conditions.
func verdictOf(inbox *v1alpha1.MessagingInbox, further ...string) string {
	var verdict strings.Builder
	for _, conditionType := range append([]string{
		v1alpha1.ConditionReady, v1alpha1.ConditionStalled,
		v1alpha1.ConditionDatabaseReachable, v1alpha1.ConditionSchemaReady, v1alpha1.ConditionRetentionSafe,
		v1alpha1.ConditionRecordsProtected,
	}, further...) {
		if found := meta.FindStatusCondition(inbox.Status.Conditions, conditionType); found != nil {
			if found.Type == v1alpha1.ConditionRecordsProtected && found.Reason == v1alpha1.ReasonNotInspected {
				found = new(policy.RecordsProtected(nil)) // inbox check cannot know of an earlier connection.
			}
			fmt.Fprintf(&verdict, "%s=%s/%s ", found.Type, found.Status, found.Reason)
		}
	}
	return verdict.String()
}

// runCheck evaluates the resource as inbox check does, with its Secrets as environment variables.
func runCheck(t *testing.T, inbox *v1alpha1.MessagingInbox) *v1alpha1.MessagingInbox {
	t.Helper()
	spec, env := &inbox.Spec, runconfig.Env{}
	export := func(variable, name, key string) {
		secret := &corev1.Secret{}
		err := kube.Get(t.Context(), client.ObjectKey{Namespace: inbox.Namespace, Name: name}, secret)
		must.Succeed(t, client.IgnoreNotFound(err))
		env[variable] = string(secret.Data[key])
	}
	exportAll := func(prefix string, url, ca *v1alpha1.SecretKeyReference, certificate *v1alpha1.ClientCertificateReference) {
		if url != nil {
			export(prefix+runconfig.URLSuffix, url.Name, cmp.Or(url.Key, "url"))
			export(prefix+runconfig.SentinelPasswordSuffix, url.Name, "sentinel-password")
		}
		if ca != nil {
			export(prefix+runconfig.CASuffix, ca.Name, cmp.Or(ca.Key, "ca.crt"))
		}
		if certificate != nil {
			export(prefix+runconfig.CertificateSuffix, certificate.Name, "tls.crt")
			export(prefix+runconfig.KeySuffix, certificate.Name, "tls.key")
		}
	}
	database := spec.Database
	exportAll(runconfig.DatabasePrefix, &database.SecretRef, database.CASecretRef, database.ClientCertificateSecretRef)
	for _, q := range runconfig.Queues(spec) {
		exportAll(q.EnvPrefix, q.Spec.SecretRef, q.Spec.CASecretRef, q.Spec.ClientCertificateSecretRef)
	}
	return standalone.Manifests(t.Context(), []*v1alpha1.MessagingInbox{inbox}, env)[0].MessagingInbox
}

func TestParity_Declarations(t *testing.T) {
	t.Parallel()
	for reason, spec := range map[string]string{
		v1alpha1.ReasonNothingProtected: "transports: [{name: orders, type: amqp, inbox: false}]",
		v1alpha1.ReasonTooShort:         "retention: {period: 1h}",
		v1alpha1.ReasonUnbounded: "transports: [{name: a, type: amqp, failureTransport: f}, " +
			"{name: f, type: amqp, inbox: false}]",
	} {
		t.Run(reason, func(t *testing.T) {
			inbox := createManaged(t, pgtest.Shared(t).NewDatabase(t), spec)
			awaitParity(t, inbox, v1alpha1.ConditionReady, metav1.ConditionFalse, reason)
		})
	}
}

func TestParity_Renewal(t *testing.T) {
	t.Parallel()
	const (
		maxAge = "redelivery: {maxAge: 48h}, queue: {name: failed}"
		ready  = "Ready=True/Succeeded"
		// Only a stored scan makes the condition True.
		pending, renewed = "RecordsRenewed=Unknown/Pending", "RecordsRenewed=True/Succeeded"
	)
	for name, test := range map[string]struct {
		failed, sql string
		want        []string
	}{
		"old message without maxAge": {"", "", []string{ready, pending}},
		"beyond maxAge":              {maxAge, "", []string{ready, pending}},
		"renewal off":                {"scan: false", "", []string{"Ready=False/Unbounded"}},
		"renewal off, beyond maxAge": {"scan: false, " + maxAge, "", []string{ready, "RecordsProtected=True/Succeeded"}},
		"role without UPDATE": {
			"", "REVOKE UPDATE ON messenger_inbox FROM {role}", []string{"Ready=False/PermissionDenied"},
		},
		"missing queue table": {"", "DROP TABLE messenger_messages", []string{ready, "False/RenewalIncomplete"}},
		"unreadable id": {
			"", "UPDATE messenger_messages SET headers = '[]', body = 'x'", []string{ready, "False/UnreadableMessages"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			url := pgtest.Shared(t).NewDatabase(t)
			role := pgtest.NewRole(t, url, symfony.InboxTable, symfony.InboxIndex, symfony.MessagesTable,
				`INSERT INTO messenger_inbox VALUES ('orders', '1', now() - interval '40 days')`,
				`INSERT INTO messenger_messages (headers, body, queue_name, created_at, available_at)
					VALUES ('{"message_id":"1"}', '{}', 'failed', now() - interval '40 days', now() - interval '40 days')`,
				`GRANT ALL ON messenger_inbox, messenger_messages TO {role};`+test.sql)
			inbox := createManaged(t, role.URL, `transports: [{name: orders, type: doctrine, failureTransport: failed},
    {name: failed, type: doctrine, inbox: false, `+test.failed+`}]`)

			// inbox check predicts the state after the first Job.
			predicted := runCheck(t, inbox)
			want := verdictOf(predicted, v1alpha1.ConditionRecordsRenewed)
			must.Contain(t, want, test.want...)
			if policy.Renews(&inbox.Spec, 0) && meta.IsStatusConditionTrue(predicted.Status.Conditions, v1alpha1.ConditionSchemaReady) {
				want = strings.Replace(want, pending, renewed, 1)
				var list []batchv1.Job
				wait.Until(t, "a Job is created", func() bool {
					list = listJobs(t, inbox, jobs.Prune)
					return len(list) > 0
				})
				env := runconfig.Env{runconfig.DatabasePrefix + runconfig.URLSuffix: role.URL}.ForCLI(v1alpha1.DatabaseSpec{})
				report := must.Get(runner.Prune(t.Context(), configOf(t, &list[0]), env, nil)).Or(t)
				apiserver.FinishJob(t, kube, &list[0], 0, string(must.Get(report.JSON()).Or(t)))
			}
			if !wait.Within(time.Minute, 50*time.Millisecond, func() bool {
				inbox = get(t, inbox)
				return verdictOf(inbox, v1alpha1.ConditionRecordsRenewed) == want
			}) {
				t.Fatalf("inbox check predicted %s, but the controller reports\n%s", want, describe(inbox))
			}
			checked := runCheck(t, inbox)
			must.Equal(t, verdictOf(checked, v1alpha1.ConditionRecordsRenewed), verdictOf(predicted, v1alpha1.ConditionRecordsRenewed))
			must.Equal(t, verdictOf(inbox, v1alpha1.ConditionCoverageComplete),
				verdictOf(checked, v1alpha1.ConditionCoverageComplete))
			if required := inbox.Status.Retention.Required; required != nil {
				must.Equal(t, *checked.Status.Retention.Required, *required)
			}
		})
	}
}
