package messenger

import (
	"cmp"
	"slices"
	"strings"
)

// Destination identifies a queue on a broker.
type Destination struct {
	// Broker is the address without credentials. Unresolved variables appear as written.
	Broker string
	// Queue is the queue, stream, tube, or table and queue name.
	Queue string
}

// Destinations returns the queues that the transport's workers consume, or nil if it has no broker.
func (t *Transport) Destinations() []Destination {
	if destinations := kinds[t.Type()].destinations; destinations != nil {
		return destinations(t)
	}
	return nil
}

// broker returns the DSN's hosts in canonical form: lowercase and with ports. An unresolved host is
// returned as written.
func (t *Transport) broker() string {
	hosts, known := t.Address.Host.Known()
	if !known {
		return t.Address.Host.String()
	}
	fallback := kinds[t.Type()].ports[t.Address.Scheme]
	if hosts == "" || fallback == "" {
		return hosts
	}
	nodes := strings.Split(strings.ToLower(hosts), ",")
	for i, node := range nodes {
		host, port := splitPort(node)
		nodes[i] = host + ":" + cmp.Or(port, fallback)
	}
	return strings.Join(nodes, ",")
}

// splitPort splits host[:port]. An IPv6 address keeps its brackets.
func splitPort(node string) (host, port string) {
	end := strings.LastIndexByte(node, ']') + 1
	if colon := strings.IndexByte(node[end:], ':'); colon >= 0 {
		return node[:end+colon], node[end+colon+1:]
	}
	return node, ""
}

// address returns the DSN without its credentials and query.
func (t *Transport) address() string {
	if !t.Address.SchemeKnown {
		return t.Address.Address.String()
	}
	return t.Address.Scheme + "://" + t.Address.Address.String()
}

func (t *Transport) setting(name, fallback string) string {
	option, ok := t.Option(name)
	if !ok {
		return fallback
	}
	return option.Field.Value.String()
}

// nestedNames returns the keys nested under an option, from both the options map and the query.
func (t *Transport) nestedNames(option string) []string {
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

// Value returns the option's value. Unresolved variables appear as written.
func (o Option) Value() string { return o.Field.Value.String() }
