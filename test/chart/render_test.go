package chart

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/action"
	"helm.sh/helm/v4/pkg/chart/common"
	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	release "helm.sh/helm/v4/pkg/release/v1"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/test/support/must"
)

const (
	chartFolder = "../../charts/messaging-inbox-operator"
	namespace   = "messaging-inbox-system"
)

func loaded(t *testing.T) *chart.Chart {
	t.Helper()
	return must.Get(loader.LoadDir(chartFolder)).Or(t)
}

// values reads YAML as "helm install -f" does.
func values(t *testing.T, text string) map[string]any {
	t.Helper()
	read := map[string]any{}
	must.Succeed(t, yaml.Unmarshal([]byte(text), &read))
	return read
}

// kubernetes is the version for which is rendered: in a test Helm takes one of years ago.
func kubernetes(t *testing.T) *common.KubeVersion {
	t.Helper()
	return must.Get(common.ParseKubeVersion("v1.37.0")).Or(t)
}

// rendered is what "helm template" prints.
func rendered(t *testing.T, into, with string) (string, error) {
	t.Helper()
	install := action.NewInstall(action.NewConfiguration())
	install.KubeVersion = kubernetes(t)
	install.DryRunStrategy, install.ReleaseName, install.Namespace = action.DryRunClient, "inbox", into
	made, err := install.Run(loaded(t), values(t, with))
	if err != nil {
		return "", err
	}
	got, is := made.(*release.Release)
	if !is {
		t.Fatalf("Helm returned a %T", made)
	}
	return got.Manifest, nil
}

// customized is what kustomize builds of a base in config with components.
func customized(t *testing.T, base string, components ...string) string {
	t.Helper()
	// A base must be named by a relative path, and the way out of a link is another one than the way in.
	folder := must.Get(filepath.EvalSymlinks(t.TempDir())).Or(t)
	text := "resources: [CONFIG/" + base + "]\ncomponents:\n"
	for _, component := range components {
		text += "- CONFIG/components/" + component + "\n"
	}
	customize(t, folder, text)
	return kustomized(t, folder)
}

// customize writes a kustomization, in which CONFIG stands for the folder config.
func customize(t *testing.T, folder, text string) {
	t.Helper()
	config := must.Get(filepath.Rel(folder, must.Get(filepath.Abs("../../config")).Or(t))).Or(t)
	must.Succeed(t, os.MkdirAll(folder, 0o700))
	must.Succeed(t, os.WriteFile(filepath.Join(folder, "kustomization.yaml"), []byte(strings.ReplaceAll(text, "CONFIG", config)), 0o600))
}

// kustomized is what "kustomize build" prints.
func kustomized(t *testing.T, folder string) string {
	t.Helper()
	built := must.Get(krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), folder)).Or(t)
	return string(must.Get(built.AsYaml()).Or(t))
}

// objects are the manifest's, as YAML with sorted keys, by kind and name.
func objects(t *testing.T, manifest string) map[string]string {
	t.Helper()
	found := map[string]string{}
	for _, document := range strings.Split("\n"+manifest, "\n---") {
		var object struct {
			Kind     string
			Metadata struct{ Name string }
		}
		var all map[string]any
		must.Succeed(t, yaml.Unmarshal([]byte(document), &all))
		if all == nil {
			continue
		}
		must.Succeed(t, yaml.Unmarshal([]byte(document), &object))
		name := object.Kind + " " + object.Metadata.Name
		if found[name] != "" {
			t.Errorf("%s is there twice", name)
		}
		found[name] = string(must.Get(yaml.Marshal(all)).Or(t))
	}
	return found
}

// Who changes from kustomize to Helm, or back, gets the same objects, field by field.
func TestTheChartInstallsWhatKustomizeInstalls(t *testing.T) {
	for _, test := range []struct {
		name, values, base string
		components         []string
		not                []string // objects that only kustomize has
		into               string
	}{
		{
			name: "shards", values: "{shards: [a], replicas: 2}", base: "default",
			components: []string{"high-availability", "shards"}, not: []string{"Namespace " + namespace},
		},
		{name: "the defaults", base: "default", not: []string{"Namespace " + namespace}},
		{
			name: "every component", base: "default", components: []string{"high-availability", "network-policy", "job-admission", "secrets-per-namespace"},
			values: "{replicas: 2, networkPolicy: {enabled: true}, jobAdmission: {enabled: true}, secrets: {clusterWide: false}}",
			not:    []string{"Namespace " + namespace},
		},
		{
			name: "plain metrics", base: "default", components: []string{"plain-metrics"}, values: "metrics: {secure: false}",
			// Nobody is asked who may read plain metrics.
			not: []string{"Namespace " + namespace, "ClusterRole messaging-inbox-metrics-auth", "ClusterRoleBinding messaging-inbox-metrics-auth", "ClusterRole messaging-inbox-metrics-reader"},
		},
		{
			name: "one namespace", base: "namespaced", values: "{namespaced: true, crd: {install: false}}", into: "messaging-inbox",
			not: []string{"Service messaging-inbox-metrics"}, // for a component that serves metrics
		},
		{
			name: "one namespace with metrics", base: "namespaced", components: []string{"plain-metrics"}, into: "messaging-inbox",
			values: "{namespaced: true, crd: {install: false}, metrics: {secure: false}}",
		},
		{
			name: "one namespace, and who may use the resource", base: "namespaced, CONFIG/api", into: "messaging-inbox", values: "namespaced: true",
			not: []string{"Service messaging-inbox-metrics"},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			into := cmp.Or(test.into, namespace)
			want := objects(t, customized(t, test.base, test.components...))
			for _, name := range test.not {
				if want[name] == "" {
					t.Errorf("kustomize no longer has %s", name)
				}
				delete(want, name)
			}
			manifest := must.Get(rendered(t, into, test.values)).Or(t)
			// Only Helm needs to be told that the definition stays at an uninstall.
			compare(t, objects(t, strings.Replace(manifest, "    helm.sh/resource-policy: keep\n", "", 1)), want)
		})
	}
}

