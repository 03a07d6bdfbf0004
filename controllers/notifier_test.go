package controllers

import (
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/wait"
)

// A thousand databases are found out of reach at once. Who has changed a resource meanwhile does not wait for them,
// nor does one whose database answers.
func TestNotifier_QueuesUnreachableLast(t *testing.T) {
	const dead = 1000
	queue := priorityqueue.New[reconcile.Request](t.Name())
	defer queue.ShutDown()
	news := newNotifier()
	defer news.end()
	must.Succeed(t, news.source().Start(t.Context(), queue))
	for n := range dead {
		news.notifyDatabase(fmt.Sprintf("dead/inbox-%d", n), false)
	}
	news.notifyDatabase("shop/answers", true)
	wait.Until(t, "all news are in the queue", func() bool { return queue.Len() == dead+1 })
	queue.Add(reconcile.Request{NamespacedName: types.NamespacedName{Namespace: "shop", Name: "changed"}})
	for range 2 {
		if next, _ := queue.Get(); next.Namespace != "shop" {
			t.Errorf("%s came first", next)
		}
	}
}
