package redelivery

import "time"

// Definition describes a setting that affects the redelivery window. The importer, lint and the
// conditions all use it.
type Definition struct {
	// Field is the field name in a transport's redelivery spec.
	Field string
	// Option is the name of the Symfony transport option or DSN parameter, if any.
	Option string
	// Unit is the unit of Option.
	Unit time.Duration
	// Default is Symfony's or the broker's default value.
	Default time.Duration
	// DefaultIsLimit marks Default as an upper bound for an unknown broker value.
	DefaultIsLimit bool
	// ZeroIsLongest means that 0 disables the setting and gives the longest window.
	ZeroIsLongest bool
	// ZeroWithout optionally names a boolean option. If that option is false, the setting is 0.
	ZeroWithout string
	// Addend optionally names a second option, in the same unit, that is added to the setting. If
	// that option is unset, the setting is at least Default.
	Addend string
	// In returns a pointer to the setting's field in a Transport.
	In func(*Transport) *Setting
}

// With returns the sum of the two Symfony options that d.Option and d.Addend name. Pass nil for an
// unset option: option then counts as d.Default, and without addend the result is at least d.Default.
func (d *Definition) With(option, addend *time.Duration) time.Duration {
	own := d.Default
	if option != nil {
		own = *option
	}
	if addend == nil {
		return max(own, d.Default)
	}
	return add(own, *addend)
}

// of returns the transport's value for the setting, or the default.
func (d *Definition) of(t Transport) Setting { return d.In(&t).or(d.Default) }

// RedeliverTimeout is how long a database-backed transport waits for an acknowledgement or
// rejection before it redelivers a message.
var RedeliverTimeout = &Definition{
	Field: "redeliverTimeout", Option: "redeliver_timeout", Unit: time.Second,
	Default: time.Hour,
	In:      func(t *Transport) *Setting { return &t.RedeliverTimeout },
}
