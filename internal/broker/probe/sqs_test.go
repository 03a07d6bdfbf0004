package probe

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

// The emulator accepts any credentials, so this test uses the documented error responses:
// https://docs.aws.amazon.com/AWSSimpleQueueService/latest/APIReference/CommonErrors.html
func TestSQS_ExplainsAPIErrors(t *testing.T) {
	for code, test := range map[string]struct {
		status   int
		reason   string
		wantText string
	}{
		"com.amazonaws.sqs#QueueDoesNotExist": {
			400, ReasonQueueNotFound, "no queue orders in the region eu-central-1",
		},
		"com.amazon.coral.service#InvalidClientTokenId":       {403, ReasonAuthenticationFailed, "refused the credentials"},
		"com.amazon.coral.service#InvalidSignatureException":  {403, ReasonAuthenticationFailed, "refused the credentials"},
		"com.amazon.coral.service#ExpiredTokenException":      {403, ReasonAuthenticationFailed, "refused the credentials"},
		"com.amazon.coral.service#MissingAuthenticationToken": {403, ReasonAuthenticationFailed, "refused the credentials"},
		"com.amazon.coral.service#AccessDeniedException": {
			400, ReasonPermissionDenied, "allow sqs:GetQueueUrl and sqs:GetQueueAttributes on the queue orders",
		},
		"com.amazon.coral.service#InternalFailure":  {500, ReasonUnexpectedError, "status 500"},
		"com.amazon.coral.service#RequestThrottled": {400, ReasonUnexpectedError, "RequestThrottled"},
	} {
		t.Run(code, func(t *testing.T) {
			service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", "application/x-amz-json-1.0")
				w.WriteHeader(test.status)
				_, _ = fmt.Fprintf(w, `{"__type": %q, "message": "the key hunter2 is not known"}`, code)
			}))
			defer service.Close()
			target := must.Get(NewTarget("orders", redelivery.SQS, "sqs://key:hunter2@"+strings.TrimPrefix(service.URL,
				"http://")+"/orders?sslmode=disable&region=eu-central-1", Place{Queue: "orders"})).Or(t)
			_, err := Probe(t.Context(), target)
			var failure *queuestate.Failure
			if !errors.As(err, &failure) || failure.Reason != test.reason ||
				!strings.Contains(failure.Message, test.wantText) || strings.Contains(failure.Message, "hunter2") {
				t.Errorf("got %v (%+v), want %s containing %q", err, failure, test.reason, test.wantText)
			}
		})
	}
}

func TestReadAttributes_RejectsMissingCounts(t *testing.T) {
	_, err := readAttributes(map[string]string{"ApproximateNumberOfMessages": "0",
		"ApproximateNumberOfMessagesDelayed": "0", "VisibilityTimeout": "30"})
	must.Fail(t, err, "ApproximateNumberOfMessagesNotVisible")
}

// recorder records a request instead of sending it.
type recorder struct{ sent *http.Request }

func (r *recorder) RoundTrip(request *http.Request) (*http.Response, error) {
	r.sent = request
	return nil, errors.New("not sent")
}

func TestSQS_SelectsCloudWatchEndpoint(t *testing.T) {
	for name, test := range map[string]struct {
		dsn, endpoint, region string
	}{
		"queue URL": {
			"https://sqs.eu-central-1.amazonaws.com/123456789012/orders",
			"https://monitoring.eu-central-1.amazonaws.com", "eu-central-1",
		},
		"region option": {
			"sqs://default/orders?region=us-east-2", "https://monitoring.us-east-2.amazonaws.com", "us-east-2",
		},
		"no region": {"sqs://default/orders", "https://monitoring.eu-west-1.amazonaws.com", "eu-west-1"},
		"China": {
			"sqs://sqs.cn-north-1.amazonaws.com.cn/orders", "https://monitoring.cn-north-1.amazonaws.com.cn", "cn-north-1",
		},
		"European Sovereign Cloud": {
			"https://sqs.eusc-de-east-1.amazonaws.eu/123456789012/orders",
			"https://monitoring.eusc-de-east-1.amazonaws.eu", "eusc-de-east-1",
		},
		"dual-stack endpoint": {
			"sqs://sqs.eu-west-2.api.aws/orders?region=eu-west-2", "https://monitoring.eu-west-2.amazonaws.com",
			"eu-west-2",
		},
		"explicit port": {
			"sqs://sqs.eu-west-2.amazonaws.com:443/orders?region=eu-west-2",
			"https://monitoring.eu-west-2.amazonaws.com", "eu-west-2",
		},
		"VPC endpoint": {
			"sqs://vpce-0a1-b2.sqs.eu-west-3.vpce.amazonaws.com/orders?region=eu-west-3",
			"https://monitoring.eu-west-3.amazonaws.com", "eu-west-3",
		},
		"VPC endpoint by option": {
			"sqs://default/orders?endpoint=https://vpce-0a1-b2.sqs.eu-west-3.vpce.amazonaws.com&region=eu-west-3",
			"https://monitoring.eu-west-3.amazonaws.com", "eu-west-3",
		},
		"LocalStack": {"sqs://localhost:4566/orders?sslmode=disable", "http://localhost:4566", "eu-west-1"},
		"LocalStack by option": {
			"sqs://default/orders?endpoint=http://localstack:4566&region=us-east-1", "http://localstack:4566", "us-east-1",
		},
		"lookalike host": {"sqs://queues-amazonaws.com/orders", "https://queues-amazonaws.com", "eu-west-1"},
	} {
		t.Run(name, func(t *testing.T) {
			target := must.Get(NewTarget("orders", redelivery.SQS,
				test.dsn+separator(test.dsn)+"access_key=key&secret_key=hunter2", Place{})).Or(t)
			queue := must.Get(parseSQS(target)).Or(t)
			transport := &recorder{}
			queue.http = &http.Client{Transport: transport}
			queue.readAge(t.Context(), &queuestate.Observation{})
			if transport.sent == nil {
				t.Fatal("no request was sent")
			}
			must.Equal(t, transport.sent.URL.Scheme+"://"+transport.sent.URL.Host, test.endpoint, "endpoint")
			scope := "/" + test.region + "/monitoring/aws4_request"
			if !strings.Contains(transport.sent.Header.Get("Authorization"), scope) {
				t.Errorf("got signature %q, want scope %s", transport.sent.Header.Get("Authorization"), scope)
			}
		})
	}
}

func separator(dsn string) string {
	if strings.Contains(dsn, "?") {
		return "&"
	}
	return "?"
}
