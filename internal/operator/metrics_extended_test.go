//go:build integration && extended

package operator

import (
	"net/http"
	"strings"
	"testing"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/messaginginbox/operator/test/support/apiserver"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestMetricsServer_RequiresAuthorization(t *testing.T) {
	t.Parallel()
	config := apiserver.Run(t)
	cluster := kubernetes.NewForConfigOrDie(config)
	allowMetrics(t, cluster, "reader")
	served := serveMetrics(t, config)
	for name, scenario := range map[string]struct {
		authorization string
		path          string
		want          int
	}{
		"authorized token":   {"Bearer " + serviceAccountToken(t, cluster, "reader"), "/metrics", http.StatusOK},
		"unauthorized token": {"Bearer " + serviceAccountToken(t, cluster, "stranger"), "/metrics", http.StatusForbidden},
		"another path":       {"Bearer " + serviceAccountToken(t, cluster, "reader"), "/debug/pprof/heap", http.StatusForbidden},
		"invalid token":      {"Bearer not-a-token", "/metrics", http.StatusInternalServerError},
		"no token":           {"", "/metrics", http.StatusUnauthorized},
		"a password":         {"Basic cmVhZGVyOnJlYWRlcg==", "/metrics", http.StatusUnauthorized},
		"a token of 20 kB":   {"Bearer " + strings.Repeat("a", 20<<10), "/metrics", http.StatusInternalServerError},
	} {
		for _, attempt := range []string{"first", "cached"} {
			status, body := getMetrics(t, served+scenario.path, scenario.authorization)
			must.Equal(t, status, scenario.want, name, attempt, "status")
			must.Equal(t, strings.Contains(body, "go_goroutines"), scenario.want == http.StatusOK, name, attempt, "the metrics are shown")
		}
	}
}

// serviceAccountToken returns a token for the ServiceAccount, which it creates if necessary.
func serviceAccountToken(t *testing.T, cluster kubernetes.Interface, name string) string {
	t.Helper()
	accounts := cluster.CoreV1().ServiceAccounts(metav1.NamespaceDefault)
	if _, err := accounts.Get(t.Context(), name, metav1.GetOptions{}); err != nil {
		account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Name: name}}
		must.Get(accounts.Create(t.Context(), account, metav1.CreateOptions{})).Or(t)
	}
	request := must.Get(accounts.CreateToken(t.Context(), name, &authenticationv1.TokenRequest{}, metav1.CreateOptions{})).Or(t)
	return request.Status.Token
}

// allowMetrics lets a ServiceAccount get /metrics, as config/rbac/metrics_reader_role.yaml does.
func allowMetrics(t *testing.T, cluster kubernetes.Interface, name string) {
	t.Helper()
	ctx, create := t.Context(), metav1.CreateOptions{}
	role := &rbacv1.ClusterRole{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Rules:      []rbacv1.PolicyRule{{NonResourceURLs: []string{"/metrics"}, Verbs: []string{"get"}}},
	}
	must.Get(cluster.RbacV1().ClusterRoles().Create(ctx, role, create)).Or(t)
	binding := &rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: name},
		Subjects:   []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Namespace: metav1.NamespaceDefault, Name: name}},
	}
	must.Get(cluster.RbacV1().ClusterRoleBindings().Create(ctx, binding, create)).Or(t)
}
