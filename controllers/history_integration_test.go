//go:build integration

package controllers

import (
	"strings"
	"testing"
)

// history is what people do to an installation before they leave it alone.
type history struct {
	// first is the kind of the first writer. It has not run yet when the first action begins.
	first   writerKind
	actions []action
	// later happens once the history should have left no trace. It may be zero.
	later action
}

func (h history) String() string {
	steps := []string{"install " + string(h.first)}
	for _, a := range h.actions {
		steps = append(steps, a.name)
	}
	if h.later.play != nil {
		steps = append(steps, "ten days later, "+h.later.name)
	}
	return strings.Join(steps, "; ")
}

// verify plays the history and checks the invariants. The first invariant, keepsNeededRecords, is
// checked at every run of a writer.
func (h history) verify(t *testing.T) {
	t.Helper()
	t.Log("History:", h)
	site := newInstallation(t, h.first)
	for _, a := range h.actions {
		a.play(site)
	}
	site.leavesNoTrace(h.later)
	site.checkNoticesStop()
}

func TestHistory_RenameLeavesNoTrace(t *testing.T) {
	t.Parallel()
	history{first: byCron, actions: []action{waitDays(2), rename}}.verify(t)
}

func TestHistory_MoveToCronLeavesNoTrace(t *testing.T) {
	t.Parallel()
	history{first: byOperator, actions: []action{waitDays(2), move}}.verify(t)
}
