package postgres

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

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

func TestGate_WaitsOneSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, c := NewGate(Limits{}, time.Now), configOf(t, "pg/shop")
		admitted(t, g, c, slotsPerDatabase)
		started := time.Now()
		_, err := g.Open(t.Context(), c)
		must.Equal(t, err, ErrBusy)
		must.Equal(t, time.Since(started), time.Second, "wait")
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
