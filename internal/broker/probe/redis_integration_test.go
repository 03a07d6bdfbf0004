//go:build integration

package probe_test

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
)

func redisDo(t testing.TB, client redis.UniversalClient, command string) {
	t.Helper()
	var arguments []any
	for word := range strings.FieldsSeq(command) {
		arguments = append(arguments, word)
	}
	if err := client.Do(t.Context(), arguments...).Err(); err != nil {
		t.Fatalf("%s: %v", command, err)
	}
}

// seedOrders creates the stream "orders" and the group "workers", with messages in every state.
func seedOrders(t testing.TB, client redis.UniversalClient) {
	t.Helper()
	t.Cleanup(func() { _ = client.Close() })
	redisDo(t, client, "XGROUP CREATE orders workers 0 MKSTREAM")
	for id := 1; id <= 10; id++ {
		redisDo(t, client, fmt.Sprintf("XADD orders 17000000000%02d-0 message x", id))
	}
	redisDo(t, client, "XREADGROUP GROUP workers one COUNT 4 STREAMS orders >")
	redisDo(t, client, "XACK orders workers 1700000000001-0")
	redisDo(t, client, "XDEL orders 1700000000001-0")
	// Delivered three times and idle for two hours: stuck if redeliver_timeout is one hour.
	redisDo(t, client, "XCLAIM orders workers one 0 1700000000002-0 IDLE 7200000 RETRYCOUNT 3")
	now := time.Now()
	redisDo(t, client, fmt.Sprintf("ZADD orders__queue %d later1 %d later2 %d due",
		now.Add(time.Hour).UnixMilli(), now.Add(time.Minute).UnixMilli(), now.Add(-time.Minute).UnixMilli()))
}

// seededObservation returns the expected observation after seedOrders, given the number of stuck messages.
func seededObservation(stuck int64) queuestate.Observation {
	return queuestate.Observation{
		Pending: 6 + 1, InFlight: 3 - stuck, Stuck: stuck,
		Oldest:   new(time.UnixMilli(1700000000002).UTC()),
		Settings: queuestate.Settings{PendingEntries: new(int64(3))},
	}
}

func TestRedis_CountsMessagesByState(t *testing.T) {
	t.Parallel()
	server := brokers.RunRedis(t)
	seedOrders(t, server.Client())
	for name, test := range map[string]struct {
		dsn   string
		place probe.Place
		stuck int64
	}{
		"DSN path":                {server.URL() + "/orders/workers", probe.Place{}, 1},
		"DSN query":               {server.URL() + "?stream=orders&group=workers", probe.Place{}, 1},
		"spec field":              {server.URL(), probe.Place{Queue: "orders", Group: "workers"}, 1},
		"redeliver_timeout of 3h": {server.URL() + "/orders/workers?redeliver_timeout=10800", probe.Place{}, 0},
		"valkey scheme":           {"valkey://" + server.Address() + "/orders/workers", probe.Place{}, 1},
		"Unix socket":             {server.SocketURL() + "?stream=orders&group=workers", probe.Place{}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			mustObserve(t, mustProbe(t, newTarget(t, redelivery.Redis, test.dsn, test.place)), seededObservation(test.stuck))
		})
	}
}

func TestRedis_ReadsLoginAndPortLikeSymfony(t *testing.T) {
	t.Parallel()
	server := brokers.RunRedis(t)
	client := server.Client()
	seedOrders(t, client)
	redisDo(t, client, "ACL SETUSER app on >lantern ~* +@all")
	redisDo(t, client, "CONFIG SET requirepass hunter2")
	socket := strings.TrimPrefix(server.SocketURL(), "redis://")
	host, port, _ := strings.Cut(server.Address(), ":")
	for name, dsn := range map[string]string{
		"password without slashes": "redis:hunter2@" + socket,
		"user without slashes":     "redis:app:lantern@" + socket,
		"auth list":                server.URL() + "?auth[]=app&auth[]=lantern",
		"auth list without user":   server.URL() + "?auth[]=hunter2",
		"auth list with indexes":   server.URL() + "?auth[1]=lantern&auth[0]=app",
		"auth map":                 server.URL() + "?auth[user]=app&auth[pass]=lantern",
		"auth overrides login":     "redis://app:wrong@" + server.Address() + "?auth=hunter2",
		"port option":              "redis://hunter2@" + host + "?port=" + port,
		"port overrides option":    "redis://hunter2@" + server.Address() + "?port=1",
	} {
		t.Run(name, func(t *testing.T) {
			target := newTarget(t, redelivery.Redis, dsn, probe.Place{Queue: "orders", Group: "workers"})
			mustObserve(t, mustProbe(t, target), seededObservation(1))
		})
	}
}

