//go:build integration

package controllers

import (
	"strings"
	"testing"
)

// history is what people do to an installation before they leave it alone.
type history struct {
	// setup is the state in which the first action begins.
	setup
	actions []action
	// later happens once the history should have left no trace. It may be zero.
	later action
}

func (h history) String() string {
	steps := []string{"install " + string(h.first)}
	if h.redis {
		steps[0] += " with Redis"
	}
	if h.inboxOff {
		steps[0] += " before Symfony's inbox"
	}
	if h.noPeriod {
		steps[0] += " without a period"
	}
	for _, a := range h.actions {
		steps = append(steps, a.name)
	}
	if h.later.play != nil {
		steps = append(steps, "ten days later, "+h.later.name)
	}
	return strings.Join(steps, "; ")
}

// verify plays the history and checks the invariants. The first four are checked every day.
func (h history) verify(t *testing.T) {
	t.Helper()
	t.Log("History:", h)
	site := newInstallation(t, h.setup)
	for _, a := range h.actions {
		a.play(site)
	}
	site.leavesNoTrace(h.later)
}
