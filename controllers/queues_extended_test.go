//go:build integration && extended

package controllers

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestQueue_RunReportsWrongSecretUntilFixed(t *testing.T) {
	t.Parallel()
	server := brokers.RunRedis(t)
	seedRedis(t, server)
	redisURL := server.URL() + "/parked"
	databaseURL := pgtest.Shared(t).NewDatabase(t)
	seedTable(t, databaseURL)
	correctURL := map[string]string{"redis": redisURL, "doctrine": databaseURL}
	for name, test := range map[string]struct {
		transportType, key, url, want string
	}{
		"missing Secret": {"redis", "", "", `Secret parked: it does not exist, or lacks the key "url"`},
		"missing key":    {"redis", "dsn", redisURL, `Secret parked: it does not exist, or lacks the key "url"`},
		"wrong password": {"redis", "url", "redis://nobody:hunter2@" + server.Address() + "/parked", server.Address()},
		"wrong host":     {"redis", "url", "redis://:hunter2@127.0.0.1:1/parked", "127.0.0.1:1"},
		"missing table":  {"doctrine", "url", pgtest.Shared(t).NewDatabase(t), "messenger_messages"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newApplicationOf(t, twoFailureQueues(test.transportType, "secretRef: {name: parked}"))
			if test.key != "" {
				putSecretValues(t, s.inbox.Namespace, "parked", map[string]string{test.key: test.url})
			}
			run := s.mustFailScan(t, "parked", test.want)
			must.Equal(t, run.Scan.RecordsRenewed, 1, "records renewed for the other failure queue")
			must.Equal(t, run.RowsDeleted, 0)
			must.Equal(t, strings.Contains(describe(s.inbox), "hunter2"), false, "the password is in the status")

			putSecretValues(t, s.inbox.Namespace, "parked", map[string]string{"url": correctURL[test.transportType]})
			s.request(t, v1alpha1.RequestPrune)
			must.Equal(t, s.runJob(t).Scan.RecordsRenewed, 1, "records renewed for the fixed queue")
			s.mustBe(t, v1alpha1.ConditionRecordsRenewed, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
			s.mustBe(t, v1alpha1.ConditionPruningHealthy, metav1.ConditionTrue, v1alpha1.ReasonSucceeded)
		})
	}
}

// seedTable creates a queue table, with the message of one of newApplication's records.
func seedTable(t *testing.T, databaseURL string) {
	t.Helper()
	pgtest.ExecuteAt(t, databaseURL, symfony.MessagesTable,
		`INSERT INTO messenger_messages (headers, body, queue_name) VALUES ('{"message_id": "2"}', '{}', 'parked')`)
}