func compare(t *testing.T, got, want map[string]string) {
	t.Helper()
	for name := range want {
		if got[name] == "" {
			t.Errorf("the chart has no %s", name)
		}
	}
	for name, object := range got {
		if want[name] == "" {
			t.Errorf("only the chart has %s", name)
		} else if difference := firstDifference(object, want[name]); difference != "" {
			t.Errorf("%s: %s", name, difference)
		}
	}
}

// firstDifference names the first line in which two texts differ; empty: none.
func firstDifference(got, want string) string {
	gotLines, wantLines := strings.Split(got, "\n"), strings.Split(want, "\n")
	for i, line := range gotLines {
		if i >= len(wantLines) || line != wantLines[i] {
			return fmt.Sprintf("line %d: the chart has\n%s\nkustomize has\n%s", i+1, around(gotLines, i), around(wantLines, i))
		}
	}
	if len(gotLines) < len(wantLines) {
		return "the chart lacks\n" + around(wantLines, len(gotLines))
	}
	return ""
}

func around(lines []string, i int) string {
	return strings.Join(lines[max(0, min(i-2, len(lines))):min(i+3, len(lines))], "\n")
}

func TestHelmHasNothingToSayAgainstTheChart(t *testing.T) {
	for _, with := range []string{"", "{namespaced: true}", "{replicas: 0, shards: [a, b]}", "{replicas: 3, networkPolicy: {enabled: true}, jobAdmission: {enabled: true}, metrics: {serviceMonitor: {enabled: true}, alerts: {enabled: true}}}"} {
		lint := action.NewLint()
		lint.Strict, lint.Namespace, lint.KubeVersion = true, namespace, kubernetes(t)
		result := lint.Run([]string{chartFolder}, values(t, with))
		for _, err := range result.Errors {
			t.Errorf("with %q: %v", with, err)
		}
		if result.TotalChartsLinted != 1 {
			t.Errorf("%d charts were looked at", result.TotalChartsLinted)
		}
	}
}

// A wrong value is told before anything is installed.
func TestWrongValuesAreRefused(t *testing.T) {
	for with, want := range map[string]string{
		"{replica: 2}":                                       "replica",
		"{replicas: two}":                                    "replicas",
		"{metrics: {serviceMonitor: true}}":                  "serviceMonitor",
		"{image: {digest: latest}}":                          "digest",
		"{image: {pullPolicy: Sometimes}}":                   "pullPolicy",
		"{image: {repository: your.registry/inbox:v1}}":      "repository",
		"{podLabels: {app.kubernetes.io/name: of-the-team}}": "podLabels",
		"{extraArgs: [denied-cidrs=::1/128]}":                "extraArgs",
		"{jobDefaults: {toleration: []}}":                    "jobDefaults",
		"{goMemoryLimit: 104Mi}":                             "goMemoryLimit",
		"{shards: [a, a]}":                                   "shards",
		// Without metrics no alert could ever fire.
		"{metrics: {enabled: false, alerts: {enabled: true}}}":           "metrics.enabled=true",
		"{namespaced: true, metrics: {alerts: {enabled: true}}}":         "metrics.secure=false",
		"{namespaced: true, metrics: {serviceMonitor: {enabled: true}}}": "metrics.secure=false",
	} {
		if _, err := rendered(t, namespace, with); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got the error %v, want one about %s", with, err, want)
		}
	}
}

