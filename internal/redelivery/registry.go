package redelivery

import (
	"maps"
	"slices"
)

// Registry holds one value per transport type. Each type adds itself in its own file.
type Registry[Kind any] map[Type]Kind

// Add panics when two files add the same type.
func (r Registry[Kind]) Add(t Type, k Kind) {
	if _, twice := r[t]; twice {
		panic("the transport type " + string(t) + " is registered twice")
	}
	r[t] = k
}

// Types that were added, in alphabetical order.
func (r Registry[Kind]) Types() []Type { return slices.Sorted(maps.Keys(r)) }
