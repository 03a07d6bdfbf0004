package docs

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/test/support/must"
)

const (
	moveGuide     = "docs/guides/move.md"
	retentionPage = "docs/concepts/retention.md"
)

// fragmentBlock matches a YAML block that shows only the changed part of a manifest.
const fragmentBlock = "```yaml\n(spec:\n(?s:.*?))```"

// baseSpec is the spec that the reader of a fragment already has.
const baseSpec = `
spec:
  database: {secretRef: {name: shop-env}}
  migration: {policy: Verify}
  retention: {applicationPeriod: 365d}
  transports:
  - {name: async, type: doctrine, failureTransport: failed}
  - {name: failed, type: doctrine, inbox: false}
`

// TestConnectionGuides_RunAsDocumented also submits these fragments to an API server.
func TestPages_ShowFragmentsThatPassCheck(t *testing.T) {
	t.Parallel()
	for _, m := range search(t, fragmentBlock, databaseGuide, queuesGuide, moveGuide, retentionPage) {
		t.Run(m.file, func(t *testing.T) {
			t.Parallel()
			runWithManifest(t, completeFragment(t, m.text), command{text: "inbox check -f inbox.yaml"})
		})
	}
}

func TestQueuesGuide_NamesPeriodThatCoversMaxAge(t *testing.T) {
	t.Parallel()
	fragment := queuesFragment(t, "A failure queue in RabbitMQ")
	enough := search(t, "needs `(\\d+d)`", queuesGuide)[0].text
	for period, output := range map[string]string{
		enough: "...\nRetentionSafe: True ...",
		"30d":  "...\nRetentionSafe: False (TooShort)...\n...",
	} {
		manifest := completeFragment(t, fragment+"  retention: {applicationPeriod: 365d, period: "+period+"}")
		runWithManifest(t, manifest, command{"inbox window -f inbox.yaml", output})
	}
}

func runWithManifest(t *testing.T, manifest string, c command) {
	t.Helper()
	dir := t.TempDir()
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "inbox.yaml"), []byte(manifest), 0o600))
	newShell(t, dir).run(t, c)
}

// queuesFragment returns the first fragment in a section of the queues guide.
func queuesFragment(t *testing.T, title string) string {
	t.Helper()
	groups := regexp.MustCompile(fragmentBlock).FindStringSubmatch(section(t, queuesGuide, title))
	if groups == nil {
		t.Fatalf("%s has no fragment under %q", queuesGuide, title)
	}
	return groups[1]
}

// completeFragment returns a manifest in which the fragment's fields replace those of baseSpec. It
// keeps the transports that the fragment does not name.
func completeFragment(t *testing.T, fragment string) string {
	t.Helper()
	var base, change struct{ Spec object }
	must.Succeed(t, yaml.UnmarshalStrict([]byte(baseSpec), &base))
	must.Succeed(t, yaml.UnmarshalStrict([]byte(fragment), &change))

	transports := transportsIn(t, fragment)
	for _, existing := range transportsIn(t, baseSpec) {
		hasSameName := func(other object) bool { return other["name"] == existing["name"] }
		if !slices.ContainsFunc(transports, hasSameName) {
			transports = append(transports, existing)
		}
	}
	maps.Copy(base.Spec, change.Spec)
	base.Spec["transports"] = transports
	return string(must.Get(yaml.Marshal(object{
		"apiVersion": "messaginginbox.dev/v1alpha1",
		"kind":       "MessagingInbox",
		"metadata":   object{"name": "orders"},
		"spec":       base.Spec,
	})).Or(t))
}

// object is an untyped YAML mapping, so that a misspelled field reaches validation.
type object = map[string]any

func transportsIn(t *testing.T, fragment string) []object {
	t.Helper()
	var parsed struct{ Spec struct{ Transports []object } }
	must.Succeed(t, yaml.Unmarshal([]byte(fragment), &parsed))
	return parsed.Spec.Transports
}
