//go:build integration

package operator

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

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

func TestMetricsServer_DeniesWithoutAPIServer(t *testing.T) {
	t.Parallel()
	served := serveMetrics(t, &rest.Config{Host: "http://127.0.0.1:1"})
	status, body := getMetrics(t, served+"/metrics", "Bearer anything")
	if status != http.StatusInternalServerError || strings.Contains(body, "go_goroutines") {
		t.Errorf("status %d with %q, want %d without the metrics", status, body, http.StatusInternalServerError)
	}
}

// serveMetrics serves a metric behind the filter and returns the address.
func serveMetrics(t *testing.T, config *rest.Config) string {
	t.Helper()
	client := must.Get(rest.HTTPClientFor(config)).Or(t)
	filter := must.Get(managerOptions{metricsSecure: true}.metricsServer().FilterProvider(config, client)).Or(t)
	handler := must.Get(filter(logr.Discard(), promhttp.Handler())).Or(t)
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

func getMetrics(t *testing.T, url, authorization string) (status int, body string) {
	t.Helper()
	request := must.Get(http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)).Or(t)
	if authorization != "" {
		request.Header.Set("Authorization", authorization)
	}
	response, err := http.DefaultClient.Do(request)
	must.Succeed(t, err)
	defer func() { _ = response.Body.Close() }() // only read
	content := must.Get(io.ReadAll(response.Body)).Or(t)
	return response.StatusCode, string(content)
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
