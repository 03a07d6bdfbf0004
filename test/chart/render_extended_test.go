//go:build integration && extended

package chart

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

const chartDir = "../../charts/messaging-inbox-operator"

// kubeVersion is the oldest supported Kubernetes version.
const kubeVersion = "--kube-version=v1.31.0"

func parseYAML(t *testing.T, text string) map[string]any {
	t.Helper()
	read := map[string]any{}
	must.Succeed(t, yaml.Unmarshal([]byte(text), &read))
	return read
}

// helmTemplate returns the output of "helm template".
func helmTemplate(t *testing.T, target, values string) (string, error) {
	t.Helper()
	return tool(t, values, "helm", "template", "inbox", chartDir, kubeVersion, "--namespace", target, "--values=-")
}

// buildOverlay builds a base from config/ with the given components.
func buildOverlay(t *testing.T, base string, components ...string) string {
	t.Helper()
	// Kustomize requires a relative path to the base, which a symlinked directory would break.
	dir := must.Get(filepath.EvalSymlinks(t.TempDir())).Or(t)
	text := "resources: [CONFIG/" + base + "]\ncomponents:\n"
	for _, component := range components {
		text += "- CONFIG/components/" + component + "\n"
	}
	writeKustomization(t, dir, text)
	return kustomizeBuild(t, dir)
}

// writeKustomization writes a kustomization, replacing CONFIG with the path to config/.
func writeKustomization(t *testing.T, dir, text string) {
	t.Helper()
	config := must.Get(filepath.Rel(dir, must.Get(filepath.Abs("../../config")).Or(t))).Or(t)
	must.Succeed(t, os.MkdirAll(dir, 0o700))
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte(strings.ReplaceAll(text, "CONFIG", config)), 0o600))
}

func kustomizeBuild(t *testing.T, dir string) string {
	t.Helper()
	return must.Get(tool(t, "", "kustomize", "build", dir)).Or(t)
}

// objects returns the normalized YAML of each object, keyed by kind and name.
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
			t.Errorf("%s is duplicated", name)
		}
		found[name] = string(must.Get(yaml.Marshal(all)).Or(t))
	}
	return found
}

// helmMetadata matches the annotation and the labels that only the chart sets.
var helmMetadata = regexp.MustCompile(`(?m)^ +(helm\.sh/resource-policy|app\.kubernetes\.io/(instance|version)): .*\n`)

func TestChart_MatchesKustomize(t *testing.T) {
	for _, test := range []struct {
		name, values, base string
		components         []string
		omitted            []string // objects that only kustomize has
		target             string
	}{
		{
			name: "shards", values: "{shards: [a], replicas: 2}", base: "default",
			components: []string{"high-availability", "shards"}, omitted: []string{"Namespace " + namespace},
		},
		{name: "the defaults", base: "default", omitted: []string{"Namespace " + namespace}},
		{
			name: "every component", base: "default",
			components: []string{"high-availability", "network-policy", "job-admission", "secrets-per-namespace"},
			values:     "{replicas: 2, networkPolicy: {enabled: true}, jobAdmission: {enabled: true}, secrets: {clusterWide: false}}",
			omitted:    []string{"Namespace " + namespace},
		},
		{
			name: "plain metrics", base: "default", components: []string{"plain-metrics"}, values: "metrics: {secure: false}",
			// Plain metrics need no authorization.
			omitted: []string{
				"Namespace " + namespace, "ClusterRole messaging-inbox-metrics-auth",
				"ClusterRoleBinding messaging-inbox-metrics-auth", "ClusterRole messaging-inbox-metrics-reader",
			},
		},
		{
			name: "one namespace", base: "namespaced", values: "{namespaced: true, crd: {install: false}}", target: "messaging-inbox",
			omitted: []string{"Service messaging-inbox-metrics"}, // for a component that serves metrics
		},
		{
			name: "one namespace with metrics", base: "namespaced", components: []string{"plain-metrics"}, target: "messaging-inbox",
			values: "{namespaced: true, crd: {install: false}, metrics: {secure: false}}",
		},
		{
			name: "one namespace with the CRD", base: "namespaced, CONFIG/api", target: "messaging-inbox", values: "namespaced: true",
			omitted: []string{"Service messaging-inbox-metrics"},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			target := cmp.Or(test.target, namespace)
			want := objects(t, buildOverlay(t, test.base, test.components...))
			for _, name := range test.omitted {
				if want[name] == "" {
					t.Errorf("kustomize no longer has %s", name)
				}
				delete(want, name)
			}
			manifest := must.Get(helmTemplate(t, target, test.values)).Or(t)
			got := objects(t, helmMetadata.ReplaceAllString(manifest, ""))
			if diff := gocmp.Diff(want, got); diff != "" {
				t.Errorf("objects differ (-kustomize +chart):\n%s", diff)
			}
		})
	}
}

