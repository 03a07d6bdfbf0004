//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/test/support/environment"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/wait"
	"github.com/messaginginbox/operator/test/symfony"
)

// The namespace has no MessagingInbox, so the operator takes no part.
func TestCronJob_RunsAsDocumented(t *testing.T) {
	t.Parallel()
	app := newTeam(t)
	app.createExpiredRecords(t, 10)
	app.execute(t, "UPDATE messenger_inbox SET consumer = 'async'")
	app.execute(t, symfony.MessagesTable)
	headers, body := symfony.PHP("1")
	app.execute(t, `INSERT INTO messenger_messages (queue_name, headers, body, created_at)
		VALUES ('failed', $1, $2, now() - interval '40 days')`, headers, body)
	must.Succeed(t, env.PutSecret(t.Context(), app.namespace, "database", "DATABASE_URL", app.serviceURL))

	file := filepath.Join(t.TempDir(), "inbox.yaml")
	must.Succeed(t, os.WriteFile(file, []byte(codeBlock(t, prepareGuide, "apiVersion: messaginginbox.dev/")), 0o600))
	create := strings.Fields(strings.Replace(codeBlock(t, cronGuide, "kubectl create"), "inbox.yaml", file, 1))
	kubectl(t, append([]string{"-n", app.namespace}, create[1:]...)...)
	image := kubectl(t, "-n", environment.Namespace, "get", "deployment/messaging-inbox-manager",
		"-o", "jsonpath={.spec.template.spec.containers[0].image}")
	cronJob := regexp.MustCompile(`image: \S+`).ReplaceAllLiteralString(codeBlock(t, cronGuide, "apiVersion: batch/v1"), "image: "+image)
	must.Succeed(t, env.Apply(t.Context(), app.namespace, cronJob))
	// Start a Job now instead of waiting for the schedule.
	kubectl(t, "-n", app.namespace, "patch", "cronjob/inbox", "-p", `{"spec": {"suspend": true}}`)
	kubectl(t, "-n", app.namespace, "create", "job", "first", "--from=cronjob/inbox")

	var job batchv1.Job
	wait.Within(timeout, 200*time.Millisecond, func() bool {
		must.Succeed(t, kube.Get(t.Context(), client.ObjectKey{Namespace: app.namespace, Name: "first"}, &job))
		return job.Status.Succeeded+job.Status.Failed > 0
	})
	if job.Status.Succeeded == 0 {
		logs, _ := env.Kubectl(t.Context(), "-n", app.namespace, "logs", "job/first")
		t.Fatalf("the Job did not succeed:\n%s\n%s", logs, kubectl(t, "-n", app.namespace, "describe", "job,pod"))
	}
	must.Equal(t, app.text(t, `SELECT coalesce(string_agg(message_id, ' '), '') FROM messenger_inbox
		WHERE consumer = 'async' AND handled_at > now() - interval '7 days'`), "1", "renewed records")
}
