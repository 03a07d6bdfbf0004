//go:build integration

package alerts

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"
)

// buildObject builds a kustomization and strictly decodes its only object of the given kind.
func buildObject(t *testing.T, directory, kind string, into any) {
	t.Helper()
	command := exec.Command("hack/tool", "kustomize", "build", directory)
	command.Dir = "../.."
	output, err := command.Output()
	if err != nil {
		t.Fatalf("kustomize build %s: %v", directory, err)
	}
	documents := slices.DeleteFunc(strings.Split(string(output), "\n---\n"), func(document string) bool {
		return !strings.Contains("\n"+document, "\nkind: "+kind+"\n")
	})
	if len(documents) != 1 {
		t.Fatalf("%s builds %d objects of kind %s, want 1", directory, len(documents), kind)
	}
	if err := yaml.UnmarshalStrict([]byte(documents[0]), into); err != nil {
		t.Fatalf("%s, %s: %v", directory, kind, err)
	}
}

func TestServiceMonitor_SelectsManager(t *testing.T) {
	var (
		monitor monitoring.ServiceMonitor
		service core.Service
		manager apps.Deployment
	)
	buildObject(t, "config/prometheus", "ServiceMonitor", &monitor)
	buildObject(t, "config/default", "Service", &service)
	buildObject(t, "config/default", "Deployment", &manager)
	if monitor.Namespace != service.Namespace || len(monitor.Spec.NamespaceSelector.MatchNames) > 0 {
		t.Errorf("the monitor is in %s and the Service in %s, want the same namespace", monitor.Namespace, service.Namespace)
	}
	if wanted := monitor.Spec.Selector.MatchLabels; len(wanted) == 0 ||
		!labels.SelectorFromSet(wanted).Matches(labels.Set(service.Labels)) {
		t.Errorf("the monitor selects %v, the Service has %v", wanted, service.Labels)
	}
	podLabels := labels.Set(manager.Spec.Template.Labels)
	if wanted := service.Spec.Selector; len(wanted) == 0 || !labels.SelectorFromSet(wanted).Matches(podLabels) {
		t.Errorf("the Service selects %v, the pod has %v", wanted, manager.Spec.Template.Labels)
	}
	ports := manager.Spec.Template.Spec.Containers[0].Ports
	for _, endpoint := range monitor.Spec.Endpoints {
		i := slices.IndexFunc(service.Spec.Ports, func(port core.ServicePort) bool { return port.Name == endpoint.Port })
		if i < 0 {
			t.Errorf("the Service has no port %s", endpoint.Port)
			continue
		}
		target := service.Spec.Ports[i].TargetPort.StrVal
		if !slices.ContainsFunc(ports, func(port core.ContainerPort) bool { return port.Name == target }) {
			t.Errorf("the container has no port %s", target)
		}
	}
	if len(monitor.Spec.Endpoints) != 1 || monitor.Spec.Endpoints[0].HonorLabels != true {
		t.Errorf("endpoints %+v; without honorLabels the namespace of a resource would be the manager's", monitor.Spec.Endpoints)
	}
}

func TestPrometheusRule_HasNoUnknownFields(t *testing.T) {
	var rule monitoring.PrometheusRule
	buildObject(t, "config/prometheus", "PrometheusRule", &rule)
	groups := alerts(t).Groups
	if len(rule.Spec.Groups) != len(groups) {
		t.Fatalf("%d groups, want %d", len(rule.Spec.Groups), len(groups))
	}
	for i, group := range rule.Spec.Groups {
		if len(group.Rules) != len(groups[i].Rules) {
			t.Errorf("group %s has %d rules, want %d", group.Name, len(group.Rules), len(groups[i].Rules))
		}
	}
}

func TestAlerts_ReportOutageOfEachNamespace(t *testing.T) {
	directory := t.TempDir()
	if err := os.CopyFS(directory, os.DirFS("testdata")); err != nil {
		t.Fatal(err)
	}
	for _, team := range []string{"shop", "blog"} {
		var resource monitoring.PrometheusRule
		buildObject(t, "test/alerts/testdata/"+team, "PrometheusRule", &resource)
		rules, err := yaml.Marshal(resource.Spec)
		if err == nil {
			err = os.WriteFile(filepath.Join(directory, team+".yaml"), rules, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	promtool(t, directory, "", "test", "rules", "two_teams_test.yaml")
}
