//go:build integration

package waiting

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

	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/internal/probe"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/brokers"
	"github.com/messaginginbox/operator/test/connect"
	"github.com/messaginginbox/operator/test/must"
	"github.com/messaginginbox/operator/test/postgres"
	"github.com/messaginginbox/operator/test/symfony"
	"github.com/messaginginbox/operator/test/wait"
)

func TestMain(m *testing.M) { os.Exit(postgres.Main(m, postgres.Options{})) }

const stamped = `{"X-Message-Stamp-Symfony\\Component\\Messenger\\Stamp\\MessageIdStamp":"[{\"id\":\"%s\"}]"}`

// table is a doctrine failure queue with these pairs of headers and body.
func table(t *testing.T, messages ...[2]string) (probe.Target, *pgx.Conn) {
	t.Helper()
	url := postgres.Shared(t).NewDatabase(t)
	conn := postgres.Connect(t, url)
	postgres.Execute(t, conn, symfony.MessagesTable)
	insert := func(headers, body, queue string) {
		must.Get(conn.Exec(t.Context(), `INSERT INTO messenger_messages (headers, body, queue_name) VALUES ($1, $2, $3)`, headers, body, queue)).Or(t)
	}
	for _, message := range messages {
		insert(message[0], message[1], "failed")
	}
	return failedIn(t, url), conn
}

// failedIn is the queue failed in the database of the URL.
func failedIn(t *testing.T, url string) probe.Target {
	t.Helper()
	pools := database.NewPools(database.PoolOptions{MaxConns: 1})
	t.Cleanup(pools.Close)
	return must.Get(probe.NewDoctrineTarget("failed", "doctrine://default?queue_name=failed", probe.Place{}, connect.Config(t, url), pools, "test")).Or(t)
}

// stream is a redis failure transport.
func stream(t *testing.T) (probe.Target, *redis.Client) {
	t.Helper()
	broker := brokers.RunRedis(t)
	return must.Get(probe.NewTarget("failed", redelivery.Redis, broker.URL()+"/failed", probe.Place{})).Or(t), brokers.Dial(t, broker.URL())
}

// scanned sums up a scan.
type scanned struct {
	IDs        []string // sorted
	Unreadable int
	Sources    []string
}

// inTime reads until no time limit of the product was over, which an honest server can miss on a busy machine. It returns the last error.
func inTime(read func() error) (err error) {
	wait.Within(2*time.Minute, 100*time.Millisecond, func() bool {
		err = read()
		var failure *probe.Failure
		return !errors.As(err, &failure) || failure.Reason != probe.ReasonNoAnswer && !strings.Contains(failure.Message, "no answer in time")
	})
	return err
}

// failureOf is how reading the target fails.
func failureOf(t *testing.T, target probe.Target) error {
	t.Helper()
	return inTime(func() error {
		_, err := Scan(t.Context(), []probe.Target{target}, func(Message) error { return nil })
		return err
	})
}

func mustScan(t *testing.T, targets ...probe.Target) (result scanned) {
	t.Helper()
	must.Succeed(t, inTime(func() (err error) {
		result = scanned{}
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

func TestAReaderThatFailsEndsTheReading(t *testing.T) {
	failed, _ := table(t, [2]string{fmt.Sprintf(stamped, "a"), "{}"})
	full := errors.New("the reader is full")
	if err := inTime(func() error {
		_, err := Scan(t.Context(), []probe.Target{failed}, func(Message) error { return full })
		return err
	}); !errors.Is(err, full) {
		t.Errorf("error %v, want that of the reader", err)
	}
}

func TestTheWaitingMessagesOfAllQueues(t *testing.T) {
	failed, _ := table(t,
		[2]string{fmt.Sprintf(stamped, "a"), "{}"},
		[2]string{"[]", symfony.AddSlashes(envelope)},
		[2]string{`{"message_id": "b"}`, "{}"},
		[2]string{"no JSON", "{}"})
	outbox, client := stream(t)
	must.Succeed(t, client.XGroupCreateMkStream(t.Context(), "failed", "symfony", "0").Err())
	entry := func(id string) string { return `{"body":"{}","headers":` + fmt.Sprintf(stamped, id) + `}` }
	for _, values := range [][]any{{"message", entry("c")}, {"message", entry("d")}, {"message", "\xff\xfe"}, {"message_id", "e"}} {
		must.Succeed(t, client.XAdd(t.Context(), &redis.XAddArgs{Stream: "failed", Values: values}).Err())
	}
	if err := client.XReadGroup(t.Context(), &redis.XReadGroupArgs{Group: "symfony", Consumer: "one", Streams: []string{"failed", ">"}, Count: 1}).Err(); err != nil {
		t.Fatal(err) // c is delivered and not acknowledged: it still waits
	}
	must.Succeed(t, client.ZAdd(t.Context(), "failed__queue", redis.Z{Score: float64(time.Now().Add(time.Hour).UnixMilli()), Member: entry("f")}).Err())
	messages := mustScan(t, failed, outbox)
	must.EqualList(t, messages.IDs, []string{id, "a", "b", "c", "d", "f"}, "ids")
	must.Equal(t, messages.Unreadable, 3)
}

func TestScan_ReadsEveryQueueOfATableOnce(t *testing.T) {
	failed, conn := table(t, [2]string{fmt.Sprintf(stamped, "a"), "{}"})
	postgres.Execute(t, conn, `UPDATE messenger_messages SET queue_name = 'another name'`)
	result := mustScan(t, failed, failed)
	must.EqualList(t, result.IDs, []string{"a"})
	must.EqualList(t, result.Sources, []string{"public.messenger_messages"})
}

func TestScan_ReadsTheStartOfOversizedMessages(t *testing.T) {
	padding := strings.Repeat("x", 20<<20)
	failed, _ := table(t,
		[2]string{"[]", symfony.AddSlashes(strings.Replace(envelope, `3:"a'b`, fmt.Sprintf(`%d:"%s`, len(padding), padding), 1))},
		[2]string{"[]", padding + symfony.AddSlashes(envelope)})
	result := mustScan(t, failed)
	must.EqualList(t, result.IDs, []string{id})
	must.Equal(t, result.Unreadable, 1)
}

func TestAnEmptyOrMissingStreamHasNoMessages(t *testing.T) {
	target, _ := stream(t)
	if messages := mustScan(t, target); len(messages.IDs) != 0 || messages.Unreadable != 0 {
		t.Errorf("messages %+v", messages)
	}
}

func TestAQueueThatCannotBeReadIsAnError(t *testing.T) {
	failed, conn := table(t)
	postgres.Execute(t, conn, `DROP TABLE messenger_messages`)
	down := must.Get(probe.NewTarget("failed", redelivery.Redis, "redis://:hunter2@127.0.0.1:1/failed", probe.Place{})).Or(t)
	for reason, target := range map[string]probe.Target{probe.ReasonQueueNotFound: failed, probe.ReasonUnreachable: down} {
		err := failureOf(t, target)
		var failure *probe.Failure
		if !errors.As(err, &failure) || failure.Reason != reason || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("error %v, want one of reason %s", err, reason)
		}
	}
}
