package messenger

import "strconv"

// Bus is one message bus.
type Bus struct {
	Name       string
	At         Position
	Middleware []Middleware
	// WithoutDefaults is the default_middleware key if it is disabled. The bus then has only the
	// listed middleware.
	WithoutDefaults Field
}

// Middleware is one middleware of a bus.
type Middleware struct {
	Name      string
	Arguments []*Value
	At        Position
}

// Has returns the named middleware, or nil if the bus does not list it.
func (b *Bus) Has(name string) *Middleware {
	for i := range b.Middleware {
		if b.Middleware[i].Name == name {
			return &b.Middleware[i]
		}
	}
	return nil
}

// Argument returns the middleware's first argument, or "".
func (m *Middleware) Argument() string {
	if len(m.Arguments) == 0 {
		return ""
	}
	return textOf(m.Arguments[0])
}

// Route sends a message class to transports.
type Route struct {
	Message string
	Senders []Field
	At      Position
}

func (l *loader) mergeBuses(entry Entry) {
	for _, bus := range l.namedChildren("name", "buses", entry) {
		l.mergeBus(bus)
	}
	l.configuration.WithoutBus = Field{}
	if len(l.configuration.Buses) == 0 {
		l.configuration.WithoutBus = Field{Key: "buses", At: entry.At}
	}
}

func (l *loader) mergeBus(entry Entry) {
	if containsDSN(entry.Key) {
		l.failures.add(entry.At, "a bus name must not be a DSN")
		return
	}
	var bus *Bus
	for _, known := range l.configuration.Buses {
		if known.Name == entry.Key {
			bus = known
		}
	}
	if bus == nil {
		bus = &Bus{Name: entry.Key, At: entry.At}
		l.configuration.Buses = append(l.configuration.Buses, bus)
	}
	if entry.Value.Kind == Null {
		return
	}
	for _, child := range l.pluralize("buses."+entry.Key+".", normalize(l.children("buses."+entry.Key, entry)), busPlurals) {
		l.checkKey(busKeys, "bus key", "buses."+entry.Key+".", child)
		switch path := "buses." + entry.Key + "." + child.Key; child.Key {
		case "middleware":
			bus.Middleware = l.middleware(path, child)
		case "unwrap_exceptions":
			l.boolean(path, child)
		case "messages":
			l.checkMessages(path, child)
		case "default_middleware":
			if value := child.Value; value.Kind == Number || value.Kind == List && len(value.Items) > 0 {
				l.failures.add(value.At, "%s is %s: use true, false, allow_no_handlers or a map", path, value.Kind)
				continue
			}
			bus.WithoutDefaults = Field{}
			if value := enabledOf(child); value.Kind == Bool && value.Text.text == "false" ||
				value.Kind == Text && value.Text.text != "allow_no_handlers" {
				bus.WithoutDefaults = fieldOf(path, value)
			}
		}
	}
}

// enabledOf returns the enabled key if entry is a map that has one, and otherwise the entry's value.
func enabledOf(entry Entry) *Value {
	if enabled := entry.Value.Get("enabled"); entry.Value.Kind == Map && enabled != nil {
		return enabled
	}
	return entry.Value
}

// middleware reads a name, a map of one name to its arguments, or a list of those.
func (l *loader) middleware(path string, entry Entry) []Middleware {
	value := entry.Value
	if !l.requireScalarType(path, value) {
		return nil
	}
	switch {
	case value.Kind == Null, value.Kind == Bool && value.Text.text == "true":
		return nil
	case value.Kind == Map && len(value.Entries) == 0: // debug:config prints an empty list as {}
		return nil
	case value.Kind == Number, value.Kind == Bool, value.tagged:
		l.failures.add(entry.At, "%s is %s, not a list of middleware", path, value.Kind)
		return nil
	}
	var list []Middleware
	items := itemsOf(value)
	if value.Kind == Map && isIndex(value.Entries[0].Key) {
		items = argumentsOf(value) // PHP treats a map with integer keys as a list
	}
	for _, item := range items {
		parsed := Middleware{At: item.At}
		var arguments *Value
		switch {
		case item.Kind == Text && item.Text.text != "", item.Kind == Opaque && !item.tagged:
			parsed.Name = item.Text.String()
		case item.Kind == Map && !item.Get("id").IsNull():
			parsed.Name, arguments = item.Get("id").Text.String(), l.explicitArguments(path+".", item)
		case item.Kind == Map && len(item.Entries) == 1:
			parsed.Name, arguments = item.Entries[0].Key, item.Entries[0].Value
		default:
			l.failures.add(item.At, "%s: a middleware must be a name, or a map of one name to its arguments", path)
			continue
		}
		if arguments != nil {
			switch arguments.Kind {
			case List, Map:
				parsed.Arguments = argumentsOf(arguments)
			case Null, Opaque:
			default:
				l.failures.add(arguments.At, "%s: middleware arguments must be a list, not %s", path, arguments.Kind)
				continue
			}
		}
		list = append(list, parsed)
	}
	return list
}

// explicitArguments returns the arguments of a middleware written as {id, arguments}, or nil.
func (l *loader) explicitArguments(path string, middleware *Value) (arguments *Value) {
	for _, child := range l.pluralize(path, middleware.Entries, middlewarePlurals) {
		l.checkKey([]string{"arguments", "id"}, "middleware key", path, child)
		if child.Key == "arguments" {
			arguments = child.Value
		}
	}
	return arguments
}

// isIndex reports whether PHP converts an array key to an integer.
func isIndex(key string) bool {
	number, err := strconv.Atoi(key)
	return err == nil && strconv.Itoa(number) == key
}

func argumentsOf(value *Value) []*Value {
	var arguments []*Value
	for _, entry := range pairsOf(value) {
		arguments = append(arguments, entry.Value)
	}
	return arguments
}

func (l *loader) mergeRoute(entry Entry) {
	path := "routing." + entry.Key
	route := Route{Message: entry.Key, At: entry.At}
	senders := itemsOf(entry.Value)
	if entry.Value.Kind == Map {
		senders = argumentsOf(entry.Value)
		if within := entry.Value.Get("senders"); !within.IsNull() {
			if within.Kind != List && within.Kind != Map && !within.dynamic {
				l.failures.add(entry.At, "%s.senders is %s, not a list", path, within.Kind)
				return
			}
			senders = argumentsOf(within)
		}
	}
	for _, sender := range senders {
		switch {
		case sender.Kind == Text, sender.Kind == Opaque && !sender.tagged:
			route.Senders = append(route.Senders, fieldOf(path, sender))
		default:
			l.failures.add(sender.At, "%s contains %s, not a transport name", path, sender.Kind)
		}
	}
	for i, known := range l.configuration.Routes {
		if known.Message == route.Message {
			l.configuration.Routes[i] = route
			return
		}
	}
	l.configuration.Routes = append(l.configuration.Routes, route)
}
