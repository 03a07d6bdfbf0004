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
