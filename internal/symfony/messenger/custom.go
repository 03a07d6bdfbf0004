package messenger

import (
	"cmp"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// A custom transport uses a third-party bridge, so any option is accepted.
func init() {
	register(redelivery.Custom, kind{
		anyOption: true,
		destinations: func(t *Transport) []Destination {
			if !t.DSN.IsSet() {
				return nil
			}
			return []Destination{{Broker: t.address() + " " + t.optionsKey()}}
		},
	})
}

// optionsKey joins all options into one string. It identifies the queue of a custom transport,
// where any option might be the queue name.
func (t *Transport) optionsKey() string {
	var named []string
	for _, option := range t.explicitOptions() {
		named = append(named,
			strings.Join(append([]string{option.Name}, option.Sub...), ".")+" "+cmp.Or(option.Nested.flat(), option.Value()))
	}
	slices.Sort(named)
	return strings.Join(slices.Compact(named), ", ")
}

// flat formats a list or map on one line. It returns "" for scalars and empty collections.
func (v *Value) flat() string {
	if v == nil {
		return ""
	}
	var parts []string
	for _, item := range v.Items {
		parts = append(parts, cmp.Or(item.flat(), item.Text.String()))
	}
	for _, entry := range v.Entries {
		parts = append(parts, entry.Key+" "+cmp.Or(entry.Value.flat(), entry.Value.Text.String()))
	}
	if len(parts) == 0 {
		return ""
	}
	return "(" + strings.Join(parts, ", ") + ")"
}
