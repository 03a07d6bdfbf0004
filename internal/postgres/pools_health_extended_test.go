//go:build integration && extended

package postgres_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
)

func TestWatch_NotifiesOwnersOfOutageAndRecovery(t *testing.T) {
	t.Parallel()
	server := must.Get(pgtest.Start(t.Context(), pgtest.Options{})).Or(t)
	t.Cleanup(func() { _ = server.Stop() }) // it may have been stopped
	p := newPools(t, postgres.PoolOptions{})
	mustGet(t, p, "one", connect.Config(t, server.URL("postgres")))
	mustGet(t, p, "two", connect.Config(t, server.URL("postgres")))
	mustGet(t, p, "healthy", connect.Config(t, pgtest.Shared(t).NewDatabase(t)))

	watchCtx, stop := context.WithCancel(t.Context())
	defer stop()
	notified := &notifications{}
	go p.Watch(watchCtx, 50*time.Millisecond, notified.record)
	p.CheckHealth(t.Context(), 3)
	if owners := notified.sorted(); len(owners) != 0 {
		t.Fatalf("notified %v while all databases are healthy", owners)
	}
	must.Succeed(t, server.ShutDown())
	want := []string{"one", "two"}
	wait.Until(t, "both owners are notified", func() bool { return slices.Equal(notified.sorted(), want) })
	p.CheckHealth(t.Context(), 3)
	must.EqualList(t, notified.sorted(), want, "notified owners")
	must.Succeed(t, server.StartAgain(t.Context()))
	want = []string{"one", "one", "two", "two"}
	wait.Until(t, "both owners are notified of the recovery", func() bool { return slices.Equal(notified.sorted(), want) })
}

func TestWatch_DetectsHungServer(t *testing.T) {
	t.Parallel()
	server := must.Get(pgtest.Start(t.Context(), pgtest.Options{})).Or(t)
	must.Cleanup(t, server.Stop)
	p := newPools(t, postgres.PoolOptions{Limits: postgres.Limits{ConnectTimeout: 2 * time.Second}})
	mustGet(t, p, "one", connect.Config(t, server.URL("postgres")))
	watchCtx, stop := context.WithCancel(t.Context())
	defer stop()
	notified := &notifications{}
	go p.Watch(watchCtx, 50*time.Millisecond, notified.record)
	must.Succeed(t, server.Pause())
	wait.Until(t, "the owner is notified", func() bool { return slices.Equal(notified.sorted(), []string{"one"}) })
}
