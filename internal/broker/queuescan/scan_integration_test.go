//go:build integration

package queuescan

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/internal/broker/queuesource"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestMain(m *testing.M) { os.Exit(pgtest.Main(m, pgtest.Options{})) }

const headersFormat = `{"X-Message-Stamp-Symfony\\Component\\Messenger\\Stamp\\MessageIdStamp":"[{\"id\":\"%s\"}]"}`

// newTable creates a Doctrine failure queue with these pairs of headers and body.
func newTable(t *testing.T, messages ...[2]string) (Target, *pgx.Conn) {
	t.Helper()
	url := pgtest.Shared(t).NewDatabase(t)
	conn := pgtest.Connect(t, url)
	pgtest.Execute(t, conn, symfony.MessagesTable)
	insert := func(headers, body, queue string) {
		must.Get(conn.Exec(t.Context(), `INSERT INTO messenger_messages (headers, body, queue_name) VALUES ($1, $2, $3)`,
			headers, body, queue)).Or(t)
	}
	for _, message := range messages {
		insert(message[0], message[1], "failed")
	}
	return doctrineTarget(t, url), conn
}

// doctrineTarget returns the queue "failed" of a database.
func doctrineTarget(t testing.TB, url string) Target {
	t.Helper()
	return NewDoctrineTarget("failed", "doctrine://default?queue_name=failed", Place{},
		connect.Config(t, url))
}

// newStream creates a Redis failure transport.
func newStream(t *testing.T) (Target, *redis.Client) {
	t.Helper()
	broker := brokers.RunRedis(t)
	return redisTarget(t, broker.URL()+"/failed", nil), brokers.Dial(t, broker.URL())
}

// scanResult summarizes a scan.
type scanResult struct {
	IDs        []string // sorted
	Unreadable int
	Sources    []queuesource.Source
}

// retryTimeouts repeats read while it times out, as it can on a busy machine.
func retryTimeouts(read func() error) (err error) {
	wait.Within(2*time.Minute, 100*time.Millisecond, func() bool {
		err = read()
		text := fmt.Sprint(err)
		timedOut := strings.Contains(text, "did not answer") || strings.Contains(text, "no answer in time")
		return !timedOut
	})
	return err
}

// scanError returns the error of a scan of the target.
func scanError(t *testing.T, target Target) error {
	t.Helper()
	return retryTimeouts(func() error {
		_, err := Scan(t.Context(), []Target{target}, func(Message) error { return nil })
		return err
	})
}

func mustScan(t *testing.T, targets ...Target) (result scanResult) {
	t.Helper()
	must.Succeed(t, retryTimeouts(func() (err error) {
		result = scanResult{}
		result.Sources, err = Scan(t.Context(), targets, func(m Message) error {
			result.IDs = append(result.IDs, m.IDs...)
			if m.Unreadable {
				result.Unreadable++
			}
			return nil
		})
		return err
	}))
	slices.Sort(result.IDs)
	return result
}

func TestScan_ReturnsVisitorError(t *testing.T) {
	failed, _ := newTable(t, [2]string{fmt.Sprintf(headersFormat, "a"), "{}"})
	visitErr := errors.New("visitor failed")
	if err := retryTimeouts(func() error {
		_, err := Scan(t.Context(), []Target{failed}, func(Message) error { return visitErr })
		return err
	}); !errors.Is(err, visitErr) {
		t.Errorf("error %v, want the visitor's error", err)
	}
}

func TestScan_VisitsMessagesOfAllTargets(t *testing.T) {
	failed, _ := newTable(t,
		[2]string{fmt.Sprintf(headersFormat, "a"), "{}"},
		[2]string{"[]", symfony.AddSlashes(envelope)},
		[2]string{`{"message_id": "b"}`, "{}"},
		[2]string{"no JSON", "{}"})
	outbox, client := newStream(t)
	must.Succeed(t, client.XGroupCreateMkStream(t.Context(), "failed", "symfony", "0").Err())
	entry := func(id string) string { return `{"body":"{}","headers":` + fmt.Sprintf(headersFormat, id) + `}` }
	for _, values := range [][]any{{"message", entry("c")}, {"message", entry("d")}, {"message", "\xff\xfe"}, {"message_id", "e"}} {
		must.Succeed(t, client.XAdd(t.Context(), &redis.XAddArgs{Stream: "failed", Values: values}).Err())
	}
	// c is delivered but not acknowledged, so it still waits.
	read := &redis.XReadGroupArgs{Group: "symfony", Consumer: "one", Streams: []string{"failed", ">"}, Count: 1}
	must.Succeed(t, client.XReadGroup(t.Context(), read).Err())
	must.Succeed(t, client.ZAdd(t.Context(), "failed__queue",
		redis.Z{Score: float64(time.Now().Add(time.Hour).UnixMilli()), Member: entry("f")}).Err())
	messages := mustScan(t, failed, outbox)
	must.EqualList(t, messages.IDs, []string{id, "a", "b", "c", "d", "f"}, "ids")
	must.Equal(t, messages.Unreadable, 3)
}

func TestScan_ReadsEveryQueueOfATableOnce(t *testing.T) {
	failed, conn := newTable(t, [2]string{fmt.Sprintf(headersFormat, "a"), "{}"})
	pgtest.Execute(t, conn, `UPDATE messenger_messages SET queue_name = 'another name'`)
	result := mustScan(t, failed, failed)
	must.EqualList(t, result.IDs, []string{"a"})
	must.EqualList(t, result.Sources, []queuesource.Source{{Name: "public.messenger_messages"}})
}

