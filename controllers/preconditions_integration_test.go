//go:build integration

package controllers

import (
	"context"
	"errors"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestPreconditions_SuggestsBusinessKeyIndex(t *testing.T) {
	t.Parallel()
	target := pgtest.Shared(t).NewDatabase(t)
	pgtest.ExecuteAt(t, target, "CREATE TABLE payments (attempt text NOT NULL)")
	inbox := createManaged(t, target, "businessKeys: [{table: payments, columns: [attempt]}]")

	broken := awaitParity(t, inbox, v1alpha1.ConditionReady, metav1.ConditionFalse, v1alpha1.ReasonBusinessKeyMissing)
	mustMention(t, broken, v1alpha1.ConditionBusinessKeysEnforced,
		`CREATE UNIQUE INDEX CONCURRENTLY ON "public"."payments" ("attempt")`)
	pgtest.ExecuteAt(t, target, `CREATE UNIQUE INDEX CONCURRENTLY ON "public"."payments" ("attempt")`)
	awaitReadyParity(t, inbox)
}

func TestPreconditions_UnprotectedTransportOnlyWarns(t *testing.T) {
	t.Parallel()
	inbox := createManaged(t, pgtest.Shared(t).NewDatabase(t),
		"transports: [{name: orders, type: amqp}, {name: reports, type: amqp, batchHandlers: true}]")
	mustMention(t, awaitReadyParity(t, inbox), v1alpha1.ConditionReady, "warning in CoverageComplete")
}

// failingSecretReader fails to read one Secret, as during a brief API server outage or while a role
// is recreated.
type failingSecretReader struct {
	client.Reader
	secret string
	err    error
}

func (d failingSecretReader) Get(
	ctx context.Context, key client.ObjectKey, into client.Object, options ...client.GetOption,
) error {
	if _, isSecret := into.(*corev1.Secret); isSecret && key.Name == d.secret {
		return d.err
	}
	return d.Reader.Get(ctx, key, into, options...)
}

// While the pruning role's Secret is temporarily unreadable, an active run continues and no new run
// starts.
func TestPreconditions_TransientSecretErrorKeepsRun(t *testing.T) {
	t.Parallel()
	for wantText, err := range map[string]error{
		"Secret pruning could not be read": apierrors.NewServiceUnavailable("etcd has no leader"),
		"The manager may not read Secret pruning": apierrors.NewForbidden(corev1.Resource("secrets"), "pruning",
			errors.New("the ClusterRole was not found")),
	} {
		t.Run(wantText, func(t *testing.T) {
			s := newHarness(t,
				"database: {secretRef: {name: database}, pruningSecretRef: {name: pruning}}\n"+
					"  pruning: {schedule: '* * * * *'}")
			putSecretValues(t, s.inbox.Namespace, "pruning", map[string]string{"url": s.target(t)})
			s.step(t)
			job := s.mustHaveJobs(t, 1)[0]
			s.Live = failingSecretReader{kube, "pruning", err}
			s.advance(t, time.Minute)
			must.Equal(t, s.mustHaveJobs(t, 1)[0].Name, job.Name, "active Job while the Secret is unreadable")
			mustMention(t, s.inbox, v1alpha1.ConditionPruningHealthy, wantText)
		})
	}
}