func TestShards_SelectOnlyTheirOwnPods(t *testing.T) {
	found := objects(t, must.Get(helmTemplate(t, namespace, "{shards: [a, b]}")).Or(t))
	deployments := make([]appsv1.Deployment, 3)
	for i, suffix := range []string{"", "-a", "-b"} {
		must.Succeed(t, yaml.Unmarshal([]byte(found["Deployment messaging-inbox-manager"+suffix]), &deployments[i]))
	}
	for _, owner := range deployments {
		selector := must.Get(metav1.LabelSelectorAsSelector(owner.Spec.Selector)).Or(t)
		for _, other := range deployments {
			must.Equal(t, selector.Matches(labels.Set(other.Spec.Template.Labels)), owner.Name == other.Name, owner.Name, other.Name)
		}
	}
}

func TestChart_PassesLint(t *testing.T) {
	for _, values := range []string{
		"", "{namespaced: true}", "{replicas: 0, shards: [a, b]}",
		"{replicas: 3, networkPolicy: {enabled: true}, jobAdmission: {enabled: true}}",
		"metrics: {serviceMonitor: {enabled: true}, alerts: {enabled: true}}",
	} {
		output, err := tool(t, values, "helm", "lint", "--strict", chartDir, kubeVersion, "--namespace", namespace, "--values=-")
		if err != nil {
			t.Errorf("with %q: %v", values, err)
		}
		must.Contain(t, output, "1 chart(s) linted")
	}
}

func TestValues_RejectsInvalid(t *testing.T) {
	for values, want := range map[string]string{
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
		"{image: {tag: v1@latest}}":                          "tag",
		"{commonLabels: {app.kubernetes.io/component: a}}":   "commonLabels",
		"{shards: [a, a]}":                                   "shards",
		// Alerts cannot fire without metrics.
		"{metrics: {enabled: false, alerts: {enabled: true}}}":           "metrics.enabled=true",
		"{namespaced: true, metrics: {alerts: {enabled: true}}}":         "metrics.secure=false",
		"{namespaced: true, metrics: {serviceMonitor: {enabled: true}}}": "metrics.secure=false",
	} {
		if _, err := helmTemplate(t, namespace, values); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got the error %v, want one about %s", values, err, want)
		}
	}
}

func TestValues_AreRendered(t *testing.T) {
	manifest := must.Get(helmTemplate(t, "team", `
image: {repository: example.org/inbox, tag: v1, digest: "sha256:`+strings.Repeat("a", 64)+`"}
imagePullSecrets: [{name: registry}]
replicas: 2
extraArgs: ["--denied-cidrs=169.254.0.0/16", "--allowed-hosts=*.example.org"]
extraEnv: [{name: HTTPS_PROXY, value: "http://proxy:3128"}, {name: GOGC, value: "75"}]
extraVolumes: [{name: certificate, secret: {secretName: inbox-metrics-tls}}]
extraVolumeMounts: [{name: certificate, mountPath: /etc/metrics, readOnly: true}]
goMemoryLimit: 200MiB
podSecurityContext: {fsGroup: 2000}
securityContext: {runAsGroup: 3000}
podAnnotations: {note: "yes"}
podLabels: {team: platform}
nodeSelector: {disk: ssd}
tolerations: [{key: infra, operator: Exists}]
affinity: {nodeAffinity: {}}
priorityClassName: system-cluster-critical
jobAdmission: {enabled: true}
jobDefaults:
  tolerations: [{key: batch, operator: Exists}]
  podAnnotations: {note: "a: b #c"}
  nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: []}
metrics:
  serviceMonitor: {enabled: true, labels: {release: prometheus, app.kubernetes.io/name: monitored}, tokenSecret: inbox-metrics-reader}
  alerts: {enabled: true, labels: {release: prometheus}}
`)).Or(t)
	found := objects(t, manifest)
	image := "example.org/inbox:v1@sha256:" + strings.Repeat("a", 64)
	must.Contain(t, found["Deployment messaging-inbox-manager"],
		"image: "+image, "- name: registry", "- --denied-cidrs=169.254.0.0/16", "- --allowed-hosts=*.example.org",
		"name: HTTPS_PROXY", "value: 200MiB", "fsGroup: 2000", "runAsGroup: 3000", "readOnlyRootFilesystem: true",
		`'--job-defaults={"nodeAffinity":{"preferredDuringSchedulingIgnoredDuringExecution":[]},`+
			`"podAnnotations":{"note":"a:`,
		`b #c"},"tolerations":[{"key":"batch","operator":"Exists"}]}'`,
		"secretName: inbox-metrics-tls", "mountPath: /etc/metrics",
		`note: "yes"`, "team: platform", "disk: ssd", "key: infra", "nodeAffinity: {}", "priorityClassName: system-cluster-critical")
	must.Equal(t, strings.Count(found["Deployment messaging-inbox-manager"], "name: GOGC"), 1, "GOGC variables")
	must.Contain(t, found["ValidatingAdmissionPolicy messaging-inbox-job-admission"], `"`+image+`"`)
	must.Contain(t, found["ServiceMonitor messaging-inbox-manager"],
		"release: prometheus", "app.kubernetes.io/name: monitored", "scheme: https", "name: inbox-metrics-reader")
	must.Equal(t, strings.Count(found["ServiceMonitor messaging-inbox-manager"], "bearerTokenFile"), 0, "token files")
	must.Contain(t, found["PrometheusRule messaging-inbox-alerts"], "release: prometheus", "$labels.namespace }}")
	if strings.Contains(manifest, namespace) {
		t.Errorf("the namespace %s is still in the manifest", namespace)
	}
}

