//go:build integration

package probe_test

import (
	"cmp"
	"encoding/pem"
	"io"
	"log"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/must"
)

// sqsAge returns a data point of the oldest-message metric that SQS publishes every minute.
func sqsAge(queue string, at time.Time, seconds float64) brokers.MetricValue {
	return brokers.MetricValue{Namespace: "AWS/SQS", Metric: "ApproximateAgeOfOldestMessage", Dimension: "QueueName",
		DimensionValue: queue, At: at, Value: seconds}
}

func TestSQS_ReadsAgeFromCloudWatch(t *testing.T) {
	server := brokers.Run(t, brokers.StartSQS)
	sendToQueue(t, server, "orders", 3)
	sendToQueue(t, server, "empty", 0)
	must.Get(sqsClient(server).ReceiveMessage(t.Context(),
		&sqs.ReceiveMessageInput{QueueUrl: sendToQueue(t, server, "taken", 1)})).Or(t)

	const unknown = "the age of the oldest message is not known: "
	minute := time.Now().UTC().Truncate(time.Minute)
	ago := func(minutes int) time.Time { return minute.Add(-time.Duration(minutes) * time.Minute) }
	for name, test := range map[string]struct {
		cloudWatch brokers.CloudWatch
		queue      string // defaults to "orders", which has 3 messages
		oldest     *time.Time
		gap        string
		inFlight   int64
	}{
		"age is reported": {
			cloudWatch: brokers.CloudWatch{Metrics: []brokers.MetricValue{sqsAge("orders", ago(3), 2*60*60),
				sqsAge("other", ago(1), 9*60*60)}},
			oldest: new(ago(123)),
		},
		"time is truncated to the minute": {
			cloudWatch: brokers.CloudWatch{Metrics: []brokers.MetricValue{sqsAge("orders", ago(3), 2*60*60+1)}},
			oldest:     new(ago(124)),
		},
		"latest data point wins": {
			cloudWatch: brokers.CloudWatch{Metrics: []brokers.MetricValue{sqsAge("orders", ago(2), 60),
				sqsAge("orders", ago(10), 10*60*60)}}, oldest: new(ago(3)),
		},
		"maximum within a minute wins": {
			cloudWatch: brokers.CloudWatch{Metrics: []brokers.MetricValue{sqsAge("orders", ago(2).Add(time.Second), 60),
				sqsAge("orders", ago(2).Add(30*time.Second), 240)}}, oldest: new(ago(6)),
		},
		"in-flight message": {
			cloudWatch: brokers.CloudWatch{Metrics: []brokers.MetricValue{sqsAge("taken", ago(2), 60*60)}}, queue: "taken",
			oldest: new(ago(62)), inFlight: 1,
		},
		"empty queue ignores the metric": {
			cloudWatch: brokers.CloudWatch{Metrics: []brokers.MetricValue{sqsAge("empty", ago(2), 60*60)}}, queue: "empty",
		},
		"no data point": {
			gap: unknown + "CloudWatch has no value of the last 15 minutes for the queue orders; " +
				"metrics arrive late after a queue was idle",
		},
		"stale data point": {
			cloudWatch: brokers.CloudWatch{Metrics: []brokers.MetricValue{sqsAge("orders", ago(20), 60)}},
			gap: unknown + "CloudWatch has no value of the last 15 minutes for the queue orders; " +
				"metrics arrive late after a queue was idle",
		},
		"invalid ages": {
			cloudWatch: brokers.CloudWatch{Metrics: []brokers.MetricValue{sqsAge("orders", ago(2), math.NaN()),
				sqsAge("orders", ago(3), -1), sqsAge("orders", ago(4), 1e300), sqsAge("orders", ago(5), 15*24*60*60)}},
			gap: unknown + "CloudWatch has no value of the last 15 minutes for the queue orders; " +
				"metrics arrive late after a queue was idle",
		},
		"access denied": {
			cloudWatch: brokers.CloudWatch{Denied: true, Metrics: []brokers.MetricValue{sqsAge("orders", ago(3), 60)}},
			gap:        unknown + "allow cloudwatch:GetMetricStatistics to the user of the DSN",
		},
		"timeout": {
			cloudWatch: brokers.CloudWatch{Delay: 10 * time.Second}, gap: unknown + "CloudWatch did not answer within 1s",
		},
		"server error": {
			cloudWatch: brokers.CloudWatch{Broken: true}, gap: unknown + "CloudWatch answered with InternalServiceFault",
		},
		"signed for another region": {
			cloudWatch: brokers.CloudWatch{Region: "eu-central-1"},
			gap: unknown + "CloudWatch refused the credentials of the DSN (SignatureDoesNotMatch): " +
				"check its region too",
		},
		"signed with another secret": {
			cloudWatch: brokers.CloudWatch{SecretKey: "hunter3"},
			gap: unknown + "CloudWatch refused the credentials of the DSN (SignatureDoesNotMatch): " +
				"check its region too",
		},
		"unknown access key": {
			cloudWatch: brokers.CloudWatch{AccessKey: "nobody"},
			gap: unknown + "CloudWatch refused the credentials of the DSN (InvalidClientTokenId): " +
				"check its region too",
		},
	} {
		t.Run(name, func(t *testing.T) {
			cloudWatch := test.cloudWatch
			cloudWatch.Region = cmp.Or(cloudWatch.Region, "eu-west-1")
			cloudWatch.AccessKey = cmp.Or(cloudWatch.AccessKey, "key")
			cloudWatch.SecretKey = cmp.Or(cloudWatch.SecretKey, "hunter2")
			endpoint := httptest.NewServer(cloudWatch.WithSQS(server))
			t.Cleanup(endpoint.Close)
			want := queuestate.Observation{
				InFlight: test.inFlight, Oldest: test.oldest,
				Settings: queuestate.Settings{VisibilityTimeout: new(10 * time.Minute)},
			}
			if test.gap != "" {
				want.AgeUnknown, want.Gaps = true, []string{test.gap}
			}
			if test.queue == "" {
				test.queue, want.Pending = "orders", 3
			}
			target := newTarget(t, redelivery.SQS, "sqs://key:hunter2@"+strings.TrimPrefix(endpoint.URL,
				"http://")+"/"+test.queue+"?sslmode=disable", probe.Place{})
			mustObserve(t, mustProbe(t, target, test.gap), want)
		})
	}
}

