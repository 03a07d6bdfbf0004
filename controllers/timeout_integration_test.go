//go:build integration

package controllers

import (
	"context"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/messaginginbox/operator/test/support/must"
)

// lateClient reports a timeout for each object that it has created.
type lateClient struct{ client.Client }

func (c lateClient) Create(ctx context.Context, object client.Object, options ...client.CreateOption) error {
	unseen, _ := object.DeepCopyObject().(client.Object) // the caller gets no response
	if err := c.Client.Create(ctx, unseen, options...); err != nil {
		return err
	}
	return apierrors.NewTimeoutError("stored too late", 0)
}

func TestCreateDespiteTimeout_ReadsStoredObject(t *testing.T) {
	t.Parallel()
	inbox := newInbox(t, newNamespace(t), "")
	duplicate := inbox.DeepCopy()
	must.Succeed(t, createDespiteTimeout(t.Context(), lateClient{kube}, inbox))
	must.Equal(t, inbox.UID, get(t, inbox).UID, "UID")

	err := createDespiteTimeout(t.Context(), kube, duplicate)
	must.Equal(t, apierrors.IsAlreadyExists(err), true, "a duplicate without a timeout fails")
}

func TestRetryOnTimeout_LimitsAttempts(t *testing.T) {
	t.Parallel()
	attempts := 0
	err := retryOnTimeout(func() error {
		attempts++
		if attempts > maxAttempts {
			return nil
		}
		return apierrors.NewTimeoutError("busy", 0)
	})
	must.Equal(t, apierrors.IsTimeout(err), true, "the last timeout is returned")
	must.Equal(t, attempts, maxAttempts, "attempts")
}
