package messenger

import (
	"fmt"
	"slices"
	"strings"
)

// Unrecognized is a key or option that Symfony does not support.
type Unrecognized struct {
	// Key is the path under framework.messenger, safe to print.
	Key string
	At  Position
	// Label says what was expected, such as "transport key" or "amqp option".
	Label string
	// Suggestion is a similar valid name, if any.
	Suggestion string
}

func (u Unrecognized) String() string {
	message := fmt.Sprintf("%s is not a valid %s", u.Key, u.Label)
	if u.Suggestion != "" {
		message += fmt.Sprintf(": did you mean %s?", u.Suggestion)
	}
	return message
}

// The keys of the configuration tree in any version up to Symfony 8.2.
var (
	messengerKeys = []string{
		"buses", "deduplication", "default_bus", "enabled", "failure_transport", "identity_stamps",
		"reject_redelivered_messages", "reset_on_message", "routing", "serializer", "stop_worker_on_signals", "transports",
	}
	transportKeys = []string{
		"claim_check", "cooldown_strategy", "dsn", "failure_transport", "inbox", "options", "outbox", "priority",
		"rate_limiter", "retry_strategy", "serializer", "sign",
	}
	inboxKeys = []string{"connection", "enabled", "retention", "table_name"}
	busKeys   = []string{"default_middleware", "messages", "middleware", "unwrap_exceptions"}
)

// checkKey adds entry to Configuration.Unrecognized if its key is not in known.
func (l *loader) checkKey(known []string, label, path string, entry Entry) {
	if slices.Contains(known, entry.Key) {
		return
	}
	l.configuration.Unrecognized = append(l.configuration.Unrecognized, Unrecognized{
		Key: path + MaskValue(entry.Key), At: entry.At, Label: label, Suggestion: closestName(entry.Key, known),
	})
}

// closestName returns the known name with the smallest edit distance to name, or "". The distance
// must be at most 2 and less than half the length of name.
func closestName(name string, known []string) string {
	nearest, best := "", min(3, (len(name)+1)/2)
	for _, candidate := range known {
		if max(len(name)-len(candidate), len(candidate)-len(name)) >= best {
			continue // the distance is at least the difference in length, and name may be huge
		}
		if distance := editDistance(strings.ToLower(name), candidate); distance < best {
			nearest, best = candidate, distance
		}
	}
	return nearest
}

// editDistance returns the Levenshtein distance in bytes.
func editDistance(from, to string) int {
	previous := make([]int, len(to)+1)
	for j := range previous {
		previous[j] = j
	}
	for i := range len(from) {
		row := make([]int, len(to)+1)
		row[0] = i + 1
		for j := range len(to) {
			replaced := previous[j]
			if from[i] != to[j] {
				replaced++
			}
			row[j+1] = min(replaced, previous[j+1]+1, row[j]+1)
		}
		previous = row
	}
	return previous[len(to)]
}
