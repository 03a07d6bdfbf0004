package messenger

import (
	"cmp"
	"slices"
	"strings"
)

// Destination is where a transport's messages wait: a queue of a broker.
type Destination struct {
	// Broker without credentials; as in the configuration where it is not known.
	Broker string
	// Queue is the queue, stream, tube, or table and queue name.
	Queue string
}

// Destinations are the queues that a worker of the transport reads. There is none for
// transports without a broker, and for a custom one its options are the queue's name.
func (t *Transport) Destinations() []Destination {
	if destinations := kinds[t.Type()].destinations; destinations != nil {
		return destinations(t)
	}
	return nil
}

// broker is the host with its port, written the same way whether the DSN, an option or
// nothing says them. A host that is not known stays as it is in the configuration.
func (t *Transport) broker() string {
	hosts, known := t.Address.Host.Known()
	if !known {
		return t.Address.Host.String()
	}
	byDefault := kinds[t.Type()].ports[t.Address.Scheme]
	if hosts == "" || byDefault == "" {
		return hosts
	}
	nodes := strings.Split(strings.ToLower(hosts), ",")
	for i, node := range nodes {
		host, port := splitPort(node)
		nodes[i] = host + ":" + cmp.Or(port, byDefault)
	}
	return strings.Join(nodes, ",")
}

// splitPort leaves the brackets of an IPv6 address; the port is "" when there is none.
func splitPort(node string) (host, port string) {
	end := strings.LastIndexByte(node, ']') + 1
	if colon := strings.IndexByte(node[end:], ':'); colon >= 0 {
		return node[:end+colon], node[end+colon+1:]
	}
	return node, ""
}

// address tells the brokers of two schemes apart.
func (t *Transport) address() string {
	if !t.Address.SchemeKnown {
		return t.Address.Address.String()
	}
	return t.Address.Scheme + "://" + t.Address.Address.String()
}

func (t *Transport) setting(name, byDefault string) string {
	option, ok := t.Option(name)
	if !ok {
		return byDefault
	}
	return option.Field.Value.String()
}

// names are the keys below an option, in options and in the query.
func (t *Transport) names(option string) []string {
	var names []string
	for _, declared := range t.declared {
		if declared.Name == option && declared.Nested != nil {
			for _, entry := range declared.Nested.Entries {
				names = append(names, entry.Key)
			}
		}
	}
	for _, queried := range t.queried {
		if queried.Name == option && len(queried.Sub) > 0 && !slices.Contains(names, queried.Sub[0]) {
			names = append(names, queried.Sub[0])
		}
	}
	return names
}

// Value is the option's text as in the configuration.
func (o Option) Value() string { return o.Field.Value.String() }
