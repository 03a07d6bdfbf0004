package lint

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// Window is the redelivery window of one transport.
type Window struct {
	// Minimum is the window with all undeclared terms set to zero.
	Minimum redelivery.Requirement
	// OnlyMaxAgeMissing is true if the only undeclared terms are the maxAge of FailureTransports.
	OnlyMaxAgeMissing bool
	FailureTransports []string
	// MarginPercent is the safety margin that the retention must add to the window.
	MarginPercent int64
}

var inboxRetentionTooShort = &Rule{
	ID:          "inbox-retention-too-short",
	needsBroker: true,
	Severity:    Error,
	Summary:     "Symfony deletes records while their messages can still be redelivered.",
	Why:         "Symfony deletes records after inbox.retention, 7 days by default. A later redelivery repeats the work.",
	Fix: "Raise inbox.retention to the number of seconds in the finding. inbox window lists the terms, " +
		"which include 24h of worker downtime by default.",
	check: func(s *subject, report reporter) {
		for _, transport := range s.protected() {
			window, found := s.facts.Windows[transport.Name]
			kept, known := retentionOf(transport)
			if !found || !known || redelivery.Protects(kept, window.Minimum, window.MarginPercent) {
				continue
			}
			field := transport.Inbox
			if transport.InboxRetention.IsSet() {
				field = transport.InboxRetention
			}
			message := fmt.Sprintf("Symfony deletes the records of %s after %s, but a message can be redelivered ",
				transport.Name, redelivery.Human(kept))
			needed, bounded := window.Minimum.Recommended(window.MarginPercent, kept)
			if !bounded {
				report(field.At, field.Key,
					message+"after more than 200 years: no retention is long enough for its retries and failure transports")
				continue
			}
			report(field.At, field.Key,
				message+fmt.Sprintf("%s after it was handled: with a margin of %d %% inbox.retention must be %d "+
					"(%s) or more",
					redelivery.Briefly(window.Minimum.Required, kept), window.MarginPercent, needed/time.Second,
					redelivery.Human(needed)))
		}
	},
}

// retentionOf returns the transport's inbox.retention, and false if it is unresolved.
func retentionOf(transport *messenger.Transport) (time.Duration, bool) {
	retention := transport.InboxRetention
	if !retention.IsSet() {
		return redelivery.DefaultInboxRetention, true
	}
	return retention.Duration(time.Second)
}

// maxAgeHint names the longest maxAge that Symfony's retention covers for all transports that use
// the failure transport. It returns "" if other terms are missing too.
func (s *subject) maxAgeHint(failureTransport string) string {
	text, shortest := "", time.Duration(0)
	for _, transport := range s.protected() {
		window, found := s.facts.Windows[transport.Name]
		kept, known := retentionOf(transport)
		if !found || !known || !window.OnlyMaxAgeMissing || !slices.Contains(window.FailureTransports, failureTransport) {
			continue
		}
		stay := (redelivery.LongestWindow(kept, window.MarginPercent) - window.Minimum.Required).Truncate(time.Hour)
		if stay > 0 && (text == "" || stay < shortest) {
			shortest = stay
			text = fmt.Sprintf("; Symfony keeps the records of %s for %s, long enough for %s in failure transports",
				transport.Name, redelivery.Human(kept), redelivery.Human(stay))
		}
	}
	return text
}

var inboxRetentionNotChecked = &Rule{
	ID:       "inbox-retention-not-judged",
	Severity: Note,
	Summary:  "The redelivery window is unknown, because inbox import rejects the configuration or the manifest.",
	Why:      "An inbox.retention that is too short may go unnoticed.",
	Fix:      "Fix the reported error. With --strict this is an error.",
	check: func(s *subject, report reporter) {
		if s.facts.WindowsErr == nil {
			return
		}
		failures, placed := errors.AsType[messenger.Errors](s.facts.WindowsErr)
		if one, is := errors.AsType[*messenger.Error](s.facts.WindowsErr); is {
			failures, placed = messenger.Errors{one}, true
		}
		if !placed {
			failures = messenger.Errors{{At: s.At, Message: s.facts.WindowsErr.Error()}}
		}
		for _, failure := range failures {
			report(failure.At, "", failure.Message+"; skipped: "+inboxRetentionTooShort.ID)
		}
	},
}

var handledMessagesKept = &Rule{
	ID:          "handled-messages-kept",
	needsBroker: true,
	Severity:    Warning,
	Summary: "The broker retains handled messages: x-dead-letter-exchange (amqp), " +
		"bury_on_reject (beanstalkd) or delete_after_ack: false (redis).",
	Why: "Symfony rejects RabbitMQ's redeliveries even if they were handled, " +
		"and a new Redis consumer group reads the whole stream. A replay after the record is deleted repeats the work.",
	Fix: "Remove the option, or declare redelivery.replayWindow (0s if you never replay) and pass the " +
		"manifest with -f.",
	check: func(s *subject, report reporter) {
		relevant := s.relevantTransports()
		for _, transport := range s.Transports {
			if !relevant[transport.Name] || s.facts.Transports[transport.Name].ReplayBounded {
				continue
			}
			for _, option := range transport.KeepsHandled() {
				report(option.At, option.Key,
					fmt.Sprintf("the broker retains handled messages of %s, and no replayWindow is declared",
						transport.Name))
			}
		}
	},
}
