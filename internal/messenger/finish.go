package messenger

import (
	"slices"
	"strings"
)

// finish checks what can only be known once everything is merged.
func (l *loader) finish() {
	configuration := l.configuration
	if bus := configuration.DefaultBus; bus.Text() != "" && (len(configuration.Buses) > 0 || bus.Text() != "messenger.bus.default" && !configuration.mayDeclareMore()) &&
		!slices.ContainsFunc(configuration.Buses, func(b *Bus) bool { return b.Name == bus.Text() }) {
		l.failures.add(bus.At, "default_bus is %q, but no bus of this name is declared", MaskValue(bus.Text()))
	}
	if len(configuration.Buses) > 1 && !configuration.DefaultBus.IsSet() {
		l.failures.add(configuration.Buses[1].At, "there are %d buses and no default_bus: Symfony asks for one", len(configuration.Buses))
	}
	if bus := configuration.WithoutBus; bus.Key != "" && configuration.Enabled && !configuration.mayDeclareMore() {
		l.failures.add(bus.At, "buses is empty, so there is no bus and Symfony cannot build its container: leave the key out, or name a bus")
	}
	for _, transport := range configuration.Transports {
		transport.describe()
		l.finishStrategy(retryStrategy, transport.Retry.field)
		l.finishStrategy(cooldownStrategy, transport.Cooldown.field)
		l.finishInbox(transport)
	}
	l.makeOutboxes()
	l.finishRoutes()
}

// finishRoutes refuses a route to a transport that nobody declares, unless a name is not known or
// another file, which was not read, may declare it.
func (l *loader) finishRoutes() {
	configuration := l.configuration
	for _, route := range configuration.Routes {
		if len(route.Senders) == 0 {
			l.failures.add(route.At, "routing.%s names no transport: Symfony asks for at least one", MaskValue(route.Message))
		}
	}
	if len(configuration.UnknownKeys) > 0 || configuration.mayDeclareMore() || !configuration.Enabled {
		return
	}
	for _, route := range configuration.Routes {
		for _, sender := range route.Senders {
			name := strings.TrimPrefix(sender.Text(), "messenger.transport.")
			if name != "" && configuration.Transport(name) == nil && configuration.Transport(sender.Text()) == nil {
				l.failures.add(sender.At, "routing.%s names the transport %q, which is not declared: Symfony refuses it; name the file that declares it too", MaskValue(route.Message), MaskValue(name))
			}
		}
	}
}