func TestValues_AcceptsDigestInTag(t *testing.T) {
	digest := "sha256:" + strings.Repeat("a", 64)
	found := objects(t, must.Get(helmTemplate(t, namespace, "{jobAdmission: {enabled: true}, image: {tag: v1@"+digest+"}}")).Or(t))
	image := "messaging-inbox-operator:v1@" + digest
	must.Contain(t, found["Deployment messaging-inbox-manager"], "image: "+image+"\n")
	must.Contain(t, found["ValidatingAdmissionPolicy messaging-inbox-job-admission"], `"`+image+`"`)
	must.Get(helmTemplate(t, namespace, "image: {tag: v1@"+digest+", digest: "+digest+"}")).Fails(t, "remove image.digest")
}

func TestChart_LabelsEverythingButSelectors(t *testing.T) {
	found := objects(t, must.Get(helmTemplate(t, namespace, `
commonLabels: {cost-center: "42", team: platform}
podLabels: {team: manager}
jobDefaults: {podLabels: {team: jobs}}
replicas: 2
shards: [a]
networkPolicy: {enabled: true}
jobAdmission: {enabled: true}
secrets: {clusterWide: false}
metrics: {serviceMonitor: {enabled: true}, alerts: {enabled: true}}
`)).Or(t))
	want := labels.Set{
		"cost-center": "42", "team": "platform",
		"app.kubernetes.io/instance": "inbox", "app.kubernetes.io/version": "dev",
	}
	for name, text := range found {
		var object struct {
			Metadata metav1.ObjectMeta
			Spec     struct{ Selector, PodSelector any }
		}
		must.Succeed(t, yaml.Unmarshal([]byte(text), &object))
		selectors := string(must.Get(yaml.Marshal(object.Spec)).Or(t))
		for key, value := range want {
			must.Equal(t, object.Metadata.Labels[key], value, name, key)
			must.Equal(t, strings.Contains(selectors, key), false, name, "selects by", key)
		}
	}

	var manager appsv1.Deployment
	must.Succeed(t, yaml.Unmarshal([]byte(found["Deployment messaging-inbox-manager"]), &manager))
	pod := manager.Spec.Template
	must.Equal(t, labels.Set(pod.Labels).String(), labels.Merge(manager.Labels, labels.Set{"team": "manager"}).String())
	must.Contain(t, strings.Join(pod.Spec.Containers[0].Args, " "), `--job-defaults={"podLabels":{"cost-center":"42","team":"jobs"}}`)
}

func TestSchema_ListsEveryJobSetting(t *testing.T) {
	type schema struct{ Properties map[string]any }
	var values struct{ Properties struct{ JobDefaults schema } }
	must.Succeed(t, yaml.Unmarshal(must.Get(os.ReadFile(filepath.Join(chartDir, "values.schema.json"))).Or(t), &values))
	want := []string{"locked", "priorityClassName"} // only the defaults have these
	for field := range reflect.TypeFor[v1alpha1.JobSpec]().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		want = append(want, name)
	}
	slices.Sort(want)
	must.EqualList(t, slices.Sorted(maps.Keys(values.Properties.JobDefaults.Properties)), want)
}

