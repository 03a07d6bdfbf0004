package importer

import (
	"strings"

	"github.com/messaginginbox/operator/internal/messenger"
)

// notYet is what a reader is told of a placeholder that decides nothing yet.
const notYet = " (a placeholder: no transport with an inbox needs it yet)"

// postpone marks what only a window needs, on transports whose window decides nothing: no proof of theirs
// is kept, and no message that has a proof passes through them.
func postpone(declarations []Declaration) {
	counting := counting(declarations)
	for i := range declarations {
		if counting[declarations[i].Name] {
			continue
		}
		for j := range declarations[i].Notes {
			note := &declarations[i].Notes[j]
			note.Later = strings.HasPrefix(note.Field, redeliveryField(""))
		}
		for j := range declarations[i].Fields {
			if field := &declarations[i].Fields[j]; field.Path == window && field.Value == Unbounded {
				field.Key += notYet
			}
		}
	}
}

// counting are the transports with an inbox, and the outboxes and failure transports behind them.
func counting(declarations []Declaration) map[string]bool {
	byName := map[string]*Declaration{}
	var covered []string
	for i := range declarations {
		declaration := &declarations[i]
		byName[declaration.Name] = declaration
		if declaration.covered() {
			covered = append(covered, declaration.Name)
		}
	}
	return messenger.Reachable(covered, func(name string) []string {
		var targets []string
		for _, path := range []string{"outbox", "failureTransport"} {
			if target, named := byName[name].Field(path); named {
				targets = append(targets, target.Value)
			}
		}
		return targets
	})
}
