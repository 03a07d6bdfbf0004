//go:build integration

package probe_test

import (
	"bufio"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/beanstalkd/go-beanstalk"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/wait"
)

func TestBeanstalkd_CountsJobsByState(t *testing.T) {
	t.Parallel()
	server := brokers.Run(t, brokers.StartBeanstalkd)
	connection := must.Get(beanstalk.Dial("tcp", server.Address())).Or(t)
	t.Cleanup(func() { _ = connection.Close() })
	tube, set := beanstalk.NewTube(connection, "orders"), beanstalk.NewTubeSet(connection, "orders")
	put := func(count int, delay, ttr time.Duration) {
		for range count {
			must.Get(tube.Put([]byte("\xff\x00not UTF-8"), 1, delay, ttr)).Or(t)
		}
	}
	started := time.Now()
	put(9, 0, 10*time.Minute)
	put(4, time.Hour, 90*time.Second)
	reserve := func() uint64 {
		id, _, err := set.Reserve(time.Second)
		must.Succeed(t, err)
		return id
	}
	must.Succeed(t, connection.Bury(reserve(), 1))
	reserve()
	reserve()
	for name, test := range map[string]struct {
		dsn   string
		place probe.Place
	}{
		"DSN query":  {"beanstalkd://" + server.Address() + "?tube_name=orders", probe.Place{}},
		"spec field": {"beanstalkd://" + server.Address(), probe.Place{Queue: "orders"}},
	} {
		t.Run(name, func(t *testing.T) {
			seen := mustProbe(t, newTarget(t, redelivery.Beanstalkd, test.dsn, test.place))
			if seen.Oldest == nil || seen.Oldest.Before(started.Add(-time.Minute-time.Second)) ||
				seen.Oldest.After(started) {
				t.Errorf("Oldest = %v, want the minute of %s", seen.Oldest, started)
			}
			seen.Oldest = nil
			mustObserve(t, seen, queuestate.Observation{Pending: 6, InFlight: 2, Stuck: 1, OldestJob: 4,
				Settings: queuestate.Settings{TTR: new(10 * time.Minute), KeepsHandled: true}})
		})
	}
	t.Run("missing tube", func(t *testing.T) {
		seen := mustProbe(t,
			newTarget(t, redelivery.Beanstalkd, "beanstalkd://"+server.Address()+"?tube_name=nothing", probe.Place{}))
		if len(seen.Gaps) != 1 || !strings.Contains(seen.Gaps[0], "nothing") || seen.Pending != 0 {
			t.Errorf("got %s, want a gap that names the tube", formatObservation(seen))
		}
	})
	t.Run("connection refused", func(t *testing.T) {
		mustFail(t, newTarget(t, redelivery.Beanstalkd, "beanstalkd://127.0.0.1:1", probe.Place{}),
			probe.ReasonUnreachable, "127.0.0.1:1")
	})
}

// Reserving the only old job must not reset the transport's age.
func TestBeanstalkd_TracksAgeOfReservedJob(t *testing.T) {
	t.Parallel()
	server := brokers.Run(t, brokers.StartBeanstalkd)
	connection := must.Get(beanstalk.Dial("tcp", server.Address())).Or(t)
	t.Cleanup(func() { _ = connection.Close() })
	must.Get(connection.Put([]byte("old"), 1, 0, time.Hour)).Or(t)
	observer := probe.NewObserver(100*time.Millisecond, time.Now, func(string) {})
	defer observer.Close()
	targets := []probe.Target{newTarget(t, redelivery.Beanstalkd, "beanstalkd://"+server.Address(), probe.Place{})}
	await := func(what string, matches func(queuestate.Observation) bool) (seen queuestate.Observation) {
		t.Helper()
		wait.Until(t, what, func() bool {
			result := observer.Results("one", targets)[0]
			if result.Seen != nil {
				seen = *result.Seen
			}
			return result.Seen != nil && matches(seen)
		})
		return seen
	}
	waiting := await("a job waits", func(seen queuestate.Observation) bool { return seen.Pending == 1 })
	id, _, err := connection.Reserve(time.Second)
	must.Succeed(t, err)
	if reserved := await("the job is reserved",
		func(seen queuestate.Observation) bool { return seen.InFlight == 1 }); reserved.Oldest == nil ||
		reserved.Oldest.Sub(*waiting.Oldest).Abs() > time.Minute {
		t.Errorf("Oldest = %v, want %s as before", reserved.Oldest, waiting.Oldest)
	}
	must.Succeed(t, connection.Delete(id))
	if handled := await("the job is no longer reserved",
		func(seen queuestate.Observation) bool { return seen.InFlight == 0 }); handled.Oldest != nil || handled.AgeUnknown {
		t.Errorf("got %s, want an empty tube", formatObservation(handled))
	}
}

// A newly started manager has no job ID from a previous probe.
func TestBeanstalkd_ReservedJobAgeIsUnknownOnFirstProbe(t *testing.T) {
	t.Parallel()
	server := brokers.Run(t, brokers.StartBeanstalkd)
	connection := must.Get(beanstalk.Dial("tcp", server.Address())).Or(t)
	t.Cleanup(func() { _ = connection.Close() })
	must.Get(connection.Put([]byte("old"), 1, 0, time.Hour)).Or(t)
	_, _, err := connection.Reserve(time.Second)
	must.Succeed(t, err)
	must.Equal(t, mustProbe(t, newTarget(t, redelivery.Beanstalkd, "beanstalkd://"+server.Address(),
		probe.Place{})).AgeUnknown, true, "AgeUnknown")
}

func TestBeanstalkd_CountsLongTube(t *testing.T) {
	server := brokers.Run(t, brokers.StartBeanstalkd)
	connection := dialBeanstalkd(t, server)
	const jobs = 100_000 // the benchmark covers a million
	seed := "put 1 0 90 1\r\nx\r\n"
	fillBeanstalkd(t, connection, seed, jobs)
	if seen := probeWithinLimits(t,
		newTarget(t, redelivery.Beanstalkd, "beanstalkd://"+server.Address(), probe.Place{})); seen.Pending != jobs {
		t.Errorf("got %s, want %d pending", formatObservation(seen), jobs)
	}
}

// fillBeanstalkd pipelines count copies of command.
func fillBeanstalkd(t testing.TB, connection net.Conn, command string, count int) {
	t.Helper()
	const batchSize = 10_000
	replies := bufio.NewReader(connection)
	for range count / batchSize {
		must.Get(connection.Write([]byte(strings.Repeat(command, batchSize)))).Or(t)
		for range batchSize {
			if reply, err := replies.ReadString('\n'); err != nil || !strings.HasPrefix(reply, "INSERTED") {
				t.Fatalf("%q, %v", reply, err)
			}
		}
	}
}

func dialBeanstalkd(t testing.TB, server *brokers.Beanstalkd) net.Conn {
	t.Helper()
	connection := must.Get(net.Dial("tcp", server.Address())).Or(t)
	t.Cleanup(func() { _ = connection.Close() })
	return connection
}
