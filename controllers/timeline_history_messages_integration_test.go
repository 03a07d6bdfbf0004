//go:build integration

package controllers

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/internal/inbox/audit"
	"github.com/messaginginbox/operator/internal/run/runner"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

// failedStream is the name of the failure queue on each Redis server.
const failedStream = "failed"

// redisServer holds a failure queue. A nil *redisServer stands for the queue table of the inbox's database.
type redisServer struct {
	url    string
	client *redis.Client
}

func (s *installation) newRedisServer() *redisServer {
	url := brokers.RunRedis(s.t).URL()
	return &redisServer{url: url, client: brokers.Dial(s.t, url)}
}

// failedMessage is a message of the transport "orders" that waits in a failure queue.
type failedMessage struct {
	id string
	// handled is true if the message's work was committed before it failed.
	handled bool
	// server and row locate the message.
	server *redisServer
	row    string
	// retryAt is when a person retries the message.
	retryAt time.Time
}

// A waiting time of retryAfter exceeds the period, so the message's record must be renewed.
const (
	retryAfter   = 5 * day
	neverRetried = 1000 * day
)

// failAfterCommit puts a handled message into a failure queue. Its record is required while it waits.
func (s *installation) failAfterCommit(server *redisServer, waits time.Duration) {
	s.t.Helper()
	m := s.fail(server, waits)
	m.handled = true
	s.handle("orders", m.id, s.now, neverRetried)
}

// fail puts a message into a failure queue. Its work was rolled back, so it has no record.
func (s *installation) fail(server *redisServer, waits time.Duration) *failedMessage {
	s.t.Helper()
	// The milliseconds make the id unique.
	sent := s.now.Add(time.Duration(len(s.failedIDs)) * time.Millisecond)
	m := &failedMessage{id: symfony.UUIDv7(sent), server: server, retryAt: s.now.Add(waits)}
	headers, body := symfony.FailedJSON(m.id, "orders")
	if server == nil {
		const insert = "INSERT INTO messenger_messages (headers, body, queue_name) VALUES ($1, $2, 'failed') RETURNING id::text"
		m.row = pgtest.Value[string](s.t, s.conn, insert, headers, body)
	} else {
		m.row = fmt.Sprintf("%d-0", sent.UnixMilli())
		must.Succeed(s.t, server.client.Do(s.t.Context(), "XADD", failedStream, m.row, "message", symfony.Entry(headers, body)).Err())
	}
	s.failedIDs = append(s.failedIDs, m.id)
	s.waiting = append(s.waiting, m)
	return m
}

// retryDueMessages takes the messages from their queues whose time has come. Each can then be
// redelivered for the default maxDowntime.
func (s *installation) retryDueMessages() {
	s.t.Helper()
	for _, m := range slices.Clone(s.waiting) {
		if m.retryAt.After(s.now) {
			continue
		}
		s.dequeue(m)
		if _, isRequired := s.required[m.id]; isRequired {
			s.required[m.id] = s.now.Add(day)
		}
	}
}

// discardWaitingMessages empties the failure queues.
func (s *installation) discardWaitingMessages() {
	s.t.Helper()
	for _, m := range slices.Clone(s.waiting) {
		s.dequeue(m)
	}
	for _, id := range s.failedIDs {
		delete(s.required, id)
	}
}

func (s *installation) dequeue(m *failedMessage) {
	s.t.Helper()
	if m.server == nil {
		s.sql("DELETE FROM messenger_messages WHERE id = " + m.row)
	} else {
		must.Succeed(s.t, m.server.client.XDel(s.t.Context(), failedStream, m.row).Err())
	}
	s.waiting = slices.DeleteFunc(s.waiting, func(other *failedMessage) bool { return other == m })
}

// verdicts runs inbox audit --list, and returns the verdicts by message id. It passes
// a manifest only if the failure queue is outside the inbox's database.
func (s *installation) verdicts() map[string]audit.Verdict {
	s.t.Helper()
	arguments := []string{"audit", "--list", "-o", "json"}
	if s.server != nil {
		arguments = append(arguments, "-f", s.auditManifest)
	}
	result := s.command(s.server, arguments...)
	must.Equal(s.t, result.exitCode, runner.ExitDone, "the exit code of the audit: "+result.stderr)
	var list struct{ Messages []audit.Entry }
	must.Succeed(s.t, json.Unmarshal([]byte(result.stdout), &list))
	verdicts := map[string]audit.Verdict{}
	for _, entry := range list.Messages {
		verdicts[entry.MessageID] = entry.Verdict
	}
	return verdicts
}
