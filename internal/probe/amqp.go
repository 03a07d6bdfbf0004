package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	rabbithole "github.com/michaelklishin/rabbit-hole/v2"

	"github.com/messaginginbox/operator/internal/redelivery"
)

func init() {
	register(redelivery.AMQP, kind{
		look:            amqp,
		url:             "the management API's, such as http://user:password@host:15672, or amqp://user:password@host/vhost",
		readURL:         readManagementURL,
		agesFromPublish: true,
		withoutTLS: func(t Target) string {
			switch {
			case t.management != nil && t.management.Scheme != "https":
				return "begin it with https://"
			case t.management == nil && t.dsn.Scheme != "amqps":
				return "begin it with amqps://, or name the management API by https://"
			}
			return ""
		},
	})
}

// readManagementURL takes the URL of RabbitMQ's management API.
func readManagementURL(target *Target, rawURL string) (understood bool, err error) {
	if !strings.HasPrefix(rawURL, "http://") && !strings.HasPrefix(rawURL, "https://") {
		return false, nil
	}
	management, err := url.Parse(rawURL)
	if err != nil || management.Host == "" {
		return true, failed(ReasonInvalidURL, "the URL of the management API is not valid: expected one such as https://user:password@host:15671, with special characters percent-encoded")
	}
	target.management = management
	return true, nil
}

// amqp asks RabbitMQ's management API for the transport's queues and for the queues in
// which Symfony lets messages wait for their delay.
func amqp(ctx context.Context, target Target) (Observation, error) {
	connection := newSingleConnection(target)
	defer connection.close()
	look := &queueLook{target: target, transport: &managementTransport{ctx: ctx, inner: connection}}
	if err := look.connect(); err != nil {
		return Observation{}, err
	}
	look.seen.Redelivered = new(int64)
	for _, queue := range look.queues() {
		if err := look.readQueue(queue); err != nil {
			return Observation{}, look.explain(err, "the queue "+queue)
		}
	}
	if look.uncounted != nil {
		return Observation{Settings: look.seen.Settings}, look.uncounted
	}
	if err := look.readDelayQueues(); err != nil {
		return Observation{}, look.explain(err, "the delay queues")
	}
	return look.seen, nil
}

// queueLook is one look under way.
type queueLook struct {
	target    Target
	client    *rabbithole.Client
	transport *managementTransport
	seen      Observation
	// uncounted is set when RabbitMQ does not tell how many messages a queue has.
	uncounted *Failure
}

// connect makes the client. Beside an amqp DSN the management API is looked for on the
// same host, at its usual port.
func (l *queueLook) connect() error {
	var address, user, password string
	if management := l.target.management; management != nil {
		password, _ = management.User.Password()
		user = management.User.Username()
		address = management.Scheme + "://" + management.Host + strings.TrimSuffix(management.Path, "/")
	} else {
		dsn := l.target.dsn
		user, password = dsn.Login()
		host, _, err := net.SplitHostPort(withPort(dsn.Host, "5672"))
		if err != nil || host == "" {
			return failed(ReasonInvalidURL, "the DSN names no host: expected %s", kinds[l.target.Type].url)
		}
		address = "http://" + net.JoinHostPort(host, "15672")
		if dsn.Scheme == "amqps" {
			address = "https://" + net.JoinHostPort(host, "15671")
		}
	}
	client, err := rabbithole.NewTLSClient(address, cmp.Or(user, "guest"), cmp.Or(password, "guest"), l.transport)
	if err != nil {
		return failed(ReasonInvalidURL, "the URL of the management API is not valid")
	}
	l.client = client
	return nil
}

func (l *queueLook) queues() []string {
	if l.target.Place.Queue != "" {
		return []string{l.target.Place.Queue}
	}
	return l.target.dsn.Queues()
}

func (l *queueLook) virtualHost() string {
	if l.target.Place.VirtualHost != "" || l.target.management != nil {
		return cmp.Or(l.target.Place.VirtualHost, "/")
	}
	return l.target.dsn.VirtualHost()
}

// queueDetails is what the client library leaves out of RabbitMQ's answer.
type queueDetails struct {
	MessagesReady        *int64         `json:"messages_ready"`
	HeadMessageTimestamp *int64         `json:"head_message_timestamp"`
	Policy               map[string]any `json:"effective_policy_definition"`
}

// queueColumns are what a look needs of a queue: RabbitMQ leaves out the rest. Of a queue that has
// none of them, such as one of which it does not know the numbers yet, it makes a list; it
// always knows the name.
const queueColumns = "name,messages_ready,messages_unacknowledged,message_stats,head_message_timestamp,effective_policy_definition,arguments,type"

