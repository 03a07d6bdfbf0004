package symfony

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// flatConfig maps paths in Symfony's configuration tree to our values, with Symfony's defaults applied.
type flatConfig map[string]string

func processed(configuration *messenger.Configuration) map[string]string {
	values := flatConfig{"enabled": strconv.FormatBool(configuration.Enabled)}
	values.field("failure_transport", configuration.FailureTransport)
	values.field("default_bus", configuration.DefaultBus)
	for _, transport := range configuration.Transports {
		if slices.ContainsFunc(configuration.Transports, func(other *messenger.Transport) bool {
			return other.Outbox.IsSet() && other.Outbox.At == transport.DSN.At
		}) {
			continue // an implicit outbox transport is not part of the configuration tree
		}
		values.transport("transports."+transport.Name, transport)
	}
	values.whenEmpty("transports", len(configuration.Transports))
	for _, route := range configuration.Routes {
		for i, sender := range route.Senders {
			values.field(fmt.Sprintf("routing.%s.senders.%d", route.Message, i), sender)
		}
	}
	values.whenEmpty("routing", len(configuration.Routes))
	for _, bus := range configuration.Buses {
		values.bus("buses."+bus.Name, bus)
	}
	switch {
	case configuration.WithoutBus.Key != "":
		values["buses"] = "{}"
	case len(configuration.Buses) == 0:
		values.bus("buses.messenger.bus.default", &messenger.Bus{})
	}
	return values
}

func (r flatConfig) transport(path string, transport *messenger.Transport) {
	if transport.DSN.Key != "" {
		r.field(path+".dsn", transport.DSN)
	}
	r.field(path+".failure_transport", transport.FailureTransport)
	r.field(path+".serializer", transport.Serializer)
	for name, one := range map[string]struct {
		field    messenger.Field
		standard string
	}{
		"service":     {transport.Retry.Service, "null"},
		"max_retries": {transport.Retry.MaxRetries, "3"},
		"delay":       {transport.Retry.Delay, "1000"},
		"multiplier":  {transport.Retry.Multiplier, "2"},
		"max_delay":   {transport.Retry.MaxDelay, "0"},
	} {
		r.field(path+".retry_strategy."+name, one.field)
		if one.field.Key == "" {
			r[path+".retry_strategy."+name] = one.standard
		}
	}
	options := transport.Declared()
	for _, option := range options {
		r.value(path+".options."+option.Name, option.Nested)
	}
	r.whenEmpty(path+".options", len(options))
	if transport.UnknownOptions.IsSet() {
		r.field(path+".options", transport.UnknownOptions)
	}
}

func (r flatConfig) bus(path string, bus *messenger.Bus) {
	r[path+".default_middleware"] = strconv.FormatBool(bus.WithoutDefaults.Key == "")
	for i, middleware := range bus.Middleware {
		at := fmt.Sprintf("%s.middleware.%d", path, i)
		r[at+".id"] = strconv.QuoteToASCII(middleware.Name)
		for number, argument := range middleware.Arguments {
			r.value(fmt.Sprintf("%s.arguments.%d", at, number), argument)
		}
		r.whenEmpty(at+".arguments", len(middleware.Arguments))
	}
	r.whenEmpty(path+".middleware", len(bus.Middleware))
}

func (r flatConfig) whenEmpty(path string, count int) {
	if count == 0 {
		r[path] = "{}"
	}
}

func (r flatConfig) field(path string, field messenger.Field) {
	r.scalar(path, field.Kind, field.Value)
}

func (r flatConfig) scalar(path string, kind messenger.Kind, expression messenger.Expression) {
	text, known := expression.Known()
	switch {
	case !known || kind == messenger.Text:
		r[path] = strconv.QuoteToASCII(expression.String())
	case kind == messenger.Null:
		r[path] = "null"
	case kind == messenger.Number:
		r[path] = floatText(text)
	case kind == messenger.Opaque:
		r[path] = "object"
	default:
		r[path] = text
	}
}

func (r flatConfig) value(path string, value *messenger.Value) {
	for i, item := range value.Items {
		r.value(path+"."+strconv.Itoa(i), item)
	}
	for _, entry := range value.Entries {
		r.value(path+"."+entry.Key, entry.Value)
	}
	if value.Kind != messenger.List && value.Kind != messenger.Map {
		r.scalar(path, value.Kind, value.Text)
		return
	}
	r.whenEmpty(path, len(value.Items)+len(value.Entries))
}
