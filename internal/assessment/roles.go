package assessment

import (
	"slices"
	"strings"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// Role says what a transport that the inbox does not cover is used for.
type Role struct {
	// Is it in a few words, such as failure transport of orders; "" for a covered transport.
	Is string
	// Meaning says which part of it counts in a window, or what the role means; a sentence
	// without its full stop.
	Meaning string
}

// Roles of the transports by name. Those that the inbox covers are left out.
func Roles(spec *v1alpha1.MessagingInboxSpec) map[string]Role {
	covered, chains := CoveredTransports(spec), FailureTransports(spec)
	roles := map[string]Role{}
	for i := range spec.Transports {
		if name := string(spec.Transports[i].Name); !slices.Contains(covered, name) {
			roles[name] = roleOf(spec, &spec.Transports[i], chains)
		}
	}
	return roles
}

// roleOf takes the failure transports behind each covered transport.
func roleOf(spec *v1alpha1.MessagingInboxSpec, transport *v1alpha1.Transport, chains map[string][]string) Role {
	if transport.BatchHandlers {
		return Role{"batch handlers", "Symfony does not record messages of batch handlers"}
	}
	var asFailure, asOutbox uses
	for i := range spec.Transports {
		user := &spec.Transports[i]
		chain, covered := chains[string(user.Name)]
		asFailure.note(user, user.FailureTransport == transport.Name, covered && slices.Contains(chain, string(transport.Name)))
		asOutbox.note(user, user.Outbox == transport.Name, covered && user.Outbox == transport.Name)
	}
	var is, meaning []string
	add := func(role, part string, of uses) {
		if len(of.users) > 0 {
			is = append(is, role+" of "+named(of.users))
			meaning = append(meaning, of.meaning(transport, part))
		}
	}
	stay := "maxAge"
	if canScan(transport) {
		stay = "scan interval"
	}
	add("failure transport", declaredOr(transport, stay), asFailure)
	add("outbox", declaredOr(transport, "redelivery"), asOutbox)
	switch {
	case len(is) > 0:
		return Role{strings.Join(is, "; "), strings.Join(meaning, "; ")}
	case !comesBack(transport):
		return Role{"no broker", "nothing comes back from it"}
	default:
		return Role{"no inbox", "a redelivery runs its handlers again"}
	}
}

// uses of a transport in one role.
type uses struct {
	users    []string // that name it
	counting []string // covered transports that it is on the way of
}

func (u *uses) note(user *v1alpha1.Transport, names, counts bool) {
	if counts {
		u.counting = append(u.counting, string(user.Name))
	}
	if names {
		u.users = append(u.users, string(user.Name))
	}
}

// meaning of the part of the transport that enters the windows of others.
func (u *uses) meaning(transport *v1alpha1.Transport, part string) string {
	switch {
	case !comesBack(transport):
		return "nothing comes back from it"
	case len(u.counting) > 0:
		return "its " + part + " counts in the window of " + named(u.counting)
	default:
		return "it counts in no window, since no covered transport needs it"
	}
}

// declaredOr is the part of a transport that enters the windows of others.
func declaredOr(transport *v1alpha1.Transport, part string) string {
	if transport.Redelivery != nil && transport.Redelivery.Window != nil {
		return "window"
	}
	return part
}
