package policy

import (
	"fmt"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestStaggerMinute_SpreadsResources(t *testing.T) {
	minutes := map[int]bool{}
	for n := range 1000 {
		inbox := &v1alpha1.MessagingInbox{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: fmt.Sprint("inbox-", n)}}
		minutes[staggerMinute(inbox)%15] = true
	}
	must.Equal(t, len(minutes), 15)
}

// A record is renewed at an age of 12 hours, and must then survive two intervals.
func TestScheduleTooRare_AcceptsExactlyTwoIntervals(t *testing.T) {
	for period, want := range map[string]bool{"348h": false, "347h59m": true} {
		spec := declared(t, ordinary+"pruning: {schedule: '@weekly'}\n  retention: {applicationPeriod: "+period+"}")
		must.Equal(t, scheduleTooRare(spec), want, period)
	}
}
