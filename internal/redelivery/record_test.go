package redelivery

import (
	"slices"
	"strings"
	"testing"
)

// Symfony finds a message's record only when retrying from the first failure transport.
func TestBlindTransports_StartAtSecondFailureTransport(t *testing.T) {
	link := func(name, failure string) Transport {
		return at(name, Transport{Type: Doctrine, FailureTransport: failure, MaxAge: Declared(hour)})
	}
	transports := []Transport{link("orders", "first"), link("first", "second"), link("second", "third"), link("third", "")}
	for n, want := range [][]string{{"second", "third"}, {"third"}, nil, nil} {
		if window := Require(transports).Windows[n]; !slices.Equal(window.BlindTransports(), want) {
			t.Errorf("from %v a message of %s is handled again, want %v", window.BlindTransports(), window.Transport, want)
		}
	}
}

func TestWindow_UndeclaredFailureTransportIsUnbounded(t *testing.T) {
	for transportType, bounded := range map[Type]bool{AMQP: false, Sync: true} {
		transport := at("orders", Transport{Type: transportType, Inbox: true, FailureTransportUndeclared: true})
		if requirement := Require([]Transport{transport}); requirement.Bounded != bounded ||
			len(requirement.Undeclared) > 0 == bounded {
			t.Errorf("%s: bounded is %t, undeclared are %q", transportType, requirement.Bounded, requirement.Undeclared)
		}
	}
}

func TestRequire_FlagsInboxOnFailureTransport(t *testing.T) {
	failed := at("failed", Transport{Type: AMQP, Inbox: true, FailureTransportUndeclared: true})
	window := windowIn(failed, at("orders", Transport{Type: AMQP, FailureTransport: "failed"}))
	if !slices.ContainsFunc(window.Undeclared, func(field string) bool {
		return strings.HasPrefix(field, "spec.transports[failed].inbox: false")
	}) {
		t.Errorf("undeclared are %q", window.Undeclared)
	}
}