// Symfony creates a renamed or recreated group at the start of the stream.
func TestRedis_RedeliversRetainedEntries(t *testing.T) {
	t.Parallel()
	server := brokers.RunRedis(t)
	client := brokers.Dial(t, server.URL())
	redisDo(t, client, "XGROUP CREATE orders blue 0 MKSTREAM")
	redisDo(t, client, "XADD orders 1700000000001-0 message x")
	redisDo(t, client, "XREADGROUP GROUP blue one COUNT 1 STREAMS orders >")
	redisDo(t, client, "XACK orders blue 1700000000001-0")
	redisDo(t, client, "XGROUP CREATE orders green 0")
	must.Equal(t, mustProbe(t, newTarget(t, redelivery.Redis, server.URL()+"/orders/blue", probe.Place{})).Pending, 0,
		"pending for the group that has handled the message")
	must.Equal(t, mustProbe(t, newTarget(t, redelivery.Redis, server.URL()+"/orders/green", probe.Place{})).Pending, 1,
		"pending for the new group")
	for options, keeps := range map[string]bool{
		"": false, "?delete_after_ack=true": false, "?delete_after_ack=0": true,
		"?delete_after_ack=1&delete_after_reject=false": true,
	} {
		must.Equal(t, mustProbe(t, newTarget(t, redelivery.Redis, server.URL()+"/orders/blue"+options,
			probe.Place{})).Settings.KeepsHandled, keeps, "KeepsHandled with "+options)
	}
}

func TestRedis_CountsBacklogWithUnknownLag(t *testing.T) {
	t.Parallel()
	server := brokers.RunRedis(t)
	client := brokers.Dial(t, server.URL())
	redisDo(t, client, "XGROUP CREATE messages symfony 0 MKSTREAM")
	for id := 1; id <= 1200; id++ {
		redisDo(t, client, fmt.Sprintf("XADD messages 1700000000000-%d message x", id))
	}
	redisDo(t, client, "XDEL messages 1700000000000-700") // deleting an undelivered entry makes the lag unknown
	groups, err := client.XInfoGroups(t.Context(), "messages").Result()
	if err != nil || groups[0].Lag > 0 {
		t.Fatalf("the lag is known: %+v, %v", groups, err)
	}
	if seen := mustProbe(t, newTarget(t, redelivery.Redis, server.URL(), probe.Place{})); seen.Pending != 1199 ||
		len(seen.Gaps) > 0 {
		t.Errorf("got %s, want 1199 pending", formatObservation(seen))
	}
}

// Only workers move delayed messages to the stream. Without a worker, an overdue retry stays in the
// delayed set indefinitely.
func TestRedis_ReportsAgeOfOverdueRetry(t *testing.T) {
	t.Parallel()
	server := brokers.RunRedis(t)
	client := brokers.Dial(t, server.URL())
	redisDo(t, client, "XGROUP CREATE orders symfony 0 MKSTREAM")
	due := time.Now().UTC().Truncate(time.Minute).Add(-72 * time.Hour)
	redisDo(t, client, fmt.Sprintf("ZADD orders__queue %d first %d second %d later",
		due.UnixMilli(), due.Add(time.Hour).UnixMilli(), time.Now().Add(time.Hour).UnixMilli()))
	target := newTarget(t, redelivery.Redis, server.URL()+"/orders", probe.Place{})
	mustObserve(t, mustProbe(t, target), queuestate.Observation{
		Pending: 2, Oldest: &due, Settings: queuestate.Settings{PendingEntries: new(int64(0))},
	})
	redisDo(t, client, "ZREM orders__queue first second")
	if seen := mustProbe(t, target); seen.Oldest != nil || seen.Pending != 0 {
		t.Errorf("got %s, want no due message", formatObservation(seen))
	}
}

