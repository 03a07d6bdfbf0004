package redelivery

import "time"

// Definition describes a setting that affects the redelivery window. The importer, lint, probes,
// assessment and status all use it.
type Definition struct {
	// Field of the setting below redelivery of a transport, and below observed in its status.
	Field string
	// Option of Symfony's transport, in options or in its DSN; "" when it has none.
	Option string
	// Unit in which the option counts.
	Unit time.Duration
	// Default applies when nothing is declared: Symfony's, or the broker's.
	Default time.Duration
	// DefaultIsLimit marks Default as an upper bound for an unknown broker value. An observed value
	// replaces it even if smaller.
	DefaultIsLimit bool
	// Observed is the origin that overrides a smaller declared value: OriginObserved for the broker,
	// OriginDSN for the option in the probe's DSN.
	Observed Origin
	// ZeroIsLongest means that 0 disables the setting and gives the longest window.
	ZeroIsLongest bool
	// ZeroWithout is an option that makes the setting 0 when it is off; "" when there is none.
	ZeroWithout string
	// Beside is another option in this unit that adds to the setting, and without which it is
	// no shorter than the Default; "" when there is none.
	Beside string
	// In is the setting of a transport.
	In func(*Transport) *Setting
}

// With computes the setting from Option and Beside. A nil argument is an unset option.
func (d *Definition) With(option, beside *time.Duration) time.Duration {
	own := d.Default
	if option != nil {
		own = *option
	}
	if beside == nil {
		return max(own, d.Default)
	}
	return add(own, *beside)
}

// of is the setting of the transport, or its default.
func (d *Definition) of(t Transport) Setting { return d.In(&t).or(d.Default) }

// Switch is a setting that is true or false.
type Switch struct {
	// Field of the switch below redelivery of a transport.
	Field string
	// Option of Symfony's transport; "" when it is no option of the transport.
	Option string
	// Default applies when nothing is declared.
	Default bool
}

// RedeliverTimeout is how long a database-backed transport waits for an acknowledgement or
// rejection before it redelivers a message.
var RedeliverTimeout = &Definition{
	Field: "redeliverTimeout", Option: "redeliver_timeout", Unit: time.Second,
	Default:  time.Hour,
	Observed: OriginDSN,
	In:       func(t *Transport) *Setting { return &t.RedeliverTimeout },
}
