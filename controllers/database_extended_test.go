//go:build integration && extended

package controllers

import (
	"net/url"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// Each case makes the database unreachable in a different way and then fixes it. The resource must
// report the cause and recover automatically.
func TestDatabase_RecoversFromOutage(t *testing.T) {
	t.Parallel()
	server := pgtest.Shared(t)
	for name, fault := range map[string]struct {
		broken   func(good string) string
		key      string
		reason   string
		wantText []string
		stalled  bool
		retried  bool
	}{
		"no Secret": {
			nil, "url", v1alpha1.ReasonSecretNotFound, []string{"Secret database does not exist"}, false, false,
		},
		"no such key": {
			func(good string) string { return good }, "dsn", v1alpha1.ReasonInvalidSecret,
			[]string{"DATABASE_URL", "name its key"}, false, false,
		},
		"oversized value": {
			func(good string) string { return good + strings.Repeat("a", 32<<10) }, "url",
			v1alpha1.ReasonInvalidSecret, []string{"larger than 32 KiB"}, false, false,
		},
		"not a URL": {
			func(string) string { return "postgresql://[" }, "url", v1alpha1.ReasonInvalidURL,
			[]string{"Secret database"}, false, false,
		},
		"MySQL URL": {
			func(string) string { return "mysql://app:hunter2@db/app" }, "url", v1alpha1.ReasonUnsupportedDatabase,
			[]string{"PostgreSQL"}, true, false,
		},
		"wrong password": {func(good string) string {
			return editURL(good, func(u *url.URL) { u.User = url.UserPassword(u.User.Username(), "hunter2") })
		}, "url", v1alpha1.ReasonAuthenticationFailed, nil, false, false},
		"closed port": {
			func(good string) string { return editURL(good, func(u *url.URL) { u.Host = "127.0.0.1:1" }) }, "url",
			v1alpha1.ReasonUnreachable, []string{"127.0.0.1:1"}, false, true,
		},
		"unknown database": {
			func(good string) string { return editURL(good, func(u *url.URL) { u.Path = "/nowhere" }) }, "url",
			v1alpha1.ReasonDatabaseNotFound, []string{"nowhere"}, false, false,
		},
		"server without TLS": {
			func(good string) string { return editURL(good, func(u *url.URL) { u.RawQuery = "sslmode=require" }) },
			"url", v1alpha1.ReasonTLSFailed, nil, false, false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			namespace, good := newManagedNamespace(t), server.NewDatabase(t)
			if fault.broken != nil {
				putSecret(t, namespace, fault.key, fault.broken(good))
			}
			inbox := newInbox(t, namespace, "")
			apply(t, inbox)

			broken := await(t, inbox, v1alpha1.ConditionDatabaseReachable, metav1.ConditionFalse, fault.reason, fault.wantText...)
			if ready := meta.FindStatusCondition(
				broken.Status.Conditions, v1alpha1.ConditionReady,
			); ready.Status != metav1.ConditionFalse || ready.Reason != fault.reason {
				t.Errorf("Ready = %s (%s)", ready.Status, ready.Reason)
			}
			if !meta.IsStatusConditionTrue(broken.Status.Conditions, v1alpha1.ConditionRetentionSafe) {
				t.Error("RetentionSafe must stay True while the database is unreachable")
			}
			must.Equal(t, meta.IsStatusConditionTrue(broken.Status.Conditions, v1alpha1.ConditionStalled),
				fault.stalled, "Stalled")
			must.Equal(t, meta.IsStatusConditionTrue(broken.Status.Conditions, v1alpha1.ConditionReconciling),
				fault.retried, "Reconciling")
			if strings.Contains(describe(broken), "hunter2") {
				t.Errorf("a password is in the status:\n%s", describe(broken))
			}
			putSecret(t, namespace, "url", good)
			awaitReadyParity(t, inbox)
		})
	}
}

func TestDatabase_RejectsReplica(t *testing.T) {
	t.Parallel()
	server := pgtest.Shared(t)
	replica := server.RunReplica(t, pgtest.Options{})
	inbox := createManaged(t, replica.URL("postgres"), "")

	awaitParity(t, inbox, v1alpha1.ConditionDatabaseReachable, metav1.ConditionFalse, v1alpha1.ReasonReadOnly, "replica")
	putSecret(t, inbox.Namespace, "url", server.NewDatabase(t))
	awaitReadyParity(t, inbox)
}

// The recovery must be detected without a change and before the five-minute recheck.
func TestDatabase_DetectsUnresponsiveServer(t *testing.T) {
	t.Parallel()
	server := pgtest.Run(t, pgtest.Options{})
	inbox := createManaged(t, server.NewDatabase(t), "")
	awaitReady(t, inbox)
	must.Succeed(t, server.Pause())
	touch(t, inbox)
	await(t, inbox, v1alpha1.ConditionDatabaseReachable, metav1.ConditionFalse, v1alpha1.ReasonUnreachable)
	must.Succeed(t, server.Resume())
	awaitReady(t, inbox)
}
