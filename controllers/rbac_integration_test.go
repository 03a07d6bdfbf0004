//go:build integration

package controllers

import (
	"os"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// With the secrets-per-namespace component, the manager cannot list or watch Secrets and can get
// them in only one namespace.
func TestRBAC_NamespacedSecretGetSuffices(t *testing.T) {
	t.Parallel()
	const user = "system:serviceaccount:platform:manager-that-gets-secrets"
	namespace := newNamespace(t)
	bindManagerWithoutSecrets(t, user)
	limited := rest.CopyConfig(apiConfig)
	limited.Impersonate = rest.ImpersonationConfig{UserName: user}
	startManagerAs(t, limited, func(r *Reconciler) { r.SecretsUnwatched = true }, namespace)

	inbox := newInbox(t, namespace, "")
	apply(t, inbox)
	await(t, inbox, v1alpha1.ConditionDatabaseReachable, metav1.ConditionFalse, v1alpha1.ReasonSecretForbidden,
		"kubectl -n "+namespace+" create rolebinding ", "--serviceaccount=platform:manager-that-gets-secrets")
	bindSecretReader(t, user, namespace)
	await(t, inbox, v1alpha1.ConditionDatabaseReachable, metav1.ConditionFalse, v1alpha1.ReasonSecretNotFound,
		"notices a new Secret within a minute")
	putSecret(t, namespace, "url", pgtest.Shared(t).NewDatabase(t))
	awaitReady(t, inbox) // at the slow recheck, because Secrets are not watched
}

// bindManagerWithoutSecrets grants the user the rules of config/rbac/role.yaml, except those for
// Secrets.
func bindManagerWithoutSecrets(t *testing.T, user string) {
	t.Helper()
	content := must.Get(os.ReadFile("../config/rbac/role.yaml")).Or(t)
	role := &rbacv1.ClusterRole{}
	must.Succeed(t, yaml.Unmarshal(content, role))
	role.Name = user
	rules := role.Rules[:0]
	for _, rule := range role.Rules {
		if rule.Resources[0] != "secrets" {
			rules = append(rules, rule)
		}
	}
	role.Rules = rules
	apply(t, role)
	apply(t, &rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: user},
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: user},
		Subjects:   []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: user}},
	})
}

// bindSecretReader lets the user get the Secrets of one namespace, as a team would.
func bindSecretReader(t *testing.T, user, namespace string) {
	t.Helper()
	apply(t, &rbacv1.Role{
		ObjectMeta: metav1.ObjectMeta{Name: user, Namespace: namespace},
		Rules:      []rbacv1.PolicyRule{{APIGroups: []string{""}, Resources: []string{"secrets"}, Verbs: []string{"get"}}},
	})
	apply(t, &rbacv1.RoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: user, Namespace: namespace},
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: user},
		Subjects:   []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: user}},
	})
}
