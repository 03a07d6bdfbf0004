package postgres

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/test/support/must"
)

// configOf parses "host/database".
func configOf(t *testing.T, target string) *Config {
	t.Helper()
	return must.Get(Parse("postgresql://u:p@" + target)).Or(t)
}

// admitted requests slots for n reconciles of a database, and returns how many got them.
func admitted(t *testing.T, g *Gate, c *Config, n int) (count int) {
	t.Helper()
	for range n {
		if release, ok := g.admit(t.Context(), c); ok {
			t.Cleanup(release)
			count++
		}
	}
	return count
}

func TestGate_AdmitsTwoPerDatabaseAndFourPerServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewGate(Limits{}, time.Now)
		must.Equal(t, admitted(t, g, configOf(t, "pg/locked"), 10), 2, "of a locked database")
		must.Equal(t, admitted(t, g, configOf(t, "pg/orders"), 1), 1, "of its neighbor")
		must.Equal(t, admitted(t, g, configOf(t, "pg/mails"), 2), 1, "of a third database")
		must.Equal(t, admitted(t, g, configOf(t, "other/locked"), 2), 2, "on another server")
	})
}

func TestGate_WaitsOneSecondForDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, c := NewGate(Limits{}, time.Now), configOf(t, "pg/shop")
		admitted(t, g, c, slotsPerDatabase)
		started := time.Now()
		_, err := g.Open(t.Context(), c)
		must.Equal(t, err, ErrBusy)
		must.Equal(t, time.Since(started), time.Second, "wait")
	})
}

func TestGate_WaitsFiveSecondsForServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewGate(Limits{}, time.Now)
		admitted(t, g, configOf(t, "pg/orders"), slotsPerDatabase)
		admitted(t, g, configOf(t, "pg/mails"), slotsPerDatabase)
		started := time.Now()
		_, err := g.Open(t.Context(), configOf(t, "pg/shop"))
		must.Equal(t, err, ErrBusy)
		must.Equal(t, time.Since(started), 5*time.Second, "wait")
	})
}

// Two locked databases hold all slots of a server, and many of their resources wait.
func TestGate_GivesNextSlotToNeighborOfLockedDatabases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, locked := NewGate(Limits{}, time.Now), configOf(t, "pg/locked")
		admitted(t, g, configOf(t, "pg/also-locked"), 2)
		admitted(t, g, locked, 1)
		release, _ := g.admit(t.Context(), locked)
		order := make(chan string, 11)
		for _, database := range append(slices.Repeat([]string{"locked"}, 10), "neighbor") {
			c := configOf(t, "pg/"+database)
			go func() {
				if _, ok := g.admit(t.Context(), c); ok {
					order <- database
				}
			}()
			synctest.Wait()
		}
		release()
		must.Equal(t, <-order, "neighbor", "first admitted")
	})
}

// Behind a pooler, each database that hangs has its own outage, and each retry holds a slot for seconds.
func TestGate_LeavesSlotsBesideRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewGate(Limits{}, time.Now)
		var hanging []*Config
		for n := range 60 {
			c := configOf(t, fmt.Sprintf("pooler/hanging%d", n))
			g.outages.record(c, &ConnectError{config: c, cause: context.DeadlineExceeded, dialed: true})
			hanging = append(hanging, c)
		}
		time.Sleep(minBackoff)
		retries := 0
		for _, c := range hanging {
			retries += admitted(t, g, c, 1)
		}
		must.Equal(t, retries, 2, "retries at once")
		must.Equal(t, admitted(t, g, configOf(t, "pooler/shop"), 2), 2, "of a healthy database")
	})
}

func TestGate_ReportsOutageWithoutSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, c := NewGate(Limits{}, time.Now), configOf(t, "pg/shop")
		failDial(g.outages, c)
		admitted(t, g, c, slotsPerServer)
		_, err := g.Open(t.Context(), c)
		must.Equal(t, Classify(err).Reason, errclass.ReasonUnreachable)
	})
}

func TestGate_DoesNotDialServerThatFailedDuringWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, c := NewGate(Limits{}, time.Now), configOf(t, "127.0.0.1:1/shop")
		releaseFirst, _ := g.admit(t.Context(), c)
		releaseSecond, _ := g.admit(t.Context(), c)
		result := make(chan error)
		go func() {
			_, err := g.Open(t.Context(), c)
			result <- err
		}()
		synctest.Wait()
		failDial(g.outages, c)
		releaseFirst()
		releaseSecond()
		must.Fail(t, <-result, "no answer in time") // A new dial would be refused.
		must.Equal(t, len(g.semaphores), 0, "semaphores in use")
	})
}

func TestGate_KeepsNoStateAfterUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewGate(Limits{}, time.Now)
		var reconciles sync.WaitGroup
		for n := range 30 {
			c := configOf(t, fmt.Sprintf("pg/db%d", n%5))
			reconciles.Go(func() {
				if release, ok := g.admit(t.Context(), c); ok {
					time.Sleep(400 * time.Millisecond) // so that some waits succeed and others expire
					release()
				}
			})
		}
		reconciles.Wait()
		must.Equal(t, len(g.semaphores), 0, "semaphores")
	})
}