func (l *queueLook) readQueue(name string) error {
	queue, err := l.client.GetQueueWithParameters(l.virtualHost(), name, url.Values{"columns": {queueColumns}})
	if err != nil {
		return err
	}
	var details queueDetails
	if err := l.transport.decodeLast(&details); err != nil {
		return err
	}
	l.seen.Settings.readArguments(queue.Arguments, details.Policy)
	if details.MessagesReady == nil { // not an empty queue
		l.uncounted = failed(ReasonUnexpectedError, "%s does not tell how many messages the queue %s has: the queue or the node is new, or management.disable_stats or management_agent.disable_metrics_collector is on there", l.target.Broker(), name)
		return nil
	}
	l.seen.Pending += *details.MessagesReady
	l.seen.InFlight += int64(queue.MessagesUnacknowledged)
	if queue.MessageStats != nil { // absent until the first message
		*l.seen.Redelivered += queue.MessageStats.Redeliver
	}
	switch {
	case queue.Type == "stream": // it does not know basic.get, with which Symfony's transport asks
		l.seen.AgeUnknown = true
		l.seen.gap(fmt.Sprintf("the queue %s is of type stream, from which Symfony cannot take messages: declare a classic or a quorum queue. Its pending messages include those that were handled", name))
	case details.HeadMessageTimestamp != nil:
		l.seen.sawOldest(time.Unix(*details.HeadMessageTimestamp, 0))
	case *details.MessagesReady > 0:
		l.seen.AgeUnknown = true
		l.seen.gap(fmt.Sprintf("the age of the oldest message of %s is not known: its messages carry no timestamp, or a queue of type %s does not tell it", name, queueType(queue.Type)))
	}
	return nil
}

// queueType is one that RabbitMQ has: another is the server's word.
func queueType(name string) string {
	if slices.Contains([]string{"classic", "quorum", "stream"}, name) {
		return name
	}
	return "its own"
}

// readArguments takes the stricter of a queue's arguments and its policy, as RabbitMQ
// does, and of several queues the value that lets a message come back later.
func (s *Settings) readArguments(arguments, policy map[string]any) {
	later(&s.MessageTTL, milliseconds(stricter(arguments["x-message-ttl"], policy["message-ttl"])))
	later(&s.QueueExpiry, milliseconds(stricter(arguments["x-expires"], policy["expires"])))
	later(&s.ConsumerTimeout, milliseconds(stricter(arguments["x-consumer-timeout"], policy["consumer-timeout"])))
	later(&s.DeliveryLimit, stricter(arguments["x-delivery-limit"], policy["delivery-limit"]))
	// An empty name is one, too: that of the default exchange.
	s.KeepsHandled = s.KeepsHandled || arguments["x-dead-letter-exchange"] != nil || policy["dead-letter-exchange"] != nil
}

// stricter is the smaller of the numbers among the values; nil when there is none.
func stricter(values ...any) *int64 {
	var least *int64
	for _, value := range values {
		if number, ok := value.(float64); ok && number >= 0 && number < 1<<53 {
			if whole := int64(number); least == nil || whole < *least {
				least = &whole
			}
		}
	}
	return least
}

func milliseconds(number *int64) *time.Duration {
	if number == nil {
		return nil
	}
	duration := time.Duration(min(*number, int64(1<<62/time.Millisecond))) * time.Millisecond
	return &duration
}

// later keeps the larger of two values.
func later[T ~int64](kept **T, found *T) {
	if found != nil && (*kept == nil || *found > **kept) {
		*kept = found
	}
}

// explain says what an answer of the management API means here.
func (l *queueLook) explain(err error, what string) error {
	var answer rabbithole.ErrorResponse
	if !errors.As(err, &answer) {
		if strings.Contains(err.Error(), "401 Unauthorized") {
			return l.unauthorized()
		}
		return err
	}
	switch answer.StatusCode {
	case http.StatusNotFound:
		return failed(ReasonQueueNotFound, "%s has no virtual host %s, or %s is not in it: check observe.virtualHost and observe.queue", l.target.Broker(), l.virtualHost(), what)
	case http.StatusForbidden:
		return failed(ReasonPermissionDenied, "%s: the user may not see %s: give it the tag monitoring", l.target.Broker(), what)
	}
	return failed(ReasonUnexpectedError, "%s answered with the status %d for %s", l.target.Broker(), answer.StatusCode, what)
}

// unauthorized tells apart why RabbitMQ answered with the status 401: it has one for all.
func (l *queueLook) unauthorized() error {
	var answer struct {
		Reason string `json:"reason"`
	}
	if err := l.transport.decodeLast(&answer); err == nil && strings.Contains(answer.Reason, "virtual host") {
		return failed(ReasonPermissionDenied, "%s: the user has no permission on the virtual host %s: rabbitmqctl set_permissions -p %s USER '' '' ''", l.target.Broker(), l.virtualHost(), l.virtualHost())
	}
	return failed(ReasonAuthenticationFailed, "%s refused the user or the password, or the user lacks the tag monitoring: rabbitmqctl set_user_tags USER monitoring", l.target.Broker())
}
