package messenger

import (
	"cmp"
	"strings"

	"github.com/messaginginbox/operator/internal/redelivery"
)

var amqpPorts = map[string]string{"amqp": "5672", "amqps": "5671"}

func init() {
	register(redelivery.AMQP, kind{
		ports: amqpPorts,
		options: map[string]optionIs{
			"auto_setup": text, "cacert": text, "cert": text, "channel_max": number, "confirm_timeout": number,
			"connect_timeout": number, "connection_name": text, "delay": text, "exchange": text, "frame_max": number,
			"heartbeat": number, "host": text, "key": text, "login": text, "password": secret, "persistent": text,
			"port": number, "prefetch_count": number, "queues": text, "read_timeout": number, "retry": text,
			"rpc_timeout": number, "sasl_method": text, "user": text, "verify": text, "vhost": text, "write_timeout": number,
		},
		below: map[string]nested{
			"exchange": {what: "option of an exchange", depth: 1, options: map[string]optionIs{
				"arguments": text, "bindings": text, "default_publish_routing_key": text, "flags": text, "name": text, "type": text,
			}},
			"queues": {what: "option of a queue", depth: 2, options: map[string]optionIs{
				"arguments": text, "binding_arguments": text, "binding_keys": text, "bindings": text, "flags": text,
			}},
		},
		destinations: func(t *Transport) []Destination {
			var destinations []Destination
			for _, queue := range t.Queues() {
				destinations = append(destinations, Destination{t.amqpBroker() + t.VirtualHost(), queue})
			}
			return destinations
		},
		keepsHandled: (*Transport).deadLetters,
		lookThrough:  "<URL of the management API, such as http://user:password@rabbitmq:15672>",
		place: func(t *Transport) []ObserveField {
			queues := t.Queues()
			if len(queues) != 1 {
				return nil
			}
			return []ObserveField{{Field: "virtualHost", Value: t.VirtualHost(), Needed: true}, {Field: "queue", Value: queues[0], Needed: true}}
		},
	})
}

// amqpBroker prefers the options host and port to those of the DSN, as Symfony does. A
// host that is not known may have its port with it.
func (t *Transport) amqpBroker() string {
	hostText, portText := splitPort(t.Address.Host.text)
	host, port := t.Address.Host.of(hostText), t.setting("port", t.Address.Host.of(portText).String())
	if option, declared := t.Option("host"); declared {
		host = option.Field.Value
	}
	if known, isKnown := host.Known(); isKnown {
		return strings.ToLower(cmp.Or(known, "localhost")) + ":" + cmp.Or(port, amqpPorts[t.Address.Scheme])
	}
	if port == "" {
		return host.String()
	}
	return host.String() + ":" + port
}

// Queues are the names of an amqp transport's queues. When none is declared, Symfony names the
// queue after the exchange in the DSN's path, also when options or the query name another exchange.
func (t *Transport) Queues() []string {
	if names := t.names("queues"); len(names) > 0 {
		return names
	}
	_, exchange := t.Address.parsed.AMQPPath()
	return []string{t.DSN.Value.of(exchange).String()}
}

// VirtualHost of an amqp transport: of the option vhost, else of the DSN's path, else /.
func (t *Transport) VirtualHost() string {
	virtualHost, _ := t.Address.parsed.AMQPPath()
	return t.setting("vhost", t.DSN.Value.of(virtualHost).String())
}
