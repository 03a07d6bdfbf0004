package messenger

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// QueueName returns the queue of a Doctrine transport or the stream of a Redis transport. The result is
// null for other types.
func (t *Transport) QueueName() Value {
	switch t.Type {
	case redelivery.Doctrine:
		return t.optionOr("queue_name", "default")
	case redelivery.Redis:
		return t.optionOr("stream", "messages")
	default:
		return Value{}
	}
}

// QueueTable returns the table of a Doctrine transport.
func (t *Transport) QueueTable() Value { return t.optionOr("table_name", redelivery.DefaultQueueTable) }

// Group returns the consumer group of a Redis transport, or "" for other types. It must not be printed.
func (t *Transport) Group() string {
	if t.Type != redelivery.Redis {
		return ""
	}
	return t.optionOr("group", "symfony").text
}

// DeletesEntries reports whether a Redis transport is known to delete acknowledged or rejected messages.
func (t *Transport) DeletesEntries() bool {
	return t.optionOr("delete_after_ack", "true").IsTrue() || t.optionOr("delete_after_reject", "true").IsTrue()
}

// queueKey identifies a queue on its broker. Only Doctrine sets table.
type queueKey struct{ name, table string }

// queueKeys returns the queues that the transport consumes, or nil if they are unknown for its type.
func (t *Transport) queueKeys() []queueKey {
	name := t.QueueName().text
	switch t.Type {
	case redelivery.Doctrine:
		return []queueKey{{name: name, table: t.QueueTable().text}}
	case redelivery.Redis:
		return []queueKey{{name: name}}
	case redelivery.SQS:
		return []queueKey{{name: t.optionOr("queue_name", "messages").text}}
	case redelivery.Beanstalkd:
		return []queueKey{{name: t.optionOr("tube_name", "default").text}}
	case redelivery.AMQP:
		var keys []queueKey
		seen := map[string]bool{}
		for _, queue := range t.amqpQueues() {
			if !seen[queue.name] {
				seen[queue.name] = true
				keys = append(keys, queueKey{name: queue.name})
			}
		}
		return keys
	default:
		return nil
	}
}

// amqpQueues returns the entries of the queues options. By default, Symfony names the queue after
// the exchange in the DSN's path, even if an option selects another exchange.
func (t *Transport) amqpQueues() []Value {
	if t.onlyPublishes() {
		return nil
	}
	var queues []Value
	for _, option := range t.options {
		if option.name != "queues" {
			continue
		}
		if option.IsUnknown() {
			option.name = option.text
			queues = append(queues, option)
		} else {
			queues = append(queues, option.Children()...)
		}
	}
	if len(queues) == 0 {
		_, exchange := t.parsed.AMQPPath()
		return []Value{{Key: t.DSN.Key, At: t.DSN.At, name: exchange}}
	}
	return queues
}

// QueueArguments returns the values that the queues of an AMQP transport give, or may give, an argument.
func (t *Transport) QueueArguments(name string) []Value {
	if t.Type != redelivery.AMQP {
		return nil
	}
	var values []Value
	for _, queue := range t.amqpQueues() {
		if value := queue.Get("arguments", name); value.IsSet() {
			values = append(values, value)
		}
	}
	return values
}

// onlyPublishes reports whether an AMQP transport has no queue, because queues is false or empty.
func (t *Transport) onlyPublishes() bool {
	queues := t.Option("queues")
	isKnown := queues.IsSet() && !queues.IsUnknown()
	hasQueue := len(queues.children) > 0 || queues.IsTrue()
	return t.Type == redelivery.AMQP && isKnown && !hasQueue
}

var (
	// brokerOptions select a server or a database on it.
	brokerOptions = []string{
		"host", "port", "dbindex", "sentinel", "sentinel_master", "redis_sentinel", "account", "region", "endpoint",
	}
	defaultPort = regexp.MustCompile(`^(amqp://.*):5672$|^(redis://.*):6379$|^(beanstalkd://.*):11300$`)
)

// BrokerInOptions reports whether the options map selects the broker, so that the DSN alone does not.
func (t *Transport) BrokerInOptions() bool {
	return slices.ContainsFunc(brokerOptions, func(name string) bool { return t.Get("options", name).IsSet() })
}

// BrokerID is equal only for transports on the same broker and virtual host. It must not be printed.
func (t *Transport) BrokerID() string {
	address := defaultPort.ReplaceAllString(t.parsed.Scheme+"://"+t.parsed.Host, "$1$2$3")
	switch {
	case t.Type == redelivery.AMQP:
		virtualHost, _ := t.parsed.AMQPPath()
		address += "/" + t.optionOr("vhost", virtualHost).text
	case t.Type == redelivery.SQS:
		address += path.Dir(cmp.Or(t.parsed.Path, "/")) // the account
	case t.Type == redelivery.Redis && t.parsed.Host == "":
		address += t.parsed.Path // a socket
	}
	return address + fingerprint(slices.DeleteFunc(slices.Clone(t.options), func(option Value) bool {
		return !slices.Contains(brokerOptions, option.name)
	}))
}

// QueueIDs returns an id for each queue, which is equal only for the same queue. The ids must not
// be printed.
func (t *Transport) QueueIDs() []string {
	if !t.Type.HasBroker() || t.DSN.text == "" || t.onlyPublishes() {
		return nil
	}
	var ids []string
	broker := t.BrokerID()
	for _, queue := range t.queueKeys() {
		ids = append(ids, fmt.Sprintf("%q", []string{broker, queue.name, queue.table}))
	}
	if len(ids) == 0 || !t.DSNKnown() { // any option may name the queue
		return []string{t.DSN.text + fingerprint(t.options)}
	}
	return ids
}

func fingerprint(values []Value) string {
	parts := make([]string, len(values))
	for i, value := range values {
		parts[i] = fmt.Sprintf("%q=%q%s", value.name, value.text, fingerprint(value.children))
	}
	slices.Sort(parts)
	return "{" + strings.Join(parts, ",") + "}"
}
