package controllers

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/test/support/must"
)

// stuckReader blocks for an hour, ignoring its context.
type stuckReader struct{ client.Reader }

func (stuckReader) Get(context.Context, client.ObjectKey, client.Object, ...client.GetOption) error {
	time.Sleep(time.Hour)
	return errors.New("timeout")
}

func TestCheckLiveness_FailsWhileReconcileIsStuck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, done := &Reconciler{Live: stuckReader{}, Clock: time.Now}, make(chan error)
		go func() {
			_, err := r.Reconcile(t.Context(), ctrl.Request{
				NamespacedName: client.ObjectKey{Namespace: "shop", Name: "orders"},
			})
			done <- err
		}()
		time.Sleep(2 * timeLimit)
		must.Succeed(t, r.CheckLiveness(nil))
		time.Sleep(stuckAfter)
		must.Fail(t, r.CheckLiveness(nil), "shop/orders")
		must.Fail(t, <-done, "timeout")
		must.Succeed(t, r.CheckLiveness(nil))
	})
}
