package probe

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/dnstest"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestProbe_RefusesCloudMetadataAddress(t *testing.T) {
	for rawURL, kind := range map[string]redelivery.Type{
		"redis://169.254.169.254:80/orders":          redelivery.Redis,
		"rediss://169.254.169.254:80/orders":         redelivery.Redis,
		"redis://[::ffff:169.254.169.254]:80/orders": redelivery.Redis,
		"http://u:p@169.254.169.254":                 redelivery.AMQP,
		"http://u:p@[fd00:ec2::254]":                 redelivery.AMQP,
		"amqp://u:p@169.254.169.254/%2f":             redelivery.AMQP,
	} {
		target := must.Get(NewTarget("orders", kind, rawURL, Place{Queue: "orders"})).Or(t)
		_, err := Probe(t.Context(), target)
		var failure *queuestate.Failure
		if !errors.As(err, &failure) || failure.Reason != ReasonAddressNotAllowed ||
			!strings.Contains(failure.Message, "--allow-link-local") {
			t.Errorf("%s: %v", rawURL, err)
		}
	}
}

func TestRoundTrip_ResolvesProxyInManagerNamespace(t *testing.T) {
	dnstest.Use(t, egress.Policy{}, map[string]string{
		"proxy.manager.svc.cluster.local": "127.0.0.1", "proxy.shop.svc.cluster.local": "127.0.0.2",
	})
	proxy := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(proxy.Close)
	connection := newSingleConnection(Target{Access: Access{Dialer: egress.Dialer{Namespace: "shop"}}})
	t.Cleanup(connection.close)
	connection.findProxy = http.ProxyURL(must.Get(url.Parse(strings.Replace(proxy.URL, "127.0.0.1", "proxy", 1))).Or(t))

	request := must.Get(http.NewRequestWithContext(t.Context(), http.MethodGet, "http://mq.example.test", http.NoBody)).Or(t)
	response, err := connection.RoundTrip(request)
	must.Succeed(t, err)
	must.Succeed(t, response.Body.Close())
	must.Equal(t, response.StatusCode, http.StatusNotFound)
}
