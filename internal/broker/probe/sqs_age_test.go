package probe

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

// recorder records a request instead of sending it.
type recorder struct{ sent *http.Request }

func (r *recorder) RoundTrip(request *http.Request) (*http.Response, error) {
	r.sent = request
	return nil, errors.New("not sent")
}

func TestSQS_SelectsCloudWatchEndpoint(t *testing.T) {
	for name, tested := range map[string]struct {
		dsn, asks, signedFor string
	}{
		"the URL of a queue": {
			"https://sqs.eu-central-1.amazonaws.com/123456789012/orders",
			"https://monitoring.eu-central-1.amazonaws.com", "eu-central-1",
		},
		"the region of the DSN": {
			"sqs://default/orders?region=us-east-2", "https://monitoring.us-east-2.amazonaws.com", "us-east-2",
		},
		"no region": {"sqs://default/orders", "https://monitoring.eu-west-1.amazonaws.com", "eu-west-1"},
		"China": {
			"sqs://sqs.cn-north-1.amazonaws.com.cn/orders", "https://monitoring.cn-north-1.amazonaws.com.cn", "cn-north-1",
		},
		"the European cloud": {
			"https://sqs.eusc-de-east-1.amazonaws.eu/123456789012/orders",
			"https://monitoring.eusc-de-east-1.amazonaws.eu", "eusc-de-east-1",
		},
		"dual-stack endpoint": {
			"sqs://sqs.eu-west-2.api.aws/orders?region=eu-west-2", "https://monitoring.eu-west-2.amazonaws.com",
			"eu-west-2",
		},
		"a port": {
			"sqs://sqs.eu-west-2.amazonaws.com:443/orders?region=eu-west-2",
			"https://monitoring.eu-west-2.amazonaws.com", "eu-west-2",
		},
		"an endpoint in a VPC": {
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
				tested.dsn+separator(tested.dsn)+"access_key=key&secret_key=hunter2", Place{})).Or(t)
			place := must.Get(parseSQS(target)).Or(t)
			sent := &recorder{}
			place.http = &http.Client{Transport: sent}
			place.readAge(t.Context(), &Observation{})
			if sent.sent == nil {
				t.Fatal("no request was sent")
			}
			must.Equal(t, sent.sent.URL.Scheme+"://"+sent.sent.URL.Host, tested.asks, "asks")
			scope := "/" + tested.signedFor + "/monitoring/aws4_request"
			if !strings.Contains(sent.sent.Header.Get("Authorization"), scope) {
				t.Errorf("signed %q, want for %s", sent.sent.Header.Get("Authorization"), scope)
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
