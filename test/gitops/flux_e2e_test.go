//go:build e2e

package gitops

import (
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/environment"
	"github.com/messaginginbox/operator/test/support/manifests"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
	"github.com/messaginginbox/operator/test/symfony"
)

// Objects, as kubectl arguments.
const (
	operatorSync = "-n flux-system kustomization/messaging-inbox-operator"
	databaseSync = "-n flux-system kustomization/shop-database"
	inboxSync    = "-n flux-system kustomization/shop-inbox"
	workersSync  = "-n flux-system kustomization/shop-workers"
	manager      = "-n " + environment.Namespace + " deployment/messaging-inbox-manager"
	shopInbox    = "-n shop messaginginbox/shop"
	shopWorkers  = "-n shop deployment/workers"
)

const warningReasons = "{.status.warnings[*].reason}"

const inboxManifest = `apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata: {name: shop, namespace: shop}
spec:
  database:
    secretRef: {name: database}
  migration: {policy: Verify}
  transports:
  - {name: async, type: doctrine, failureTransport: failed}
  - {name: failed, type: doctrine, inbox: false}
  %s
`

// The node has no PHP image, so the test runs the migration's SQL while this Job waits for a node
// label. The Job then runs a command of the operator's image that exits with 0.
const migrationManifest = `apiVersion: batch/v1
kind: Job
metadata:
  name: migration
  namespace: shop
  annotations: {kustomize.toolkit.fluxcd.io/force: enabled}
spec:
  template:
    spec:
      restartPolicy: Never
      nodeSelector: {migration: %q}
      containers:
      - {name: migration, image: %q, imagePullPolicy: IfNotPresent, args: [version]}
`

// Only the rollout matters here, so the workers run the local node's pause image.
const workersManifest = `apiVersion: apps/v1
kind: Deployment
metadata: {name: workers, namespace: shop}
spec:
  selector:
    matchLabels: {app: workers}
  template:
    metadata:
      labels: {app: workers, version: %s}
    spec:
      containers:
      - {name: worker, image: "localhost/pause:dev"}
`

// TestFlux_Rollout runs the unmodified files of config/flux. Each step builds on the previous one.
func TestFlux_Rollout(t *testing.T) {
	c := startCluster(t)
	c.kubectl(t, "create namespace shop")
	must.Succeed(t, c.Postgres.CreateDatabase(t.Context(), "shop"))
	must.Succeed(t, c.Postgres.Exec(t.Context(), "shop", symfony.MessagesTable))
	must.Succeed(t, c.PutSecret(t.Context(), "shop", "database", "url", c.Postgres.URL("shop")))

	step := func(name string, run func(*testing.T)) {
		if !t.Run(name, run) {
			t.FailNow()
		}
	}
	step("installs the operator", c.testInstall)
	step("inbox waits for the migration", c.testMigration)
	step("workers wait for the inbox", c.testOrder)
	step("no drift", c.testNoDrift)
	step("unsafe commit stops the rollout", c.testUnsafeCommit)
	step("revert recovers", c.testRevert)
	step("failed pruning does not block", c.testFailedPruning)
	step("pause does not block", c.testPause)
	step("reverted transport rolls out", c.testRevertedTransport)
	step("raised retention rolls out", c.testRaisedRetention)
}

func (c *cluster) testInstall(t *testing.T) {
	c.write(t, "infrastructure/messaging-inbox-operator/install.yaml", string(must.Get(os.ReadFile(c.Manifest())).Or(t)))
	c.release(t, "v1", "")
	c.kubectl(t, "apply -f ../../config/flux/operator.yaml")
	c.awaitSynced(t, operatorSync)
	must.Equal(t, c.get(t, manager, "{.status.readyReplicas}"), "1")
}

// testMigration stops the operator, so that the migration has to finish without a Ready inbox.
func (c *cluster) testMigration(t *testing.T) {
	label, image := rand.Text(), c.get(t, manager, "{.spec.template.spec.containers[0].image}")
	c.write(t, "apps/shop/database/migration.yaml", fmt.Sprintf(migrationManifest, label, image))
	c.git(t, "add", ".")
	c.git(t, "commit", "-m", "migration")
	c.awaitSynced(t, operatorSync) // A later sync would restart the operator.
	c.kubectl(t, "scale --replicas=0 "+manager)
	c.await(t, "-n "+environment.Namespace+" pods", "{.items}", "[]")
	c.kubectl(t, "apply -f ../../config/flux/application.yaml")
	c.await(t, databaseSync, conditionField("Healthy", "status"), "Unknown")
	c.await(t, inboxSync, conditionField("Ready", "reason"), "DependencyNotReady")
	must.Equal(t, c.kubectl(t, "get --ignore-not-found "+shopInbox), "")

	// Like a Doctrine migration, these statements fail if the table exists.
	must.Succeed(t, c.Postgres.Exec(t.Context(), "shop", symfony.InboxTable))
	must.Succeed(t, c.Postgres.Exec(t.Context(), "shop", symfony.InboxIndex))
	c.kubectl(t, "label nodes --all --overwrite migration="+label)
	c.awaitSynced(t, databaseSync)
}

// testOrder starts with the operator stopped, because Flux must also wait for an inbox that has no
// status yet.
func (c *cluster) testOrder(t *testing.T) {
	c.await(t, inboxSync, conditionField("Healthy", "status"), "Unknown")
	c.requireWorkersBlocked(t)
	must.Equal(t, c.kubectl(t, "get --ignore-not-found "+shopWorkers), "")

	c.kubectl(t, "scale --replicas=1 "+manager)
	c.awaitRollout(t, "v1")
}