// sendToQueue creates a queue with the given number of messages.
func sendToQueue(t testing.TB, server *brokers.SQS, name string, messages int) *string {
	t.Helper()
	queue := createQueue(t, server, name, map[string]string{"VisibilityTimeout": "600", "MessageRetentionPeriod": "345600"})
	for range messages {
		must.Get(sqsClient(server).SendMessage(t.Context(),
			&sqs.SendMessageInput{QueueUrl: queue, MessageBody: aws.String("x")})).Or(t)
	}
	return queue
}

func TestSQS_ReportsCountsWithoutCloudWatch(t *testing.T) {
	t.Parallel()
	server := brokers.Run(t, brokers.StartSQS)
	sendToQueue(t, server, "orders", 1)
	var requests atomic.Int64
	cloudWatch := &brokers.CloudWatch{}
	services := cloudWatch.WithSQS(server)
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1) > 2 { // GetQueueUrl and GetQueueAttributes
			panic(http.ErrAbortHandler)
		}
		services.ServeHTTP(w, r)
	}))
	t.Cleanup(endpoint.Close)
	target := newTarget(t, redelivery.SQS,
		"sqs://key:hunter2@"+strings.TrimPrefix(endpoint.URL, "http://")+"/orders?sslmode=disable", probe.Place{})
	seen := mustProbeAfter(t, func() { requests.Store(0) }, target)
	if len(seen.Gaps) != 1 || !strings.Contains(seen.Gaps[0], "cannot be reached") || seen.Pending != 1 ||
		requests.Load() != 3 {
		t.Errorf("got %s after %d requests, want 1 pending and a gap for CloudWatch",
			formatObservation(seen), requests.Load())
	}
}

func TestSQS_UsesCABundle(t *testing.T) {
	t.Parallel()
	server := brokers.Run(t, brokers.StartSQS)
	sendToQueue(t, server, "orders", 1)
	minute := time.Now().UTC().Truncate(time.Minute)
	cloudWatch := &brokers.CloudWatch{Region: "eu-west-1", AccessKey: "key", SecretKey: "hunter2",
		Metrics: []brokers.MetricValue{sqsAge("orders", minute.Add(-time.Minute), 120)}}
	endpoint := httptest.NewUnstartedServer(cloudWatch.WithSQS(server))
	endpoint.Config.ErrorLog = log.New(io.Discard, "", 0) // silence the expected handshake errors
	endpoint.StartTLS()
	t.Cleanup(endpoint.Close)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: endpoint.Certificate().Raw})
	for name, dsn := range map[string]string{
		"DSN host":        strings.Replace(endpoint.URL, "https://", "sqs://key:hunter2@", 1) + "/orders",
		"endpoint option": "sqs://default/orders?access_key=key&secret_key=hunter2&endpoint=" + endpoint.URL,
	} {
		t.Run(name, func(t *testing.T) {
			target := newTarget(t, redelivery.SQS, dsn, probe.Place{})
			mustFail(t, target, probe.ReasonTLSFailed, untrustedCA, caField)
			mustFail(t, withCA(target, certificates.New(t).PEM), probe.ReasonTLSFailed, untrustedCA, caField)
			if seen := mustProbe(t, withCA(target, ca)); seen.Pending != 1 || seen.Oldest == nil ||
				!seen.Oldest.Equal(minute.Add(-3*time.Minute)) || len(seen.Gaps) > 0 {
				t.Errorf("got %s, want 1 pending since %s", formatObservation(seen), minute.Add(-3*time.Minute))
			}
		})
	}
}
