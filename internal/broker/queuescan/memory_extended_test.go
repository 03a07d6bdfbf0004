//go:build integration && extended

package queuescan

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/test/support/memory"
	"github.com/messaginginbox/operator/test/support/must"
)

// idPadding and seven digits make an id of the maximum length.
var idPadding = strings.Repeat("x", 255-7)

// The ids alone take 64 MB, which is more than the scan may use.
func TestScan_StreamsInBoundedMemory(t *testing.T) {
	inTable, conn := newTable(t)
	if _, err := conn.Exec(t.Context(), `INSERT INTO messenger_messages (headers, body, queue_name)
		SELECT format($1, $2 || to_char(n, 'FM0000000')), '{}', 'failed' FROM generate_series(1, 250000) n`,
		headersFormat, idPadding); err != nil {
		t.Fatal(err)
	}
	inStream, client := newStream(t)
	before, after, _ := strings.Cut(`{"body":"{}","headers":`+fmt.Sprintf(headersFormat, idPadding+"NUMBER")+`}`, "NUMBER")
	const batch = 10_000 // Redis reports BUSY once a script has run for five seconds
	const fill = `for i = ARGV[3] + 1, ARGV[3] + ARGV[4] do
		redis.call('XADD', KEYS[1], '*', 'message', ARGV[1] .. string.format('%07d', i) .. ARGV[2])
	end`
	for done := 0; done < 250_000; done += batch {
		if err := client.Eval(t.Context(), fill, []string{"failed"}, before, after, done, batch).Err(); !errors.Is(err, redis.Nil) {
			t.Fatal(err)
		}
	}
	for name, target := range map[string]Target{"doctrine": inTable, "redis": inStream} {
		t.Run(name, func(t *testing.T) {
			must.Equal(t, boundedScan(t, target), 250_000)
		})
	}
}

func TestScan_ReadsLargeMessagesInBoundedMemory(t *testing.T) {
	target, client := newStream(t)
	body := strings.Repeat("x", 500_000)
	for n := range 100 {
		message := `{"body":"` + body + `","headers":` + fmt.Sprintf(headersFormat, fmt.Sprint(n)) + `}`
		must.Succeed(t, client.XAdd(t.Context(), &redis.XAddArgs{Stream: "failed", Values: []any{"message", message}}).Err())
		delayed := redis.Z{
			Score:  float64(time.Now().Add(time.Hour).UnixMilli()),
			Member: strings.Replace(message, `"id\":\"`, `"id\":\"later `, 1),
		}
		must.Succeed(t, client.ZAdd(t.Context(), "failed__queue", delayed).Err())
	}
	must.Equal(t, boundedScan(t, target), 200)
}

// boundedScan counts the ids, and fails if the scan uses more than 40 MiB at any time.
func boundedScan(t *testing.T, target Target) (ids int) {
	t.Helper()
	used := memory.PeakHeap(func() {
		must.Succeed(t, retryTimeouts(func() error {
			ids = 0
			_, err := Scan(t.Context(), []Target{target}, func(m Message) error { ids += len(m.IDs); return nil })
			return err
		}))
	})
	if used > 40<<20 {
		t.Errorf("used %d bytes, want at most 40 MiB", used)
	}
	return ids
}
