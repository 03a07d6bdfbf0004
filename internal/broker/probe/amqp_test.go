package probe

import (
	"context"
	"net"
	"net/http"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestAMQP_DerivesManagementURLFromDSN(t *testing.T) {
	for dsn, want := range map[string]struct{ endpoint, virtualHost, queues string }{
		"amqp://app:hunter2@rabbit": {
			"http://rabbit:15672", "/", "messages",
		},
		"amqp://rabbit:5673/%2f/orders": {
			"http://rabbit:15672", "/", "orders",
		},
		"amqps://app:hunter2@rabbit:5671/shop/orders?queues[high]&queues[low]": {
			"https://rabbit:15671", "shop", "high,low",
		},
		"amqp://app:hunter2@[fd00::1]:5672/shop": {
			"http://[fd00::1]:15672", "shop", "messages",
		},
		"amqp://app:hunter2@[fd00::1]/shop?exchange[name]=sales": {
			"http://[fd00::1]:15672", "shop", "messages",
		},
	} {
		target := must.Get(NewTarget("orders", redelivery.AMQP, dsn, Place{})).Or(t)
		p := newAMQPProbe(target)
		must.EqualList(t, []string{p.endpoint, p.virtualHost, strings.Join(p.queues, ",")},
			[]string{want.endpoint, want.virtualHost, want.queues}, dsn)
	}
}

func TestAMQP_FailureNamesDialedAddress(t *testing.T) {
	target := must.Get(NewTarget("orders", redelivery.AMQP, "amqp://app:hunter2@rabbit:5672/shop", Place{})).Or(t)
	for _, cause := range []error{
		&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED},
		context.DeadlineExceeded,
		newAMQPProbe(target).explain(http.StatusUnauthorized, nil, "orders"),
	} {
		must.Fail(t, Explain(target, cause), "the management API at http://rabbit:15672")
	}
}

// Policies support consumer-timeout since RabbitMQ 3.12. All values are JSON numbers.
func TestReadArguments_UsesMinPerQueueAndMaxAcrossQueues(t *testing.T) {
	var settings queuestate.Settings
	readArguments(&settings, map[string]any{"x-message-ttl": 7_200_000.0, "x-consumer-timeout": 3_600_000.0},
		map[string]any{"message-ttl": 3_600_000.0, "consumer-timeout": 1_800_000.0})
	readArguments(&settings, map[string]any{"x-expires": "soon", "x-delivery-limit": -1.0},
		map[string]any{"message-ttl": 1_800_000.0, "consumer-timeout": 5_400_000.0, "delivery-limit": 5.0})
	want := queuestate.Settings{ConsumerTimeout: new(90 * time.Minute)}
	if !reflect.DeepEqual(settings, want) {
		t.Errorf("settings %+v, want %+v", settings, want)
	}
}
