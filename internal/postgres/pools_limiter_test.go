package postgres

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

// slotQueue is a database with one contested slot. It needs no server, and runs in a synctest bubble.
type slotQueue struct {
	*Pools
	config   *Config
	notified chan string
}

// newSlotQueue queues the owners "first" and "second", and then frees a slot, of which "first" is
// notified. Watch runs with the given interval.
func newSlotQueue(t *testing.T, interval time.Duration) slotQueue {
	t.Helper()
	q := slotQueue{
		Pools:    NewPools(PoolOptions{}),
		config:   must.Get(Parse("postgresql://u:p@db/shop?sslmode=disable")).Or(t),
		notified: make(chan string, 10),
	}
	go q.Watch(t.Context(), interval, func(owner string, _ bool) { q.notified <- owner })
	synctest.Wait()
	q.mustAcquire(t, "permanent")
	release := q.mustAcquire(t, "temporary")
	q.mustWait(t, "first")
	q.mustWait(t, "second")
	release()
	q.mustHaveNotified(t, "first")
	return q
}

func (q slotQueue) mustAcquire(t *testing.T, owner string) (release func()) {
	t.Helper()
	release = q.TryAcquire(owner, q.config)
	if release == nil {
		t.Fatalf("%s got no slot", owner)
	}
	return release
}

func (q slotQueue) mustWait(t *testing.T, owner string) {
	t.Helper()
	if q.TryAcquire(owner, q.config) != nil {
		t.Fatalf("%s got a slot", owner)
	}
}

// mustHaveNotified asserts which owners were notified since the previous call.
func (q slotQueue) mustHaveNotified(t *testing.T, want ...string) {
	t.Helper()
	synctest.Wait()
	var owners []string
	for len(q.notified) > 0 {
		owners = append(owners, <-q.notified)
	}
	must.EqualList(t, owners, want, "notified owners")
}

func TestTryAcquire_ServesOwnersInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newSlotQueue(t, time.Second)
		time.Sleep(reservationTimeout - time.Nanosecond)
		q.mustWait(t, "newcomer")
		q.mustWait(t, "second") // a retry keeps the owner's place

		q.mustAcquire(t, "first")()
		q.mustHaveNotified(t, "second")
		q.mustWait(t, "first")

		q.mustAcquire(t, "second")()
		q.mustHaveNotified(t, "newcomer")
	})
}

func TestTryAcquire_PassesOnUnusedReservation(t *testing.T) {
	other := must.Get(Parse("postgresql://u:p@db/other?sslmode=disable")).Or(t)
	for name, leave := range map[string]func(slotQueue){
		"forgotten":        func(q slotQueue) { q.Forget("first") },
		"dequeued":         func(q slotQueue) { q.Dequeue("first") },
		"changed database": func(q slotQueue) { q.TryAcquire("first", other) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				q := newSlotQueue(t, time.Minute)
				leave(q)
				q.mustHaveNotified(t, "second")
				q.mustWait(t, "first")
				q.mustAcquire(t, "second")
			})
		})
	}
}

func TestTryAcquire_OffersExpiredReservationToNextOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newSlotQueue(t, time.Minute)
		time.Sleep(time.Minute)
		q.mustHaveNotified(t, "second")
		q.mustAcquire(t, "second")
		q.mustWait(t, "first")
	})
}

// A busy work queue delays every notified owner. The slot must not circulate without being used.
func TestTryAcquire_ServesLateOwners(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newSlotQueue(t, time.Second)
		for _, owner := range []string{"first", "second"} {
			time.Sleep(reservationTimeout + 2*time.Second)
			q.mustAcquire(t, owner)()
		}
	})
}
