//go:build integration

package queuescan

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/internal/tlscert"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

func newCertificate(t *testing.T) *certificates.Certificate {
	t.Helper()
	certificate := must.Get(certificates.New(t).Issue("127.0.0.1")).Or(t)
	return &certificate
}

// seedFailed adds 500 entries, the first of which is delivered, and 300 delayed messages:
// more than a page each.
func seedFailed(t *testing.T, client redis.UniversalClient) (ids []string) {
	t.Helper()
	t.Cleanup(func() { _ = client.Close() })
	ctx := t.Context()
	for n := range 800 {
		id := "order-" + time.Duration(n).String()
		ids = append(ids, id)
		message := `{"body":"{}","headers":{"message_id":"` + id + `"}}`
		var err error
		if n < 500 {
			err = client.XAdd(ctx, &redis.XAddArgs{Stream: "failed", Values: []any{"message", message}}).Err()
		} else {
			err = client.ZAdd(ctx, "failed__queue",
				redis.Z{Score: float64(time.Now().Add(time.Hour).UnixMilli() + int64(n)), Member: message}).Err()
		}
		must.Succeed(t, err)
	}
	err := errors.Join(client.XGroupCreate(ctx, "failed", "symfony", "0").Err(),
		client.XReadGroup(ctx, &redis.XReadGroupArgs{Group: "symfony", Consumer: "one", Streams: []string{"failed", ">"}, Count: 1}).Err())
	must.Succeed(t, err)
	slices.Sort(ids)
	return ids
}

func expectIDs(t *testing.T, target Target, want []string) {
	t.Helper()
	messages := mustScan(t, target)
	if !slices.Equal(messages.IDs, want) || messages.Unreadable != 0 {
		t.Errorf("%d ids of %d, %d unreadable", len(messages.IDs), len(want), messages.Unreadable)
	}
}

func redisTarget(t *testing.T, dsn string, certificate *certificates.Certificate) Target {
	t.Helper()
	target, err := dialableRedisTarget("failed", dsn, Place{Queue: "failed"})
	if err == nil && certificate != nil {
		target.CA = tlscert.ParseCABundle(certificate.CA)
	}
	must.Succeed(t, err)
	return target
}

// expectFailure checks the error of a scan, which must not contain the test password.
func expectFailure(t *testing.T, target Target, words ...string) {
	t.Helper()
	err := scanError(t, target)
	must.Fail(t, err, words...)
	must.Equal(t, strings.Contains(fmt.Sprint(err), "hunter2"), false, "password in the error")
}

func TestScan_ReadsOtherDatabaseOverTLS(t *testing.T) {
	server := pgtest.Run(t, pgtest.Options{TLS: true, HBA: []string{"hostnossl all all all reject"}})
	url := server.NewDatabase(t)
	pgtest.ExecuteAt(t, url, symfony.MessagesTable, `INSERT INTO messenger_messages (headers, body, queue_name)
		VALUES ('{"message_id":"a"}', '', 'failed'), ('{"message_id":"b"}', '', 'other')`)
	bare, _, _ := strings.Cut(url, "?")
	target := func(url string) Target {
		return NewDoctrineTarget("failed", "", Place{}, connect.Config(t, url))
	}
	expectFailure(t, target(bare+"?sslmode=verify-full"), `transport "failed"`, "untrusted CA")
	expectIDs(t, target(url), []string{"a", "b"})
}

// expectTimeout scans a server that does not answer.
func expectTimeout(t *testing.T, target Target, words ...string) {
	t.Helper()
	target.timeout = 300 * time.Millisecond
	target.Limits.ConnectTimeout = target.timeout
	_, err := Scan(t.Context(), []Target{target}, func(Message) error { return nil })
	must.Fail(t, err, words...)
}

// redisDo sends commands whose arguments are separated by spaces.
func redisDo(t *testing.T, server *brokers.Redis, commands ...string) {
	t.Helper()
	client := server.Client()
	defer func() { _ = client.Close() }()
	for _, command := range commands {
		var arguments []any
		for word := range strings.FieldsSeq(command) {
			arguments = append(arguments, word)
		}
		must.Succeed(t, client.Do(t.Context(), arguments...).Err())
	}
}

// readCommands are the ACL rules that a scan needs.
const readCommands = "~* +xinfo|groups +xrange +zrevrange"

func TestScan_FindsStreamLikeSymfony(t *testing.T) {
	server := brokers.RunRedis(t)
	ids := seedFailed(t, server.Client())
	for name, dsn := range map[string]string{
		"path":          server.URL() + "/failed/workers",
		"query":         server.URL() + "?stream=failed",
		"valkey scheme": "valkey://" + server.Address() + "/failed",
		"Unix socket":   server.SocketURL() + "?stream=failed",
	} {
		t.Run(name, func(t *testing.T) {
			expectIDs(t, must.Get(dialableRedisTarget("failed", dsn, Place{})).Or(t), ids)
		})
	}
}