func TestRedis_ExplainsFailures(t *testing.T) {
	t.Parallel()
	server := brokers.RunRedis(t)
	client := brokers.Dial(t, server.URL())
	redisDo(t, client, "XADD alone * message x")
	redisDo(t, client, "SET text value")
	redisDo(t, client, "XGROUP CREATE orders symfony 0 MKSTREAM")
	redisDo(t, client, "ACL SETUSER blind on >hunter2 ~* +ping +hello")
	redisDo(t, client, "ACL SETUSER elsewhere on >hunter2 ~payments* +@all")
	redisDo(t, client, "ACL SETUSER limited on >hunter2 ~* +xinfo|groups +xlen +zcard +zcount +xpending")
	host := strings.TrimPrefix(server.URL(), "redis://")

	for name, test := range map[string]struct {
		dsn, reason string
		wantText    []string
	}{
		"no such stream": {
			"redis://" + host + "/nothing", probe.ReasonQueueNotFound, []string{"no stream nothing", host},
		},
		"stream without group": {
			"redis://" + host + "/alone/workers", probe.ReasonQueueNotFound, []string{"no group workers"},
		},
		"key of another type": {"redis://" + host + "/text", probe.ReasonQueueNotFound, []string{"no stream text"}},
		"wrong password": {
			"redis://limited:hunter2wrong@" + host + "/orders", probe.ReasonAuthenticationFailed, nil,
		},
		"no permissions": {
			"redis://blind:hunter2@" + host + "/orders", probe.ReasonPermissionDenied, []string{"+xinfo"},
		},
		"access to other keys only": {
			"redis://elsewhere:hunter2@" + host + "/orders", probe.ReasonPermissionDenied,
			[]string{"~orders ~orders__queue"},
		},
		"connection refused": {
			"redis://:hunter2@127.0.0.1:1/orders", probe.ReasonUnreachable, []string{"127.0.0.1:1"},
		},
		"TLS on a plaintext port": {
			"rediss://" + host + "/orders", probe.ReasonNoAnswer, []string{host, "did not answer"},
		},
		"not a cluster": {
			"redis:?host[" + host + "]&stream=orders", probe.ReasonInvalidURL, []string{host, "not a cluster"},
		},
		"not a sentinel": {
			"redis://" + host + "?sentinel=mymaster", probe.ReasonInvalidURL, []string{host, "not a sentinel", "26379"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			mustFail(t, newTarget(t, redelivery.Redis, test.dsn, probe.Place{}), test.reason, test.wantText...)
		})
	}
	t.Run("one missing permission", func(t *testing.T) {
		mustFail(t, newTarget(t, redelivery.Redis, "redis://limited:hunter2@"+host+"/orders", probe.Place{}),
			probe.ReasonPermissionDenied, "+xrange")
	})
}

func TestRedis_ReportsDeletedStream(t *testing.T) {
	t.Parallel()
	server := brokers.RunRedis(t)
	client := brokers.Dial(t, server.URL())
	redisDo(t, client, "XGROUP CREATE orders symfony 0 MKSTREAM")
	target := newTarget(t, redelivery.Redis, server.URL()+"/orders", probe.Place{})
	mustProbe(t, target)
	redisDo(t, client, "DEL orders")
	mustFail(t, target, probe.ReasonQueueNotFound, "orders")
}

func TestRedis_CountsLongStream(t *testing.T) {
	server := brokers.RunRedis(t)
	client := brokers.Dial(t, server.URL())
	const total = 100_000
	fillStream(t, client, total)
	oldest := oldestEntryTime(t, client)
	orders := newTarget(t, redelivery.Redis, server.URL()+"/orders", probe.Place{})
	t.Run("all undelivered", func(t *testing.T) {
		mustObserve(t, probeWithinLimits(t, orders), queuestate.Observation{
			Pending: total, Oldest: oldest, Settings: queuestate.Settings{PendingEntries: new(int64(0))},
		})
	})
	t.Run("unknown lag", func(t *testing.T) {
		deliver(t, client, "symfony", 100, false)
		waiting := must.Get(client.XRevRangeN(t.Context(), "orders", "+", "-", 10).Result()).Or(t)
		redisDo(t, client, "XDEL orders "+waiting[9].ID)
		mustObserve(t, probeWithinLimits(t, orders), queuestate.Observation{
			Pending: total - 101, InFlight: 100, Oldest: oldest, Settings: queuestate.Settings{PendingEntries: new(int64(100))},
		})
	})
	t.Run("unknown lag and many delivered entries", func(t *testing.T) {
		deliver(t, client, "symfony", 50_000, true)
		seen := probeWithinLimits(t, orders)
		// The 50,000 that were read without acknowledgement are still in the stream.
		if seen.Pending != total-101 || seen.InFlight != 100 {
			t.Errorf("got %s, want %d pending", formatObservation(seen), total-101)
		}
	})
	t.Run("all unacknowledged", func(t *testing.T) {
		redisDo(t, client, "XGROUP CREATE orders archive 0")
		deliver(t, client, "archive", total, false)
		mustObserve(t, probeWithinLimits(t, newTarget(t, redelivery.Redis, server.URL()+"/orders/archive", probe.Place{})),
			queuestate.Observation{
				InFlight: total - 1, Oldest: oldest, Settings: queuestate.Settings{PendingEntries: new(int64(total - 1))},
				Gaps: []string{"stuck entries were counted among the oldest 500 only"},
			})
	})
}

