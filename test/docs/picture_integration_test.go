//go:build integration

package docs

import (
	"encoding/json"
	"flag"
	"fmt"
	"html"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/cli"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/test/support/apiserver"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/terminal"
)

var update = flag.Bool("update", false, "rewrite "+statusPicture)

const statusPicture = "docs/images/status.svg"

// evaluatedAt is fixed, so that the time until the next scheduled run is too.
var evaluatedAt = time.Date(2026, 11, 30, 12, 5, 0, 0, time.UTC)

// The picture shows the imported manifest with a period of one hour. "make picture" runs this test with -update.
func TestInstallGuide_PictureShowsRealStatus(t *testing.T) {
	terminal.AllowColors(t)
	environment, config, err := apiserver.Start()
	must.Succeed(t, err)
	t.Cleanup(func() { must.Succeed(t, environment.Stop()) })
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	must.Succeed(t, os.WriteFile(kubeconfig, environment.KubeConfig, 0o600))
	kube := must.Get(apiserver.Client(config, corev1.AddToScheme, v1alpha1.AddToScheme)).Or(t)

	document := strings.Replace(search(t, manifestBlock, prepareGuide)[0].text, "#period: 30d", "period: 1h", 1)
	inbox := must.Get(manifest.Parse(prepareGuide, []byte(document))).Or(t)[0]
	must.Succeed(t, kube.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: inbox.Namespace}}))
	must.Succeed(t, kube.Create(t.Context(), inbox))
	inbox.Status = movedToPresent(t, statusAfterFirstRun(inbox.DeepCopy()))
	must.Succeed(t, kube.Status().Update(t.Context(), inbox))

	const arguments = "status orders -n shop"
	output := terminal.Output(t, func(screen io.Writer) {
		commandLine := append(strings.Fields("kubectl-inbox "+arguments), "--kubeconfig", kubeconfig)
		cli.Invocation{Arguments: commandLine, Stdout: screen, Stderr: screen}.Run(t.Context())
	})
	must.Contain(t, output, "Not ready (TooShort)")
	picture := drawTerminal("$ kubectl inbox " + arguments + "\n" + output)
	if *update {
		must.Succeed(t, os.WriteFile(filepath.Join(root, statusPicture), []byte(picture), 0o600))
	}
	if picture != read(t, statusPicture) {
		t.Errorf("%s is not current: run make picture. The output is now:\n%s", statusPicture, output)
	}
}

// statusAfterFirstRun lets the policy evaluate a healthy database, and a run that found three failed messages.
func statusAfterFirstRun(inbox *v1alpha1.MessagingInbox) v1alpha1.MessagingInboxStatus {
	ranAt := evaluatedAt.Add(-10 * time.Minute)
	inbox.CreationTimestamp.Time = ranAt
	facts := &policy.Facts{
		Database: policy.DatabaseFacts{
			Inspected: true, SchemaName: "public", Schema: policy.SchemaFacts{Met: true, TableID: "1", Renewable: true},
		},
		Records: policy.RecordFacts{
			Sample:     &policy.TableSample{Rows: 308_412, Bytes: 53 << 20, Ends: map[string]policy.Ends{"async": {}}},
			Transports: &policy.TransportSample{All: true, LastRecords: map[string]time.Time{"async": ranAt}},
		},
		Cluster: &policy.ClusterFacts{},
	}
	first := policy.Evaluate(inbox, facts, ranAt)

	queue := v1alpha1.ScannedQueue{Source: "public.messenger_messages", Queue: "failed", Messages: 3}
	run := &v1alpha1.PruningRun{
		Job: "orders-prune-1", Result: v1alpha1.RunDone, CompletedAt: metav1.NewTime(ranAt), RenewOnly: !first.MayDelete,
		Scan: &v1alpha1.ScanResult{StartedAt: new(metav1.NewTime(ranAt)), RecordsRenewed: 1, Queues: []v1alpha1.ScannedQueue{queue}},
	}
	facts.Cluster.Pruning = policy.PruningJobs{LastStart: ranAt, Ended: []policy.EndedRun{{Result: run}}}
	return policy.Evaluate(first.DeepCopy(), facts, ranAt).Status
}

// movedToPresent shifts the times of a status, because the CLI prints ages by the real clock. It prints
// them in whole minutes, so the output stays the same for most of a minute.
func movedToPresent(t *testing.T, status v1alpha1.MessagingInboxStatus) (moved v1alpha1.MessagingInboxStatus) {
	t.Helper()
	shift := time.Since(evaluatedAt) - time.Second
	timestamp := regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:]{8}Z`)
	encoded := timestamp.ReplaceAllStringFunc(string(must.Get(json.Marshal(status)).Or(t)), func(text string) string {
		return must.Get(time.Parse(time.RFC3339, text)).Or(t).Add(shift).Format(time.RFC3339)
	})
	must.Succeed(t, json.Unmarshal([]byte(encoded), &moved))
	return moved
}

// drawTerminal returns an SVG image of text with the CLI's colors.
func drawTerminal(text string) string {
	const padding, columnWidth, lineHeight = 20, 9, 19
	colors := strings.NewReplacer(
		"\x1b[31m", `<tspan fill="#ff7b72">`,
		"\x1b[32m", `<tspan fill="#3fb950">`,
		"\x1b[33m", `<tspan fill="#d29922">`,
		"\x1b[39m", `<tspan>`,
		"\x1b[0m", `</tspan>`,
		" ", "\u00a0", // SVG collapses ordinary spaces.
	)
	lines := strings.Split(strings.TrimSpace(text), "\n")
	var svg strings.Builder
	svg.WriteString("<!-- Generated by make picture. DO NOT EDIT. -->\n")
	fmt.Fprintf(&svg, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" role="img"
     font-family="ui-monospace, Menlo, Consolas, 'DejaVu Sans Mono', monospace" font-size="14" fill="#e6edf3">
  <title>The status of a resource whose retention is too short</title>
  <rect width="100%%" height="100%%" rx="8" fill="#0d1117"/>
`, 2*padding+terminal.Columns*columnWidth, 2*padding+len(lines)*lineHeight)
	for i, line := range lines {
		baseline := padding + i*lineHeight + 14
		fmt.Fprintf(&svg, "  <text x=\"%d\" y=\"%d\">%s</text>\n", padding, baseline, colors.Replace(html.EscapeString(line)))
	}
	return svg.String() + "</svg>\n"
}
