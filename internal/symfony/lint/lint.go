// Package lint finds mistakes in a Symfony Messenger configuration that make an inbox ineffective or
// unsafe. Each rule is a pure function of the configuration and of Facts.
package lint

import (
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// Severity says how bad a finding is.
type Severity string

// The severities.
const (
	// Error means that work is done twice or lost, or that Symfony refuses the configuration.
	Error Severity = "error"
	// Warning means that safety depends on a condition that the configuration does not ensure.
	Warning Severity = "warning"
	// Note means that a check was skipped.
	Note Severity = "note"
)

// Rule detects one kind of mistake.
type Rule struct {
	// ID is stable: pipelines refer to it.
	ID       string
	Severity Severity
	// Summary is the mistake in one sentence.
	Summary string
	// Why explains the consequence.
	Why string
	// Fix says what to change.
	Fix string
	// needsBroker is true if the rule skips transports of unknown type.
	needsBroker bool

	check func(*subject, reporter)
}

// reporter records one finding.
type reporter func(at messenger.Position, key, message string)

// Finding is one mistake in one place.
type Finding struct {
	Rule     string
	Severity Severity
	At       messenger.Position
	// Key below framework.messenger, such as transports.orders.inbox.
	Key     string
	Message string
	Why     string
	Fix     string
}

// Facts holds the inputs that the configuration lacks. Most come from a manifest.
type Facts struct {
	// MaxHandlerTime is the longest time that handling one message takes; 0 is the operator's default.
	MaxHandlerTime time.Duration
	// Transports by name.
	Transports map[string]TransportFacts
	// Windows holds the redelivery windows by transport name. Other transports' retention is not
	// checked.
	Windows map[string]Window
	// WindowsErr is the error from computing the windows, if any.
	WindowsErr error
	// Misplaced describes, by transport name, how the manifest misstates the location of the queue.
	Misplaced map[string][]string
	// Unread are files that may configure Messenger, too, and could not be read.
	Unread []UnreadFile
	// Strict turns notes into errors.
	Strict bool
	// FromManifest is true if a manifest was given.
	FromManifest bool
}

// TransportFacts holds a manifest's declarations for one transport.
type TransportFacts struct {
	// MaxHandlerTime overrides Facts.MaxHandlerTime unless it is 0.
	MaxHandlerTime time.Duration
	// WindowKnown is true if the type or the window is declared, so that the DSN is not needed.
	WindowKnown bool
	// Bounded is true if the operator scans the queue, or maxAge or the window is declared.
	Bounded bool
	// RetriesBounded is true if retryStrategy.maxTotal or the window is declared.
	RetriesBounded bool
	// ReplayBounded is true if replayWindow or the window is declared.
	ReplayBounded bool
	// BatchHandlers is true if the transport's messages go to batch handlers.
	BatchHandlers bool
	// DispatchesAfterCurrentBus are the transports to which its handlers dispatch with DispatchAfterCurrentBusStamp.
	DispatchesAfterCurrentBus []string
}

// Run returns all findings in source order.
func Run(configuration *messenger.Configuration, facts Facts) []Finding {
	findings := []Finding{}
	if !configuration.Declared || !configuration.Enabled {
		return findings
	}
	about := &subject{Configuration: configuration, facts: facts}
	for _, rule := range rules {
		if rule.needsBroker {
			about.brokerRules = append(about.brokerRules, rule.ID)
		}
	}
	for _, rule := range rules {
		if rule.check == nil {
			continue
		}
		rule.check(about, func(at messenger.Position, key, message string) {
			findings = append(findings, rule.finding(at, key, message))
		})
	}
	if facts.Strict {
		for i := range findings {
			if findings[i].Severity == Note {
				findings[i].Severity = Error
			}
		}
	}
	order(findings, configuration.Sources)
	return findings
}

// Refused converts load errors to findings, so that review tools show them at their positions.
func Refused(failures messenger.Errors) []Finding {
	findings := make([]Finding, 0, len(failures))
	for _, failure := range failures {
		findings = append(findings, invalidConfiguration.finding(failure.At, "", failure.Message))
	}
	return findings
}

func (r *Rule) finding(at messenger.Position, key, message string) Finding {
	return Finding{
		Rule: r.ID, Severity: r.Severity, At: at, Key: key, Message: egress.OneLine(message), Why: r.Why, Fix: r.Fix,
	}
}

func order(findings []Finding, sources []messenger.Source) {
	number := func(finding Finding) int {
		return slices.IndexFunc(sources, func(source messenger.Source) bool { return source.Name == finding.At.File })
	}
	slices.SortStableFunc(findings, func(a, b Finding) int {
		if byFile := number(a) - number(b); byFile != 0 {
			return byFile
		}
		return a.At.Compare(b.At)
	})
}

// HasErrors reports whether any finding is an error.
func HasErrors(findings []Finding) bool {
	return slices.ContainsFunc(findings, func(finding Finding) bool { return finding.Severity == Error })
}

// subject is the input of the rules.
type subject struct {
	*messenger.Configuration
	facts Facts
	// brokerRules holds the IDs of the rules with needsBroker.
	brokerRules []string
}

// protected returns the covered transports whose messages can be redelivered.
func (s *subject) protected() []*messenger.Transport {
	return slices.DeleteFunc(s.covered(), func(transport *messenger.Transport) bool { return !s.canRedeliver(transport) })
}

// covered returns the transports with an inbox.
func (s *subject) covered() []*messenger.Transport {
	var covered []*messenger.Transport
	for _, transport := range s.Transports {
		if transport.Inbox.IsTrue() {
			covered = append(covered, transport)
		}
	}
	return covered
}

// handlerTime is the longest time that handling a message of the transport takes.
func (s *subject) handlerTime(transport *messenger.Transport) time.Duration {
	if own := s.facts.Transports[transport.Name].MaxHandlerTime; own > 0 {
		return own
	}
	if s.facts.MaxHandlerTime > 0 {
		return s.facts.MaxHandlerTime
	}
	return redelivery.DefaultMaxHandlerTime
}

// canRedeliver reports whether the transport has a broker or an outbox, or is a sync transport with
// retries or a failure transport.
func (s *subject) canRedeliver(transport *messenger.Transport) bool {
	return s.receivedFrom(transport) != nil || transport.Outbox.IsUnknown() ||
		maybeOn(transport, redelivery.SyncRetry) || maybeOn(transport, redelivery.SyncFailureTransport)
}

// forwards reports whether the transport may send messages to its failure transport.
func (s *subject) forwards(transport *messenger.Transport) bool {
	return transport.Type().HasBroker() || maybeOn(transport, redelivery.SyncFailureTransport)
}

// maybeOn reports whether the switch applies to the transport and is on or unknown.
func maybeOn(transport *messenger.Transport, toggle *redelivery.Switch) bool {
	if !slices.Contains(transport.Type().Switches(), toggle) {
		return false
	}
	on, known, err := transport.BoolOption(toggle.Option)
	return err == nil && (on || !known)
}
