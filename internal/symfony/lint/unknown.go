package lint

import (
	"fmt"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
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
	ID:          "unknown-option",
	needsBroker: true,
	Severity:    Warning,
	Summary:     "A transport has an option that Symfony's own transport of its type does not know.",
	Why:         "Symfony's own transports refuse such an option when the first message is sent or received.",
	Fix:         "Correct or remove the option. If a transport of another package takes this DSN, ignore the finding.",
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
	ID:          "option-not-a-number",
	needsBroker: true,
	Severity:    Error,
	Summary:     "A numeric option has an invalid value.",
	Why: "PHP reads such a text as 0, or fails. With a redeliver_timeout of 0 the broker delivers every " +
		"message again at once.",
	Fix: "Write a number without a unit, 0 or more.",
	check: func(s *subject, report reporter) {
		for _, transport := range s.Transports {
			for _, option := range transport.InvalidNumbers() {
				report(option.Field.At, option.Field.Key, fmt.Sprintf("%s of %s is not a non-negative number",
					option.Name, transport.Name))
			}
		}
	},
}

var brokerUnknown = &Rule{
	ID:       "broker-unknown",
	Severity: Note,
	Summary:  "A transport's broker is unknown, so broker-specific rules skip it.",
	Why:      "Mistakes in this transport may go unnoticed.",
	Fix:      "Pass the DSN's variable with --env-file or --set-env. With --strict this is an error.",
	check: func(s *subject, report reporter) {
		for _, transport := range s.Transports {
			if transport.TypeKnown() {
				continue
			}
			at, key := transport.DSN.At, transport.DSN.Key
			if !transport.DSN.IsSet() {
				at, key = transport.At, "transports."+transport.Name
			}
			skipped, detail := s.brokerRules, ""
			if s.facts.Transports[transport.Name].WindowKnown {
				skipped = slices.DeleteFunc(slices.Clone(skipped),
					func(rule string) bool { return rule == inboxRetentionTooShort.ID })
				detail = "; its window is that of the manifest, without what the DSN sets"
			}
			report(at, key, fmt.Sprintf("the broker of %s is not known%s; skipped: %s",
				transport.Name, detail, strings.Join(skipped, ", ")))
		}
	},
}

var valueUnknown = &Rule{
	ID:       "value-unknown",
	Severity: Note,
	Summary:  "A value that affects the window or the retention is unknown.",
	Why:      "A short timeout, a short inbox.retention or a missing inbox may go unnoticed.",
	Fix: "Pass its variable with --env-file or --set-env, " +
		"or replace the constant or parameter with its value. With --strict this is an error.",
	check: func(s *subject, report reporter) {
		reported := map[string]bool{}
		for _, transport := range s.Transports {
			for _, field := range s.retentionFields(transport) {
				if field.IsUnknown() && !reported[field.Key] {
					reported[field.Key] = true // transports share the global failure_transport
					report(field.At, field.Key, field.Key+" is unknown and was not checked")
				}
			}
		}
	},
}

// retentionFields returns the fields that decide whether records are written, and how long they are
// kept and needed.
func (s *subject) retentionFields(transport *messenger.Transport) []messenger.Field {
	if !transport.Type().HasBroker() {
		return nil
	}
	retry := transport.Retry
	fields := []messenger.Field{transport.Inbox, transport.InboxRetention, s.FailureTransportOf(transport),
		transport.Outbox, transport.UnknownOptions, retry.MaxRetries, retry.Delay, retry.Multiplier, retry.MaxDelay,
		retry.Jitter}
	for _, setting := range transport.Type().Settings() {
		if setting.Option != "" {
			fields = append(fields, transport.Setting(setting.Option))
		}
	}
	return fields
}

// UnreadFile is a file that Symfony loads but lint cannot read.
type UnreadFile struct{ Name, Why string }

var fileNotRead = &Rule{
	ID:       "file-not-read",
	Severity: Note,
	Summary:  "Lint did not read a file that Symfony loads.",
	Why:      "The file may configure Messenger, so the findings may be incomplete.",
	Fix: "Pass the file too. For PHP, export the configuration with " + messenger.DebugConfig + " and pass " +
		"only that file. With --strict this is an error.",
	check: func(s *subject, report reporter) {
		for _, imported := range s.Imports {
			report(imported.At, "",
				fmt.Sprintf("%s is imported here and was not read", messenger.MaskValue(imported.Value.String())))
		}
		for _, file := range s.facts.Unread {
			report(messenger.Position{File: egress.OneLine(file.Name)}, "", "it was not read: "+file.Why)
		}
	},
}