func TestScan_ReadsLoginAndPortLikeSymfony(t *testing.T) {
	server := brokers.RunRedis(t)
	ids := seedFailed(t, server.Client())
	redisDo(t, server, "ACL SETUSER app on >lantern "+readCommands, "CONFIG SET requirepass hunter2")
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
		t.Run(name, func(t *testing.T) { expectIDs(t, redisTarget(t, dsn, nil), ids) })
	}
}

func TestScan_ExplainsRedisFailures(t *testing.T) {
	server := brokers.RunRedis(t)
	redisDo(t, server, "XGROUP CREATE failed symfony 0 MKSTREAM", "SET text value",
		"ACL SETUSER noxrange on >hunter2 ~* +@all -xrange",
		"ACL SETUSER nozrevrange on >hunter2 ~* +@all -zrevrange",
		"ACL SETUSER noxinfo on >hunter2 ~* +@all -xinfo",
		"ACL SETUSER onekey on >hunter2 ~failed +@all")
	at := server.Address()
	for name, test := range map[string]struct{ dsn, want string }{
		"key of another type": {"redis://" + at + "/text", "the key text or text__queue has another type than Symfony uses: check queue.name"},
		"wrong password":      {"redis://onekey:hunter2wrong@" + at + "/failed", "refused the user or the password"},
		"XRANGE denied":       {"redis://noxrange:hunter2@" + at + "/failed", "grant it with ACL SETUSER (+xrange)"},
		"ZREVRANGE denied":    {"redis://nozrevrange:hunter2@" + at + "/failed", "grant it with ACL SETUSER (+zrevrange)"},
		"XINFO denied":        {"redis://noxinfo:hunter2@" + at + "/failed", "grant it with ACL SETUSER (+xinfo"},
		"key denied":          {"redis://onekey:hunter2@" + at + "/failed", "ACL SETUSER (~failed ~failed__queue)"},
		"not a cluster":       {"redis:?host[" + at + "]&stream=failed", "is not a cluster"},
		"not a sentinel":      {"redis://" + at + "/failed?sentinel=mymaster", "is not a sentinel: use the Sentinel port"},
	} {
		t.Run(name, func(t *testing.T) {
			expectFailure(t, must.Get(dialableRedisTarget("failed", test.dsn, Place{})).Or(t), at, test.want)
		})
	}
	t.Run("TLS on a plaintext port", func(t *testing.T) {
		expectTimeout(t, redisTarget(t, "rediss://"+at, nil), at, "did not answer")
	})
}

func TestScan_ExplainsDoctrineFailures(t *testing.T) {
	url := pgtest.Shared(t).NewDatabase(t)
	pgtest.ExecuteAt(t, url, symfony.MessagesTable, `CREATE TABLE other (id bigint)`)
	role := pgtest.NewRole(t, url)
	for name, test := range map[string]struct{ url, table, want string }{
		"no such table":      {url, "nothing", `has no table "nothing"`},
		"no such schema":     {url, "nowhere.messenger_messages", `has no table "nowhere"."messenger_messages"`},
		"other columns":      {url, "other", `"other" lacks the column `},
		"wrong password":     {pgtest.As(t, url, role.Name, "hunter2x"), "", "password"},
		"connection refused": {"postgresql://app:hunter2@127.0.0.1:1/shop?sslmode=disable", "", "127.0.0.1:1"},
	} {
		t.Run(name, func(t *testing.T) {
			target := doctrineTarget(t, test.url)
			target.Place.Table = test.table
			expectFailure(t, target, test.want)
		})
	}
}

func TestScan_AdvisesQueueTableOnlyIfDeclared(t *testing.T) {
	url := pgtest.Shared(t).NewDatabase(t)
	pgtest.ExecuteAt(t, url, `CREATE TABLE other (id bigint)`)
	for _, table := range []string{"nothing", "other"} {
		for _, undeclared := range []bool{false, true} {
			target := doctrineTarget(t, url)
			target.Place.Table = table
			target.Undeclared = undeclared
			_, err := Scan(t.Context(), []Target{target}, func(Message) error { return nil })
			must.Contain(t, fmt.Sprint(err), table)
			must.Equal(t, strings.Contains(err.Error(), "queue.table"), !undeclared, err)
		}
	}
}

func TestScan_NamesLockHolder(t *testing.T) {
	target, conn := newTable(t)
	pgtest.Execute(t, conn, "BEGIN; LOCK TABLE messenger_messages IN ACCESS EXCLUSIVE MODE")
	expectFailure(t, target, `"messenger_messages" is locked by`, fmt.Sprint(conn.PgConn().PID()))
}
