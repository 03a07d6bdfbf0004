//go:build integration && extended

package controllers

import (
	"net/url"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/pgbouncer"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

const withHandlers = `database: {secretRef: {name: database}, handlerSecretRefs: [{name: handler}, ` +
	`{name: handler, key: pooled}]}`

func TestPreconditions_ReportsHandlerDatabaseMismatch(t *testing.T) {
	t.Parallel()
	server := pgtest.Shared(t)
	namespace, own, other := newManagedNamespace(t), server.NewDatabase(t), server.NewDatabase(t)
	pooler := pgbouncer.Run(t, server, pgbouncer.Options{Mode: pgbouncer.Transaction})
	putSecret(t, namespace, "url", own)
	inbox := newInbox(t, namespace, withHandlers)
	apply(t, inbox)

	broken := await(t, inbox, v1alpha1.ConditionReady, metav1.ConditionFalse, v1alpha1.ReasonSecretNotFound)
	mustMention(t, broken, v1alpha1.ConditionTransactionShared, "handlerSecretRefs[0]", "Secret handler does not exist")
	putSecretValues(t, namespace, "handler", map[string]string{"url": own})
	broken = await(t, inbox, v1alpha1.ConditionReady, metav1.ConditionFalse, v1alpha1.ReasonInvalidSecret)
	mustMention(t, broken, v1alpha1.ConditionTransactionShared, "handlerSecretRefs[1]", `"pooled"`)
	secret := func(direct, pooled string) {
		putSecretValues(t, namespace, "handler", map[string]string{"url": direct, "pooled": pooled})
	}
	secret(editURL(own, func(u *url.URL) { u.Host = "localhost:" + u.Port() }), pooler.URL(parseURL(other).Path[1:]))
	broken = await(t, inbox, v1alpha1.ConditionReady, metav1.ConditionFalse, v1alpha1.ReasonDatabaseMismatch)
	mustMention(t, broken, v1alpha1.ConditionTransactionShared, "handlerSecretRefs[1] (Secret handler)",
		parseURL(other).Path[1:])

	secret(own, pooler.URL(parseURL(own).Path[1:]))
	mustMention(t, awaitReady(t, inbox), v1alpha1.ConditionTransactionShared, "Every handler connection")

	// A precondition that cannot be checked is not reported as violated, so no alert fires.
	secret(own, editURL(own, func(u *url.URL) { u.Host = "127.0.0.1:1" }))
	await(t, inbox, v1alpha1.ConditionTransactionShared, metav1.ConditionUnknown, v1alpha1.ReasonUnreachable, "127.0.0.1:1")
	awaitReady(t, inbox)
}