// Counting large messages must stay within the probe's memory limit.
func TestRedis_LargeMessagesWithUnknownLag(t *testing.T) {
	server := brokers.RunRedis(t)
	client := brokers.Dial(t, server.URL())
	redisDo(t, client, "XGROUP CREATE orders symfony 0 MKSTREAM")
	body := strings.Repeat("x", 100_000)
	for range 500 {
		must.Succeed(t, client.XAdd(t.Context(), &redis.XAddArgs{Stream: "orders", Values: []any{"message", body}}).Err())
	}
	entries := must.Get(client.XRangeN(t.Context(), "orders", "-", "+", 300).Result()).Or(t)
	redisDo(t, client, "XDEL orders "+entries[299].ID)
	if seen := probeWithinLimits(t, newTarget(t, redelivery.Redis, server.URL()+"/orders", probe.Place{})); seen.Pending != 499 ||
		len(seen.Gaps) > 0 {
		t.Errorf("got %s, want 499 pending", formatObservation(seen))
	}
	deliver(t, client, "symfony", 100, false)
	if seen := probeWithinLimits(t, newTarget(t, redelivery.Redis, server.URL()+"/orders", probe.Place{})); seen.Pending != 399 ||
		seen.InFlight != 100 {
		t.Errorf("got %s, want an estimated 399 pending and 100 in flight", formatObservation(seen))
	}
}

// fillStream creates the stream "orders" with a group and the given number of messages.
func fillStream(t testing.TB, client *redis.Client, messages int) {
	t.Helper()
	redisDo(t, client, "XGROUP CREATE orders symfony 0 MKSTREAM")
	const script = `for i = 1, ARGV[1] do redis.call('XADD', KEYS[1], '*', 'message', ARGV[2]) end`
	evalScript(t, client, script, messages, strings.Repeat("x", 300))
}

// deliver reads messages from the stream "orders" without acknowledging them. With noAck, they are
// not added to the pending entries list.
func deliver(t testing.TB, client *redis.Client, group string, messages int, noAck bool) {
	t.Helper()
	const script = `
		local left, track = tonumber(ARGV[2]), ARGV[3]
		while left > 0 do
			local count = math.min(left, 10000)
			if track == '' then
				redis.call('XREADGROUP', 'GROUP', ARGV[1], 'one', 'COUNT', count, 'NOACK', 'STREAMS', KEYS[1], '>')
			else
				redis.call('XREADGROUP', 'GROUP', ARGV[1], 'one', 'COUNT', count, 'STREAMS', KEYS[1], '>')
			end
			left = left - count
		end`
	track := "keep"
	if noAck {
		track = ""
	}
	evalScript(t, client, script, group, messages, track)
}

// evalScript executes a Lua script, which saves many round trips.
func evalScript(t testing.TB, client *redis.Client, script string, arguments ...any) {
	t.Helper()
	slowClient := client.WithTimeout(time.Minute)
	if err := slowClient.Eval(t.Context(), script, []string{"orders"}, arguments...).Err(); err != nil &&
		!errors.Is(err, redis.Nil) {
		t.Fatal(err)
	}
}

// oldestEntryTime returns the timestamp of the first entry in the stream "orders".
func oldestEntryTime(t testing.TB, client *redis.Client) *time.Time {
	t.Helper()
	first := must.Get(client.XRangeN(t.Context(), "orders", "-", "+", 1).Result()).Or(t)
	milliseconds, _, _ := strings.Cut(first[0].ID, "-")
	number := must.Get(strconv.ParseInt(milliseconds, 10, 64)).Or(t)
	return new(time.UnixMilli(number).UTC())
}
