package policy

import (
	"cmp"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/test/support/manifests"
	"github.com/messaginginbox/operator/test/support/must"
)

// start is the reference time of the tests.
var start = time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)

var noon = time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)

// declared parses a spec and applies the CRD's defaults.
func declared(t testing.TB, spec string) *v1alpha1.MessagingInboxSpec {
	t.Helper()
	document := manifests.WithDefaultRetention(`apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata: {name: orders}
spec:
  database: {secretRef: {name: database}}
  discardsFailedMessages: true
  ` + spec)
	return &must.Get(manifest.Parse("test", []byte(document))).Or(t)[0].Spec
}

func mustBe(t testing.TB, condition metav1.Condition, status metav1.ConditionStatus, reason string, says ...string) {
	t.Helper()
	if condition.Status != status || condition.Reason != reason {
		t.Errorf("%s = %s (%s), want %s (%s): %s", condition.Type, condition.Status, condition.Reason, status, reason,
			condition.Message)
	}
	must.Contain(t, condition.Message, says...)
}

// mustBeBrief asserts the usual length limit of a message.
func mustBeBrief(t *testing.T, condition metav1.Condition) {
	t.Helper()
	if length := len(condition.Message); length > 250 {
		t.Errorf("the message has %d characters: %s", length, condition.Message)
	}
}

func conditionOf(d *Decision, conditionType string) metav1.Condition {
	return *cmp.Or(meta.FindStatusCondition(d.Status.Conditions, conditionType), &metav1.Condition{Type: conditionType})
}

func hoursAgo(hours time.Duration) *metav1.Time {
	return &metav1.Time{Time: start.Add(-hours * time.Hour)}
}
