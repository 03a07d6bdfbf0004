//go:build integration

package database_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/test/connect"
	"github.com/messaginginbox/operator/test/must"
	"github.com/messaginginbox/operator/test/postgres"
	"github.com/messaginginbox/operator/test/wait"
)

// told collects the owners that a watch tells of.
type told struct {
	mutex  sync.Mutex
	owners []string
}

func (l *told) tell(owner string, _ bool) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.owners = append(l.owners, owner)
}

func (l *told) sorted() []string {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return slices.Sorted(slices.Values(l.owners))
}

func TestADatabaseThatEndsAndComesBackIsToldToItsOwnersOnly(t *testing.T) {
	dying := must.Get(postgres.Start(t.Context(), postgres.Options{})).Or(t)
	t.Cleanup(func() { _ = dying.Stop() }) // it may have been stopped
	p := pools(t, database.PoolOptions{})
	get(t, p, "one", connect.Config(t, dying.URL("postgres")))
	get(t, p, "two", connect.Config(t, dying.URL("postgres")))
	get(t, p, "unconcerned", connect.Config(t, postgres.Shared(t).NewDatabase(t)))

	watching, stop := context.WithCancel(t.Context())
	defer stop()
	heard := &told{}
	go p.Watch(watching, 50*time.Millisecond, heard.tell)
	p.CheckHealth(t.Context(), 3)
	if owners := heard.sorted(); len(owners) != 0 {
		t.Fatalf("told of %v while all databases answer", owners)
	}
	must.Succeed(t, dying.ShutDown())
	want := []string{"one", "two"}
	wait.Until(t, "both owners are told of the end", func() bool { return slices.Equal(heard.sorted(), want) })
	p.CheckHealth(t.Context(), 3)
	must.EqualList(t, heard.sorted(), want, "told: each owner must be told once, and nobody else")
	must.Succeed(t, dying.StartAgain(t.Context()))
	want = []string{"one", "one", "two", "two"}
	wait.Until(t, "both owners are told that it is back", func() bool { return slices.Equal(heard.sorted(), want) })
}

func TestADatabaseThatFallsSilentIsTold(t *testing.T) {
	frozen := must.Get(postgres.Start(t.Context(), postgres.Options{})).Or(t)
	must.End(t, frozen.Stop)
	p := pools(t, database.PoolOptions{})
	get(t, p, "one", connect.Config(t, frozen.URL("postgres")))
	watching, stop := context.WithCancel(t.Context())
	defer stop()
	heard := &told{}
	go p.Watch(watching, 50*time.Millisecond, heard.tell)
	must.Succeed(t, frozen.Pause())
	wait.Until(t, "its owner is told", func() bool { return slices.Equal(heard.sorted(), []string{"one"}) })
	last := p.LastAnswer("one")
	if last.IsZero() {
		t.Fatal("when it answered is forgotten with its pool")
	}
	p.CheckHealth(t.Context(), 1)
	if got := p.LastAnswer("one"); !got.Equal(last) {
		t.Errorf("a silent database answered at %s, after %s", got, last)
	}
}

func TestTheWatchKeepsTheLastAnswerFresh(t *testing.T) {
	p := pools(t, database.PoolOptions{})
	get(t, p, "one", connect.Config(t, postgres.Shared(t).NewDatabase(t)))
	asked := p.LastAnswer("one")
	if asked.IsZero() || time.Since(asked) > time.Minute {
		t.Fatalf("the check of the pool answered at %s", asked)
	}
	watching, stop := context.WithCancel(t.Context())
	defer stop()
	go p.Watch(watching, 50*time.Millisecond, func(string, bool) {})
	wait.Until(t, "an answer to the watch counts", func() bool { return p.LastAnswer("one").After(asked) })
	if at := p.LastAnswer("unknown"); !at.IsZero() {
		t.Errorf("an unknown owner's database answered at %s", at)
	}
	p.Forget("one")
	if at := p.LastAnswer("one"); !at.IsZero() {
		t.Errorf("an owner that is gone is remembered: %s", at)
	}
}
