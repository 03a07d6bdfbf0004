package lint

import (
	"fmt"

	"github.com/messaginginbox/operator/internal/messenger"
)

var misspeltKey = &Rule{
	ID:       "misspelt-key",
	Severity: Error,
	Summary:  "A key of Messenger, a transport or a bus looks misspelt.",
	Why:      "Symfony refuses a key that it does not know, so the application does not start.",
	Fix:      "Correct the key.",
	check: func(s *subject, report reporter) {
		reportUnrecognized(s.Unrecognized, report, func(key messenger.Unrecognized) bool { return key.Suggestion != "" })
	},
}

var unknownKey = &Rule{
	ID:       "unknown-key",
	Severity: Warning,
	Summary:  "Symfony 8.2 does not know a key of Messenger, a transport or a bus.",
	Why:      "Symfony refuses a key that it does not know. A later version may know it.",
	Fix:      "Remove the key. If it is an option of a transport, write it below options.",
	check: func(s *subject, report reporter) {
		reportUnrecognized(s.Unrecognized, report, func(key messenger.Unrecognized) bool { return key.Suggestion == "" })
	},
}

var unknownOption = &Rule{
	ID:       "unknown-option",
	ofBroker: true,
	Severity: Warning,
	Summary:  "A transport has an option that Symfony's own transport of its type does not know.",
	Why:      "Symfony's own transports refuse such an option when the first message is sent or received.",
	Fix:      "Correct or remove the option. If a transport of another package takes this DSN, ignore the finding.",
	check: func(s *subject, report reporter) {
		for _, transport := range s.Transports {
			reportUnrecognized(transport.Unrecognized(), report, func(messenger.Unrecognized) bool { return true })
		}
	},
}

func reportUnrecognized(all []messenger.Unrecognized, report reporter, wanted func(messenger.Unrecognized) bool) {
	for _, unrecognized := range all {
		if wanted(unrecognized) {
			report(unrecognized.At, unrecognized.Key, unrecognized.String())
		}
	}
}

var optionNotANumber = &Rule{
	ID:       "option-not-a-number",
	ofBroker: true,
	Severity: Error,
	Summary:  "An option that is a number holds something else.",
	Why:      "PHP reads such a text as 0, or fails. With a redeliver_timeout of 0 the broker delivers every message again at once.",
	Fix:      "Write a number without a unit, 0 or more.",
	check: func(s *subject, report reporter) {
		for _, transport := range s.Transports {
			for _, option := range transport.InvalidNumbers() {
				report(option.Field.At, option.Field.Key, fmt.Sprintf("%s of %s is no number from 0", option.Name, transport.Name))
			}
		}
	},
}
