package probe

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// amqpProbe holds the state of one RabbitMQ probe.
type amqpProbe struct {
	target                Target
	http                  *singleConnection
	endpoint, virtualHost string
	queues                []string
	seen                  queuestate.Observation
}

func (t Target) isManagementURL() bool {
	return t.Type == redelivery.AMQP && (t.dsn.Scheme == "http" || t.dsn.Scheme == "https")
}

// managementAddress returns the scheme, host and port of RabbitMQ's management API. For a DSN, it assumes
// that the API listens on the same host at the default port.
func (t Target) managementAddress() string {
	switch {
	case t.isManagementURL():
		return t.Broker()
	case t.dsn.Scheme == "amqps":
		return "https://" + net.JoinHostPort(t.hostname(), cmp.Or(t.managementPort, "15671"))
	default:
		return "http://" + net.JoinHostPort(t.hostname(), cmp.Or(t.managementPort, "15672"))
	}
}

// newAMQPProbe locates the queues.
func newAMQPProbe(t Target) *amqpProbe {
	p := &amqpProbe{target: t, endpoint: t.managementAddress(), virtualHost: t.dsn.VirtualHost(), queues: t.dsn.Queues()}
	if t.isManagementURL() {
		p.endpoint += strings.TrimSuffix(t.dsn.Path, "/")
		p.virtualHost = t.option("vhost", "/")
		p.queues = []string{"messages"}
	}
	if t.Place.Queue != "" {
		p.queues = []string{t.Place.Queue}
	}
	return p
}

// probeAMQP reads the transport's queues from RabbitMQ's management API.
func probeAMQP(ctx context.Context, target Target) (queuestate.Observation, error) {
	p := newAMQPProbe(target)
	p.http = newSingleConnection(target)
	defer p.http.close()
	var err error
	for _, queue := range p.queues {
		err = cmp.Or(err, p.readQueue(ctx, queue)) // continue, to collect the settings of every queue
	}
	return p.seen, err
}

// queueColumns are the queue fields to request. RabbitMQ returns a JSON array instead of an object if
// a queue has none of them yet, so the list includes name, which is always present.
const queueColumns = "name,messages_ready,messages_unacknowledged,head_message_timestamp," +
	"effective_policy_definition,arguments"

func (p *amqpProbe) readQueue(ctx context.Context, name string) error {
	var queue struct {
		Ready          *int64         `json:"messages_ready"`
		Unacknowledged int64          `json:"messages_unacknowledged"`
		HeadTimestamp  *int64         `json:"head_message_timestamp"`
		Policy         map[string]any `json:"effective_policy_definition"`
		Arguments      map[string]any `json:"arguments"`
	}
	if err := p.get(ctx, name, &queue); err != nil {
		return err
	}
	readArguments(&p.seen.Settings, queue.Arguments, queue.Policy)
	switch {
	case queue.Ready == nil: // unknown, which is not the same as empty
		return failed(ReasonUnexpectedError,
			"%s reports no message count for the queue %s: if this persists, turn off management.disable_stats "+
				"and management_agent.disable_metrics_collector", p.target.dialed(), name)
	case queue.HeadTimestamp != nil:
		p.seen.UpdateOldest(time.Unix(*queue.HeadTimestamp, 0))
	case *queue.Ready > 0:
		p.seen.AgeUnknown = true
		p.seen.AddGap("the age of the oldest message is not known: only classic queues with timestamps report it")
	}
	p.seen.Pending += *queue.Ready
	p.seen.InFlight += queue.Unacknowledged
	return nil
}

// readArguments merges one queue's settings into s. As in RabbitMQ, the stricter of argument and
// policy applies. Across queues, the value that allows the latest redelivery wins.
func readArguments(s *queuestate.Settings, arguments, policy map[string]any) {
	var timeouts []time.Duration
	for _, value := range []any{arguments["x-consumer-timeout"], policy["consumer-timeout"]} {
		if milliseconds, ok := value.(float64); ok && milliseconds >= 0 {
			timeouts = append(timeouts, time.Duration(min(milliseconds, 1<<42))*time.Millisecond) // capped to avoid overflow
		}
	}
	if len(timeouts) > 0 {
		keepMax(&s.ConsumerTimeout, slices.Min(timeouts))
	}
	// A dead-letter exchange with an empty name counts too: it is RabbitMQ's default exchange.
	s.KeepsHandled = s.KeepsHandled || arguments["x-dead-letter-exchange"] != nil || policy["dead-letter-exchange"] != nil
}

// keepMax sets *kept to found if found is larger or *kept is nil.
func keepMax(kept **time.Duration, found time.Duration) {
	if *kept == nil || found > **kept {
		*kept = &found
	}
}

// get decodes the description of a queue.
func (p *amqpProbe) get(ctx context.Context, queue string, into any) error {
	address := p.endpoint + "/api/queues/" + url.PathEscape(p.virtualHost) + "/" + url.PathEscape(queue) +
		"?columns=" + queueColumns
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, http.NoBody)
	if err != nil || request.URL.Hostname() == "" {
		return failed(ReasonInvalidURL, "the URL has no valid host: correct it")
	}
	user, password := p.target.dsn.Login()
	request.SetBasicAuth(cmp.Or(user, "guest"), cmp.Or(password, "guest"))
	response, err := p.http.RoundTrip(request)
	if err != nil {
		return err
	}
	body, err := io.ReadAll(response.Body)
	if err = cmp.Or(err, response.Body.Close()); err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return p.explain(response.StatusCode, body, queue)
	}
	if err = egress.CheckJSON(body, maxJSONTokens); err != nil {
		return err
	}
	return json.Unmarshal(body, into)
}

func (p *amqpProbe) explain(status int, body []byte, queue string) error {
	switch broker := p.target.dialed(); {
	case status == http.StatusNotFound:
		return failed(ReasonQueueNotFound,
			"%s has no virtual host %s, or the queue %s is not in it: check the URL's vhost and observe.queue",
			broker, p.virtualHost, queue)
	case status == http.StatusForbidden, status == http.StatusUnauthorized && bytes.Contains(body, []byte("virtual host")):
		return failed(ReasonPermissionDenied,
			"%s: the user has no permission on the virtual host: run rabbitmqctl set_permissions -p %s USER '' '' ''",
			broker, p.virtualHost)
	case status == http.StatusUnauthorized:
		return failed(ReasonAuthenticationFailed,
			"%s refused the user or the password: use a user with the tag monitoring", broker)
	default:
		return failed(ReasonUnexpectedError, "%s responded with status %d for the queue %s: see its log", broker, status, queue)
	}
}
