package postgres

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

// failDial records that no host of c accepted a connection in time.
func failDial(o *outages, c *Config) {
	o.record(c, &ConnectError{config: c, cause: context.DeadlineExceeded})
}

func backoffOf(o *outages, c *Config) time.Duration {
	remaining, _ := o.find(c)
	return remaining
}

func TestOutages_BackOffExponentially(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, c := newOutages(time.Now), configOf(t, "pg/shop")
		for _, backoff := range []time.Duration{15 * time.Second, 30 * time.Second, time.Minute, time.Minute} {
			failDial(o, c)
			failDial(o, c) // a concurrent reconcile
			must.Equal(t, backoffOf(o, c), backoff, "backoff")
			time.Sleep(backoff)
			must.Equal(t, backoffOf(o, c), 0, "rest of the backoff")
		}
		o.record(c, nil)
		failDial(o, c)
		must.Equal(t, backoffOf(o, c), 15*time.Second, "backoff after a recovery")
	})
}

func TestOutages_IgnoreDialWithOtherTimeout(t *testing.T) {
	o := newOutages(time.Now)
	failDial(o, configOf(t, "pg/impatient?connect_timeout=1"))
	must.Equal(t, backoffOf(o, configOf(t, "pg/shop")), 0, "backoff")
}

func TestOutages_DropTargetsThatAreNotRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutages(time.Now)
		failDial(o, configOf(t, "mistyped/shop"))
		time.Sleep(2 * time.Hour)
		failDial(o, configOf(t, "pg/shop"))
		must.Equal(t, len(o.byKey), 1, "outages")
	})
}

func TestOutages_ShowEachTenantOnlyItsOwnNames(t *testing.T) {
	alice := must.Get(Parse("postgresql://alice:p@pg/${PAYROLL}")).Or(t)
	bob := must.Get(Parse("postgresql://bob:p@pg/shop")).Or(t)
	g := NewGate(Limits{}, func() time.Time { return time.Unix(0, 0) })
	first := &ConnectError{config: alice, cause: context.DeadlineExceeded, timeout: 5 * time.Second}
	g.outages.record(alice, first)

	must.Equal(t, Classify(g.backoffError(alice)), Classify(first), "the first tenant's failure during the backoff")
	must.Equal(t, g.backoffError(bob).Error(), "pg:5432/shop as bob: no answer in time (the connection timeout is 5s): "+
		"check the host, port, server load, and any firewall or pooler")
	must.Equal(t, errors.Is(g.backoffError(bob), first.cause), false, "the original error is kept")
}
