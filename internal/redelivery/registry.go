package redelivery

import (
	"maps"
	"slices"
)

// Registry holds one value per transport type. Each type adds itself in its own file.
type Registry[Kind any] map[Type]Kind

// Add registers the value for a type. It panics if the type is already registered.
func (r Registry[Kind]) Add(t Type, k Kind) {
	if _, twice := r[t]; twice {
		panic("the transport type " + string(t) + " is registered twice")
	}
	r[t] = k
}

// Types returns the registered types in alphabetical order.
func (r Registry[Kind]) Types() []Type { return slices.Sorted(maps.Keys(r)) }
