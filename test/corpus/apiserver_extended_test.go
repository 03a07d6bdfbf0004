//go:build integration && extended

package corpus

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/cli"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/test/support/apiserver"
	"github.com/messaginginbox/operator/test/support/must"
)

// The API server accepts each manifest, and an open TODO about the window blocks pruning.
func TestCorpus_ManifestsAreAccepted(t *testing.T) {
	kube := must.Get(apiserver.Client(apiserver.Run(t), v1alpha1.AddToScheme)).Or(t)
	scripts := archives(t)
	for _, name := range slices.Sorted(maps.Keys(scripts)) {
		t.Run(name, func(t *testing.T) {
			imported := replayWindow.ReplaceAllString(section(t, scripts[name], "inbox.yaml"), "")
			local, err := manifest.Parse(name, []byte(imported))
			if err != nil || len(local) != 1 {
				t.Fatalf("%d resources, %v", len(local), err)
			}
			stored := &v1alpha1.MessagingInbox{}
			// Not the typed local object: its defaults are already filled in.
			if err := kube.Create(t.Context(), unstructuredOf(t, imported, name)); err != nil {
				t.Fatalf("the API server refuses it: %v", err)
			}
			must.Succeed(t, kube.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: name}, stored))
			if !equality.Semantic.DeepEqual(stored.Spec, local[0].Spec) {
				t.Errorf("the API server stored\n%+v\nthe command line reads\n%+v", stored.Spec, local[0].Spec)
			}

			condition := retentionSafe(t, imported)
			unbounded := regexp.MustCompile(`TODO: .*(Set redelivery|no failure transport)`).MatchString(imported)
			switch {
			case condition.Status == metav1.ConditionUnknown:
				t.Errorf("check gives no answer: %s", condition.Message)
			case unbounded && condition.Status == metav1.ConditionTrue:
				t.Errorf("a window that is not known counts as safe: %s", condition.Message)
			}
		})
	}
}

// replayWindow matches the TODO that deliberately makes a manifest invalid.
var replayWindow = regexp.MustCompile(`.*replayWindow.*\n`)

// retentionSafe returns the condition that inbox check prints for the manifest.
func retentionSafe(t *testing.T, content string) metav1.Condition {
	t.Helper()
	file := filepath.Join(t.TempDir(), "inbox.yaml")
	must.Succeed(t, os.WriteFile(file, []byte(content), 0o600))
	var out bytes.Buffer
	command := cli.NewRootCommand()
	command.SetArgs([]string{"check", "-f", file, "-o", "json"})
	command.SetOut(&out)
	if err := command.Execute(); err != nil && !strings.Contains(err.Error(), "would not be Ready") {
		t.Fatal(err)
	}
	var answer struct {
		Inboxes []struct{ Conditions []metav1.Condition }
	}
	if err := json.Unmarshal(out.Bytes(), &answer); err != nil || len(answer.Inboxes) != 1 {
		t.Fatalf("%v in %s", err, out.String())
	}
	condition := meta.FindStatusCondition(answer.Inboxes[0].Conditions, v1alpha1.ConditionRetentionSafe)
	if condition == nil {
		t.Fatalf("no condition RetentionSafe in %s", out.String())
	}
	return *condition
}

func unstructuredOf(t *testing.T, content, name string) *unstructured.Unstructured {
	t.Helper()
	object := &unstructured.Unstructured{}
	must.Succeed(t, yaml.UnmarshalStrict([]byte(content), &object.Object))
	object.SetNamespace("default")
	object.SetName(name)
	return object
}
