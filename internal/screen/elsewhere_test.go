package screen

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/must"
)

func TestResourcesOfOtherClustersAreShown(t *testing.T) {
	at := func(hours int) metav1.Time {
		return metav1.NewTime(options().Now.Add(time.Duration(hours) * time.Hour))
	}
	for name, test := range map[string]struct {
		needs *metav1.Duration
		want  string
	}{
		"with a bound":    {&metav1.Duration{Duration: 300 * time.Hour}, "needs records for 300h (said 120m ago"},
		"without a bound": {nil, "needs records without a bound (said 120m ago"},
	} {
		t.Run(name, func(t *testing.T) {
			inbox := read(t, "ready")
			inbox.Status.Retention.OtherLeases = []v1alpha1.Lease{{ID: "3f2a91bc07", Retention: test.needs, Expires: at(400)}}
			shown := show(t, inbox, options())
			must.Say(t, shown, "\n  other     lease 3f2a91bc07 "+test.want, "expires at "+at(400).UTC().Format(time.RFC3339))
		})
	}
}