// A leader in another namespace must not hide an outage of this operator.
func TestAlerts_SelectOwnLeaderWhenNamespaced(t *testing.T) {
	const leaderMetric = `leader_election_master_status{name=~"manager.messaginginbox.dev.*"`
	for values, want := range map[string]string{
		"namespaced: true":  leaderMetric + `,namespace=~"team"}`,
		"namespaced: false": leaderMetric + `,namespace=~".*"}`,
	} {
		found := objects(t, must.Get(helmTemplate(t, "team", "{metrics: {secure: false, alerts: {enabled: true}}, "+values+"}")).Or(t))
		must.Equal(t, strings.Count(found["PrometheusRule messaging-inbox-alerts"], want), 4, values)
	}
}

func TestMonitoring_MatchesKustomizeWhenNamespaced(t *testing.T) {
	const values = "{namespaced: true, crd: {install: false}, " +
		"metrics: {secure: false, alerts: {enabled: true}, serviceMonitor: {enabled: true}}}"
	dir := must.Get(filepath.EvalSymlinks(t.TempDir())).Or(t)
	writeKustomization(t, dir, `namespace: team
resources: [CONFIG/namespaced]
components: [CONFIG/namespaced/monitoring]
transformers: [CONFIG/namespaced/own-leader]`)
	chart := helmMetadata.ReplaceAllString(must.Get(helmTemplate(t, "team", values)).Or(t), "")
	if diff := gocmp.Diff(objects(t, kustomizeBuild(t, dir)), objects(t, chart)); diff != "" {
		t.Errorf("objects differ (-kustomize +chart):\n%s", diff)
	}
}

func TestAlerts_ExpectLeaderOfEachShard(t *testing.T) {
	for shards, want := range map[string]string{"[]": "vector(0)) < 1", "[a, b]": "vector(0)) < 3"} {
		found := objects(t, must.Get(helmTemplate(t, namespace, "{metrics: {alerts: {enabled: true}}, shards: "+shards+"}")).Or(t))
		must.Equal(t, strings.Count(found["PrometheusRule messaging-inbox-alerts"], want), 2, shards)
	}
}

func TestValues_TreatsNullAsUnset(t *testing.T) {
	const monitored = "{enabled: true, labels: }"
	const nulls = "{podAnnotations: , podLabels: , commonLabels: , jobDefaults: , tolerations: , extraArgs: , " +
		"metrics: {serviceMonitor: " + monitored + ", alerts: " + monitored + "}}"
	found := objects(t, must.Get(helmTemplate(t, namespace, nulls)).Or(t))
	defaults := objects(t, must.Get(helmTemplate(t, namespace, "")).Or(t))
	must.Equal(t, found["Deployment messaging-inbox-manager"], defaults["Deployment messaging-inbox-manager"])
}

// OpenShift assigns user IDs per namespace and rejects pods that set their own.
func TestManifests_SetGroupButNoUser(t *testing.T) {
	for _, manifest := range []string{buildOverlay(t, "default"), must.Get(helmTemplate(t, namespace, "")).Or(t)} {
		must.Equal(t, strings.Count(manifest, "runAsNonRoot: true"), 1, "runAsNonRoot fields")
		must.Equal(t, strings.Count(manifest, "runAsGroup: 65532"), 1, "runAsGroup fields")
		must.Equal(t, strings.Count(manifest, "runAsUser"), 0, "runAsUser fields")
	}
}

// Helm passes a parent chart's dependency condition to the subchart as a value.
func TestValues_AcceptsDependencyCondition(t *testing.T) {
	must.Get(helmTemplate(t, namespace, "enabled: true")).Or(t)
}

func TestReadme_DocumentsEveryValue(t *testing.T) {
	readme := string(must.Get(os.ReadFile(filepath.Join(chartDir, "README.md"))).Or(t))
	names := valuePaths("", parseYAML(t, string(must.Get(os.ReadFile(filepath.Join(chartDir, "values.yaml"))).Or(t))))
	slices.Sort(names)
	for _, name := range names {
		if !strings.Contains(readme, "`"+name+"`") {
			t.Errorf("README.md does not document %s", name)
		}
	}
}

// valuePaths returns the dotted path of every value. It does not descend into Kubernetes' own types.
func valuePaths(prefix string, tree map[string]any) []string {
	var names []string
	for key, value := range tree {
		inner, ok := value.(map[string]any)
		kubernetesType := slices.Contains([]string{"resources", "podSecurityContext", "securityContext"}, key)
		if !ok || len(inner) == 0 || kubernetesType {
			names = append(names, prefix+key)
			continue
		}
		names = append(names, valuePaths(prefix+key+".", inner)...)
	}
	return names
}
