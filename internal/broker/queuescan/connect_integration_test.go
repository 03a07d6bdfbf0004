//go:build integration

package queuescan

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/internal/redelivery"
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
	target, err := NewTarget("failed", redelivery.Redis, dsn, Place{Queue: "failed"})
	if err == nil && certificate != nil {
		target.CA = tlscert.ParseCABundle(certificate.CA)
	}
	must.Succeed(t, err)
	return target
}

// expectFailure checks the error of a scan, which must not contain the test password.
func expectFailure(t *testing.T, target Target, reason string, words ...string) {
	t.Helper()
	err := scanError(t, target)
	var failure *Failure
	if !errors.As(err, &failure) || failure.Reason != reason {
		t.Fatalf("error %v, want reason %s", err, reason)
	}
	must.Contain(t, err.Error(), words...)
	must.Equal(t, strings.Contains(err.Error(), "hunter2"), false, "password in the error")
}

func TestScan_ReadsStreamOverTLS(t *testing.T) {
	certificate := newCertificate(t)
	server := brokers.RunRedisTLS(t, *certificate)
	ids := seedFailed(t, server.Client())
	expectIDs(t, redisTarget(t, server.URL(), certificate), ids)
	expectFailure(t, redisTarget(t, server.URL(), nil), ReasonTLSFailed, `transport "failed"`, "untrusted CA", "queue.caSecretRef")
}

func TestScan_ReadsOtherDatabaseOverTLS(t *testing.T) {
	server := pgtest.Run(t, pgtest.Options{TLS: true, HBA: []string{"hostnossl all all all reject"}})
	url := server.NewDatabase(t)
	pgtest.ExecuteAt(t, url, symfony.MessagesTable, `INSERT INTO messenger_messages (headers, body, queue_name)
		VALUES ('{"message_id":"a"}', '', 'failed'), ('{"message_id":"b"}', '', 'other')`)
	bare, _, _ := strings.Cut(url, "?")
	target := func(url string) Target {
		return must.Get(NewDoctrineTarget("failed", "", Place{}, connect.Config(t, url))).Or(t)
	}
	expectFailure(t, target(bare+"?sslmode=verify-full"), ReasonTLSFailed, `transport "failed"`, "untrusted CA")
	expectIDs(t, target(url), []string{"a", "b"})
}

func TestScan_NamesMissingRedisPermission(t *testing.T) {
	_, client := newStream(t)
	must.Succeed(t, client.XAdd(t.Context(), &redis.XAddArgs{Stream: "failed", Values: []any{"message_id", "a"}}).Err())
	for name, test := range map[string]struct {
		rules            string
		password, reason string
		wantText         string
	}{
		"wrong password": {
			"~* +@all", "hunter2-wrong", ReasonAuthenticationFailed, "refused the user or the password",
		},
		"denied command": {
			"~* +@all -zrevrange", "hunter2", ReasonPermissionDenied,
			"grant it with ACL SETUSER (+zrevrange)",
		},
		"denied key": {
			"~failed +@all", "hunter2", ReasonPermissionDenied, "ACL SETUSER (~failed ~failed__queue)",
		},
	} {
		t.Run(name, func(t *testing.T) {
			arguments := []any{"ACL", "SETUSER", "reader", "reset", "on", ">hunter2"}
			for rule := range strings.FieldsSeq(test.rules) {
				arguments = append(arguments, rule)
			}
			must.Succeed(t, client.Do(t.Context(), arguments...).Err())
			url := "redis://reader:" + test.password + "@" + client.Options().Addr + "/failed"
			expectFailure(t, redisTarget(t, url, nil), test.reason, test.wantText)
		})
	}
}