func (c *cluster) testNoDrift(t *testing.T) {
	c.await(t, shopInbox, conditionField(v1alpha1.ConditionPruningHealthy, "status"), "True")
	before := c.log(t)
	for _, sync := range []string{operatorSync, inboxSync} {
		c.reconcile(t, sync)
	}
	log := strings.TrimPrefix(c.log(t), before)
	must.Contain(t, log, `"MessagingInbox/shop/shop":"unchanged"`, `messaginginboxes.messaginginbox.dev":"unchanged"`)
	if strings.Contains(log, `"configured"`) || strings.Contains(log, `"created"`) {
		t.Errorf("Flux corrected drift:\n%s", log)
	}
	must.Equal(t, c.get(t, shopInbox, "{.metadata.generation}"), "1")
}

func (c *cluster) testUnsafeCommit(t *testing.T) {
	c.release(t, "v2", "retention: {period: 1h}")
	c.await(t, inboxSync, conditionField("Ready", "message"), "MessagingInbox/shop/shop status: 'Failed'")
	must.Equal(t, c.get(t, shopInbox, conditionField("Ready", "reason")), v1alpha1.ReasonTooShort)
	c.requireWorkersBlocked(t)
	must.Equal(t, c.workersVersion(t), "v1")
}

func (c *cluster) testRevert(t *testing.T) {
	c.git(t, "revert", "--no-edit", "HEAD")
	c.awaitRollout(t, "v1")
}

func (c *cluster) testFailedPruning(t *testing.T) {
	// The Job's container is killed because it exceeds this memory limit.
	const failing = `pruning: {schedule: "* * * * *"}
  job: {resources: {requests: {memory: 4Mi}, limits: {memory: 4Mi}}}`
	reason := conditionField(v1alpha1.ConditionPruningHealthy, "reason")
	c.release(t, "v1", failing)
	c.await(t, shopInbox, reason, v1alpha1.ReasonRunFailed)
	c.release(t, "v3", failing)
	c.awaitRollout(t, "v3")
	must.Equal(t, c.get(t, shopInbox, reason), v1alpha1.ReasonRunFailed)
}

func (c *cluster) testPause(t *testing.T) {
	c.release(t, "v4", "pruning: {suspend: true}")
	c.awaitRollout(t, "v4")
	c.release(t, "v5", "suspend: true")
	c.awaitRollout(t, "v5")
	must.Equal(t, c.get(t, shopInbox, conditionField(v1alpha1.ConditionPruningHealthy, "reason")), v1alpha1.ReasonSuspended)
}

// testRevertedTransport reverts a commit that was rolled out, and that had raised the required retention.
func (c *cluster) testRevertedTransport(t *testing.T) {
	c.release(t, "v6", "")
	c.release(t, "v7", `- {name: newsletter, type: amqp, failureTransport: parked}
  - {name: parked, type: amqp, inbox: false, redelivery: {maxAge: 336h}}
  retention: {period: 720h, applicationPeriod: 720h}`)
	c.awaitRollout(t, "v7")
	must.Equal(t, c.get(t, shopInbox, warningReasons), "")

	c.git(t, "revert", "--no-edit", "HEAD")
	c.awaitRollout(t, "v6")
	must.Equal(t, c.get(t, shopInbox, warningReasons), "")
}

// testRaisedRetention rolls out while old workers still delete records after seven days.
func (c *cluster) testRaisedRetention(t *testing.T) {
	// Each run causes a reconcile, which samples the table.
	const raised = "retention: {period: 720h, applicationPeriod: 8760h}\n  pruning: {schedule: '* * * * *'}"
	database := pgtest.Connect(t, c.Postgres.URL("shop"))
	pgtest.Execute(t, database, `INSERT INTO messenger_inbox
		SELECT 'async', n::text, now() AT TIME ZONE 'utc' - n * interval '1 minute' FROM generate_series(0, 171 * 60) n`)
	c.release(t, "v8", raised)
	c.awaitRollout(t, "v8")
	wait.Within(4*time.Minute, 2*time.Second, func() bool {
		pgtest.Execute(t, database, "DELETE FROM messenger_inbox WHERE handled_at = (SELECT min(handled_at) FROM messenger_inbox)")
		return c.get(t, shopInbox, warningReasons) != ""
	})
	c.release(t, "v9", raised)
	c.awaitRollout(t, "v9")
	must.Equal(t, c.get(t, shopInbox, warningReasons), v1alpha1.ReasonForeignPurge)
}

// release commits a version of the workers, and the inbox with one additional spec field.
func (c *cluster) release(t *testing.T, version, field string) {
	t.Helper()
	c.write(t, "apps/shop/inbox/inbox.yaml", manifests.WithDefaultRetention(fmt.Sprintf(inboxManifest, field)))
	c.write(t, "apps/shop/workers/workers.yaml", fmt.Sprintf(workersManifest, version))
	c.git(t, "add", ".")
	c.git(t, "commit", "-m", version)
}

func (c *cluster) awaitRollout(t *testing.T, version string) {
	t.Helper()
	c.awaitSynced(t, inboxSync)
	c.awaitSynced(t, workersSync)
	must.Equal(t, c.workersVersion(t), version)
}

func (c *cluster) requireWorkersBlocked(t *testing.T) {
	t.Helper()
	c.reconcile(t, workersSync)
	must.Equal(t, c.get(t, workersSync, conditionField("Ready", "reason")), "DependencyNotReady")
}

func (c *cluster) workersVersion(t *testing.T) string {
	t.Helper()
	return c.get(t, shopWorkers, "{.spec.template.metadata.labels.version}")
}
