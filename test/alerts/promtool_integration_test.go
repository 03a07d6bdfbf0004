//go:build integration

package alerts

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/promql/parser"
	"sigs.k8s.io/yaml"
)

const (
	alertsFile  = "../../config/prometheus/alerts.yaml"
	testsFile   = "../../config/prometheus/alerts_test.yaml"
	runbookFile = "../../docs/guides/runbook.md"
	runbookURL  = "https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#"
)

// promtool builds and runs promtool, which conda-forge does not have. It shares most packages with
// these tests, and omitting service discovery shortens the rest of the build.
func promtool(t *testing.T, directory, input string, arguments ...string) {
	t.Helper()
	binary, err := filepath.Abs("../../bin/tools/promtool")
	if err != nil {
		t.Fatal(err)
	}
	build := exec.Command("go", "build", "-tags", "remove_all_sd,netgo", "-ldflags", "-s -w", "-o", binary,
		"github.com/prometheus/prometheus/cmd/promtool")
	output, err := build.CombinedOutput()
	if err != nil {
		t.Fatalf("building promtool: %v\n%s", err, output)
	}
	command := exec.Command(binary, arguments...)
	command.Dir, command.Stdin = directory, strings.NewReader(input)
	if output, err = command.CombinedOutput(); err != nil {
		t.Errorf("promtool %s: %v\n%s", strings.Join(arguments, " "), err, output)
	}
}

// rule is one alert of the PrometheusRule.
type rule struct {
	Alert       string            `json:"alert"`
	Expr        string            `json:"expr"`
	For         string            `json:"for,omitempty"`
	KeepFiring  string            `json:"keep_firing_for,omitempty"`
	Labels      map[string]string `json:"labels"`
	Annotations map[string]string `json:"annotations"`
}

type ruleFile struct {
	Groups []struct {
		Name  string `json:"name"`
		Rules []rule `json:"rules"`
	} `json:"groups"`
}

func read(t *testing.T, file string, into any) {
	t.Helper()
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal(content, into); err != nil {
		t.Fatalf("%s: %v", file, err)
	}
}

func alerts(t *testing.T) ruleFile {
	t.Helper()
	var resource struct {
		Kind string   `json:"kind"`
		Spec ruleFile `json:"spec"`
	}
	read(t, alertsFile, &resource)
	if resource.Kind != "PrometheusRule" || len(resource.Spec.Groups) == 0 {
		t.Fatalf("%s holds no rules", alertsFile)
	}
	return resource.Spec
}

func TestAlerts_PassPromtool(t *testing.T) {
	directory := t.TempDir()
	rules, err := json.Marshal(alerts(t)) // JSON is YAML
	if err != nil {
		t.Fatal(err)
	}
	tests, err := os.ReadFile(testsFile)
	if err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string][]byte{"alerts.yaml": rules, "alerts_test.yaml": tests} {
		if err := os.WriteFile(filepath.Join(directory, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	promtool(t, directory, "", "check", "rules", "--lint=all", "--lint-fatal", "alerts.yaml")
	promtool(t, directory, "", "test", "rules", "alerts_test.yaml")
}

func TestMetrics_PassPromtool(t *testing.T) {
	scrape, err := os.ReadFile(scrapeFile)
	if err != nil {
		t.Fatal(err)
	}
	promtool(t, "", string(scrape), "check", "metrics")
}

func TestAlerts_HaveTestThatFiresAndEndsThem(t *testing.T) {
	var file struct {
		Tests []struct {
			Alerts []struct {
				Name     string         `json:"alertname"`
				Time     model.Duration `json:"eval_time"`
				Expected []any          `json:"exp_alerts"`
			} `json:"alert_rule_test"`
		} `json:"tests"`
	}
	read(t, testsFile, &file)
	ends := map[string]bool{}
	for _, test := range file.Tests {
		firedAt := map[string]model.Duration{}
		for _, alert := range test.Alerts {
			at, fired := firedAt[alert.Name]
			switch {
			case len(alert.Expected) > 0:
				firedAt[alert.Name] = alert.Time
			case fired && alert.Time > at:
				ends[alert.Name] = true
			}
		}
	}
	for _, group := range alerts(t).Groups {
		for _, rule := range group.Rules {
			if !ends[rule.Alert] {
				t.Errorf("%s has no test in which it fires and then ends", rule.Alert)
			}
		}
	}
}

func TestAlerts_SurviveManagerRestart(t *testing.T) {
	for _, group := range alerts(t).Groups {
		for _, rule := range group.Rules {
			aggregated := strings.HasPrefix(rule.Expr, "max by (cluster, namespace, exported_namespace, name")
			if strings.Contains(rule.Expr, "messaginginbox_") && (!aggregated || rule.KeepFiring == "") {
				t.Errorf("%s: drops the pod's labels: %t, keep_firing_for: %q", rule.Alert, aggregated, rule.KeepFiring)
			}
		}
	}
}

func TestAlerts_LinkToRunbook(t *testing.T) {
	runbook, err := os.ReadFile(runbookFile)
	if err != nil {
		t.Fatal(err)
	}
	for _, group := range alerts(t).Groups {
		for _, rule := range group.Rules {
			if rule.Annotations["summary"] == "" || rule.Annotations["description"] == "" || rule.Labels["severity"] == "" {
				t.Errorf("%s lacks summary, description or severity", rule.Alert)
			}
			if want := runbookURL + strings.ToLower(rule.Alert); rule.Annotations["runbook_url"] != want {
				t.Errorf("%s points to %s, want %s", rule.Alert, rule.Annotations["runbook_url"], want)
			}
			if !strings.Contains(string(runbook), "\n### "+rule.Alert+"\n") {
				t.Errorf("%s has no section in the runbook", rule.Alert)
			}
		}
	}
}

func TestAlerts_UseKnownMetrics(t *testing.T) {
	for _, group := range alerts(t).Groups {
		for _, rule := range group.Rules {
			requireKnownMetrics(t, rule.Alert, rule.Expr)
		}
	}
}

// managerMetrics lists the labels of metrics that come from controller-runtime. Prometheus adds namespace.
var managerMetrics = map[string][]string{"leader_election_master_status": {"__name__", "name", "namespace"}}

// requireKnownMetrics fails if a query selects a metric or label that the operator does not expose.
func requireKnownMetrics(t *testing.T, where, query string) {
	t.Helper()
	expression, err := parser.NewParser(parser.Options{}).ParseExpr(query)
	if err != nil {
		t.Errorf("%s: %s: %v", where, query, err)
		return
	}
	selectors := parser.ExtractSelectors(expression)
	if len(selectors) == 0 {
		t.Errorf("%s: %s selects nothing", where, query)
	}
	for _, matchers := range selectors {
		name := ""
		for _, matcher := range matchers {
			if matcher.Name == "__name__" {
				name = matcher.Value
			}
		}
		known := append(labelsOf(t, name), managerMetrics[name]...)
		if len(known) == 0 {
			t.Errorf("%s: %s uses a metric that does not exist: %s", where, query, name)
			continue
		}
		for _, matcher := range matchers {
			if !slices.Contains(known, matcher.Name) {
				t.Errorf("%s: %s has no label %s", where, name, matcher.Name)
			}
		}
	}
}