func TestTheValuesReachTheManager(t *testing.T) {
	manifest := must.Get(rendered(t, "team", `
image: {repository: example.org/inbox, tag: v1, digest: "sha256:`+strings.Repeat("a", 64)+`"}
imagePullSecrets: [{name: registry}]
replicas: 2
extraArgs: ["--denied-cidrs=169.254.0.0/16", "--allowed-hosts=*.example.org"]
extraEnv: [{name: HTTPS_PROXY, value: "http://proxy:3128"}, {name: GOGC, value: "75"}]
extraVolumes: [{name: certificate, secret: {secretName: inbox-metrics-tls}}]
extraVolumeMounts: [{name: certificate, mountPath: /etc/metrics, readOnly: true}]
goMemoryLimit: 200MiB
podAnnotations: {note: "yes"}
podLabels: {team: platform}
nodeSelector: {disk: ssd}
tolerations: [{key: infra, operator: Exists}]
affinity: {nodeAffinity: {}}
priorityClassName: system-cluster-critical
jobAdmission: {enabled: true}
jobDefaults: {tolerations: [{key: batch, operator: Exists}], podAnnotations: {note: "a: b #c"}}
metrics: {serviceMonitor: {enabled: true, labels: {release: prometheus, app.kubernetes.io/name: monitored}, tokenSecret: inbox-metrics-reader}, alerts: {enabled: true, labels: {release: prometheus}}}
`)).Or(t)
	found := objects(t, manifest)
	image := "example.org/inbox:v1@sha256:" + strings.Repeat("a", 64)
	must.Say(t, found["Deployment messaging-inbox-manager"],
		"image: "+image, "- name: registry", "- --denied-cidrs=169.254.0.0/16", "- --allowed-hosts=*.example.org", "name: HTTPS_PROXY", "value: 200MiB",
		`'--job-defaults={"podAnnotations":{"note":"a: b #c"},"tolerations":[{"key":"batch","operator":"Exists"}]}'`, "secretName: inbox-metrics-tls", "mountPath: /etc/metrics",
		`note: "yes"`, "team: platform", "disk: ssd", "key: infra", "nodeAffinity", "priorityClassName: system-cluster-critical")
	must.Equal(t, strings.Count(found["Deployment messaging-inbox-manager"], "name: GOGC"), 1, "variables GOGC")
	must.Say(t, found["ValidatingAdmissionPolicy messaging-inbox-job-admission"], `"`+image+`"`)
	must.Say(t, found["ServiceMonitor messaging-inbox-manager"], "release: prometheus", "app.kubernetes.io/name: monitored", "scheme: https", "name: inbox-metrics-reader")
	must.Equal(t, strings.Count(found["ServiceMonitor messaging-inbox-manager"], "bearerTokenFile"), 0, "files that Prometheus would read")
	must.Say(t, found["PrometheusRule messaging-inbox-alerts"], "release: prometheus", "$labels.namespace }}")
	if strings.Contains(manifest, namespace) {
		t.Errorf("the namespace %s is still in the manifest", namespace)
	}
}

// With an operator in each namespace, that of another team must not hide that this one is down.
func TestAnOperatorOfOneNamespaceHasAnAlertOfItsOwn(t *testing.T) {
	const leads = `leader_election_master_status{name=~"manager.messaginginbox.dev.*"`
	for with, want := range map[string]string{"namespaced: true": leads + `,namespace="team"}`, "namespaced: false": leads + "}"} {
		found := objects(t, must.Get(rendered(t, "team", "{metrics: {secure: false, alerts: {enabled: true}}, "+with+"}")).Or(t))
		must.Equal(t, strings.Count(found["PrometheusRule messaging-inbox-alerts"], want), 4, with)
	}
}

// In a file of values a key often stays when what was below it is gone.
func TestAnEmptyValueIsNone(t *testing.T) {
	const monitored = "{enabled: true, labels: }"
	found := objects(t, must.Get(rendered(t, namespace, "{podAnnotations: , podLabels: , tolerations: , extraArgs: , metrics: {serviceMonitor: "+monitored+", alerts: "+monitored+"}}")).Or(t))
	must.Equal(t, found["Deployment messaging-inbox-manager"], objects(t, must.Get(rendered(t, namespace, "")).Or(t))["Deployment messaging-inbox-manager"])
}

// OpenShift gives each namespace users of its own, and refuses a pod that names another. The image has one that is not root.
func TestNoPodNamesItsUser(t *testing.T) {
	for _, manifest := range []string{customized(t, "default"), must.Get(rendered(t, namespace, "")).Or(t)} {
		must.Equal(t, strings.Count(manifest, "runAsNonRoot: true"), 1, "pods that are not root")
		must.Equal(t, strings.Count(manifest, "runAsUser"), 0, "users")
	}
}

// Who has the chart as a dependency switches it on by a value of this name, which Helm hands to both charts.
func TestTheConditionOfADependencyIsNoWrongValue(t *testing.T) {
	must.Get(rendered(t, namespace, "enabled: true")).Or(t)
}

// README.md of the chart has a row for every value.
func TestTheReadmeNamesEveryValue(t *testing.T) {
	readme := string(must.Get(os.ReadFile(filepath.Join(chartFolder, "README.md"))).Or(t))
	names := leaves("", loaded(t).Values)
	slices.Sort(names)
	for _, name := range names {
		if !strings.Contains(readme, "`"+name+"`") {
			t.Errorf("README.md says nothing about %s", name)
		}
	}
}

// leaves are the paths of the values; resources are Kubernetes' own, and documented there.
func leaves(above string, of map[string]any) []string {
	var names []string
	for key, value := range of {
		inner, is := value.(map[string]any)
		if !is || len(inner) == 0 || key == "resources" {
			names = append(names, above+key)
			continue
		}
		names = append(names, leaves(above+key+".", inner)...)
	}
	return names
}