func TestScan_ReadsTheStartOfOversizedMessages(t *testing.T) {
	padding := strings.Repeat("x", 20<<20)
	failed, _ := newTable(t,
		[2]string{"[]", symfony.AddSlashes(strings.Replace(envelope, `3:"a'b`, fmt.Sprintf(`%d:"%s`, len(padding), padding), 1))},
		[2]string{"[]", padding + symfony.AddSlashes(envelope)})
	result := mustScan(t, failed)
	must.EqualList(t, result.IDs, []string{id})
	must.Equal(t, result.Unreadable, 1)
}

func TestScan_ContinuesAfterOversizedRedisMessages(t *testing.T) {
	failed, client := newStream(t)
	failed.largestReply = 100_000
	huge := strings.Repeat("x", 200_000)
	entry := func(id string) string { return `{"body":"{}","headers":{"message_id":"` + id + `"}}` }
	for n, message := range []string{huge, entry("a"), huge + "1", huge + "2", entry("b"), huge + "3"} {
		must.Succeed(t, client.XAdd(t.Context(), &redis.XAddArgs{
			Stream: "failed", ID: fmt.Sprintf("%d-%d", 1_700_000_000_000+n/3, n%3), Values: []any{"message", message},
		}).Err())
		delayed := redis.Z{Score: float64(n), Member: strings.Replace(message, `_id":"`, `_id":"later `, 1)}
		must.Succeed(t, client.ZAdd(t.Context(), "failed__queue", delayed).Err())
	}
	result := mustScan(t, failed)
	must.EqualList(t, result.IDs, []string{"a", "b", "later a", "later b"})
	must.Equal(t, result.Unreadable, 8)
}

func TestScan_ReportsMissingStreamAndContinues(t *testing.T) {
	outbox, client := newStream(t)
	failed, _ := newTable(t, [2]string{"[]", symfony.AddSlashes(envelope)})
	var ids []string
	sources, err := Scan(t.Context(), []Target{outbox, failed}, func(m Message) error { ids = m.IDs; return nil })
	must.Fail(t, err, "stream failed", "If the name is wrong", "messenger:setup-transports")
	must.Equal(t, errors.As(err, new(*UnreadError)), true, "the rest of the scan is complete")
	must.EqualList(t, ids, []string{id})
	must.EqualList(t, sources, []queuesource.Source{{Name: "public.messenger_messages"}})

	must.Succeed(t, client.Set(t.Context(), "failed", "no stream", 0).Err())
	must.Equal(t, errors.As(scanError(t, outbox), new(*UnreadError)), false, "a key of another type is tolerated")
	must.Succeed(t, client.Del(t.Context(), "failed").Err())

	must.Succeed(t, client.XGroupCreateMkStream(t.Context(), "failed", "symfony", "0").Err())
	must.EqualList(t, mustScan(t, outbox).IDs, nil)
}

func TestScan_RefusesToGuessStream(t *testing.T) {
	_, client := newStream(t)
	entry := &redis.XAddArgs{Stream: "messages", Values: []any{"message", symfony.Entry(symfony.JSON("42"))}}
	must.Succeed(t, client.XAdd(t.Context(), entry).Err())
	server := "redis://" + client.Options().Addr
	target := func(url string, place Place) Target {
		return must.Get(dialableRedisTarget("failed", url, place)).Or(t)
	}

	for _, url := range []string{server, server + "/messages", server + "/messages/symfony", server + "?stream=messages"} {
		var ids []string
		sources, err := Scan(t.Context(), []Target{target(url, Place{})}, func(m Message) error { ids = m.IDs; return nil })
		must.Fail(t, err, "default stream messages", "queue.name")
		must.Equal(t, errors.As(err, new(*UnreadError)), false, "the scan has failed", url)
		must.Equal(t, len(sources), 0, "complete sources", url)
		must.EqualList(t, ids, []string{"42"})
		mustScan(t, target(url, Place{Queue: "messages"}))
	}
}

func TestScan_FailsOnUnreadableQueue(t *testing.T) {
	failed, conn := newTable(t)
	pgtest.Execute(t, conn, `DROP TABLE messenger_messages`)
	down := must.Get(dialableRedisTarget("failed", "redis://:hunter2@127.0.0.1:1/failed", Place{})).Or(t)
	expectFailure(t, failed, `has no table "messenger_messages"`)
	expectFailure(t, down, "127.0.0.1:1: the connection was refused")
}

func TestScan_DistinguishesTablesBySearchPath(t *testing.T) {
	url := pgtest.Shared(t).NewDatabase(t)
	var targets []Target
	for _, schema := range []string{"t1", "t2"} {
		inSchema := url + "&options=-csearch_path%3D" + schema
		pgtest.ExecuteAt(t, inSchema, "CREATE SCHEMA "+schema, symfony.MessagesTable)
		target := doctrineTarget(t, inSchema)
		target.InboxSchema = schema
		targets = append(targets, target)
	}
	must.EqualList(t, mustScan(t, targets...).Sources,
		[]queuesource.Source{{Name: "t1.messenger_messages"}, {Name: "t2.messenger_messages"}})
}
