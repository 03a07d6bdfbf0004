//go:build integration

package controllers

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

// minimalInbox returns a typed resource that sets only the required fields.
func minimalInbox(t *testing.T) *v1alpha1.MessagingInbox {
	t.Helper()
	return &v1alpha1.MessagingInbox{
		ObjectMeta: metav1.ObjectMeta{Namespace: newNamespace(t), Name: "orders"},
		Spec: v1alpha1.MessagingInboxSpec{
			Database:   v1alpha1.DatabaseSpec{SecretRef: v1alpha1.SecretKeyReference{Name: "database"}},
			Retention:  v1alpha1.RetentionSpec{ApplicationPeriod: v1alpha1.NewDuration(365 * 24 * time.Hour)},
			Transports: []v1alpha1.Transport{{Name: "orders", Type: v1alpha1.TransportAMQP}},
		},
	}
}

// createAndReadSpec creates a resource, and returns the spec that the API server has stored, as YAML.
func createAndReadSpec(t *testing.T, inbox client.Object) string {
	t.Helper()
	apply(t, inbox)
	stored := &unstructured.Unstructured{}
	stored.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind(v1alpha1.Kind))
	must.Succeed(t, kube.Get(t.Context(), client.ObjectKeyFromObject(inbox), stored))
	return string(must.Get(yaml.Marshal(stored.Object["spec"])).Or(t))
}

func TestCRD_StoresSameDefaultsForGoAndYAML(t *testing.T) {
	t.Parallel()
	written := &unstructured.Unstructured{}
	must.Succeed(t, yaml.Unmarshal([]byte(`
apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata: {name: orders}
spec:
  database: {secretRef: {name: database}}
  retention: {applicationPeriod: 8760h0m0s} # as Go encodes a year
  transports: [{name: orders, type: amqp}]`), written))
	written.SetNamespace(newNamespace(t))
	want := createAndReadSpec(t, written)
	must.Contain(t, want, "inbox: true", "maxDowntime: 24h", "marginPercent: 10")
	must.Equal(t, createAndReadSpec(t, minimalInbox(t)), want)
}

func TestCRD_DefaultsUnsetFieldsOfPartlySetStructs(t *testing.T) {
	t.Parallel()
	inbox := minimalInbox(t)
	inbox.Spec.Table.Owner = "shop"
	inbox.Spec.Pruning.Suspend = true
	inbox.Spec.Redelivery.LostAcks = 2
	must.Contain(t, createAndReadSpec(t, inbox), "name: messenger_inbox", "schedule: H * * * *", "timeZone: UTC",
		"maxDuration: 10m", "maxDowntime: 24h", "maxHandlerTime: 60s", "maxWorkerHang: 2h")
}

func TestCRD_KeepsExplicitZeros(t *testing.T) {
	t.Parallel()
	inbox := minimalInbox(t)
	zero := &v1alpha1.Duration{}
	inbox.Spec.Redelivery = v1alpha1.RedeliverySpec{MaxDowntime: zero, MaxHandlerTime: zero, MaxWorkerHang: zero}
	inbox.Spec.Retention.MarginPercent = new(int32(0))
	inbox.Spec.Transports[0].Inbox = new(false)
	must.Contain(t, createAndReadSpec(t, inbox),
		"maxDowntime: 0s", "maxHandlerTime: 0s", "maxWorkerHang: 0s", "marginPercent: 0", "inbox: false")
}

func TestCRD_RequiresApplicationPeriod(t *testing.T) {
	t.Parallel()
	for _, retention := range []v1alpha1.RetentionSpec{{}, {MarginPercent: new(int32(20))}} {
		inbox := minimalInbox(t)
		inbox.Spec.Retention = retention
		must.Fail(t, kube.Create(t.Context(), inbox), "spec.retention.applicationPeriod: Required value",
			"Symfony's inbox.retention, which is 7d unless it was changed")
	}
}
