// Package lint finds the mistakes in a Symfony Messenger configuration that make an
// inbox useless or dangerous. Each rule is a pure function of the configuration and of
// the few facts that no configuration holds.
package lint

import (
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/boundary"
	"github.com/messaginginbox/operator/internal/messenger"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// Severity says how bad a finding is.
type Severity string

// The severities.
const (
	// Error means that work is done twice or lost, or that Symfony refuses the configuration.
	Error Severity = "error"
	// Warning means that it works only under a condition that the configuration does not ensure.
	Warning Severity = "warning"
	// Note means that lint could not look: nothing is known to be wrong.
	Note Severity = "note"
)

// Rule is one mistake that lint knows.
type Rule struct {
	// ID is stable: pipelines refer to it.
	ID       string
	Severity Severity
	// Summary is the mistake in one sentence.
	Summary string
	// Why it matters.
	Why string
	// Fix says what to change.
	Fix string
	// ofBroker says that the rule is about what one type of broker does: it looks only at
	// transports whose type is known.
	ofBroker bool

	check func(*subject, reporter)
}

// reporter takes one finding of a rule: where, the key there, and what is wrong.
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

// Facts are what no configuration says; a manifest does.
type Facts struct {
	// MaxHandlerTime is the longest time that handling one message takes; 0 is the operator's default.
	MaxHandlerTime time.Duration
	// Transports by name.
	Transports map[string]TransportFacts
	// Windows say how late the messages of a transport can come back, by its name. What is not there is not judged.
	Windows map[string]Window
	// NoWindows says why the windows could not be worked out; nil when they could.
	NoWindows error
	// Unread are files that may configure Messenger, too, and could not be read.
	Unread []UnreadFile
	// Strict makes an error of each note: what lint could not look at is not accepted.
	Strict bool
	// FromManifest says that a manifest was read, so that what it does not declare is not declared anywhere.
	FromManifest bool
}

// TransportFacts are what a manifest says of one transport.
type TransportFacts struct {
	// MaxHandlerTime of this transport; 0 is that of all.
	MaxHandlerTime time.Duration
	// WindowKnown says that the type or a whole window is declared, so that the window can be judged although the DSN is not known.
	WindowKnown bool
	// Bounded says that maxAge or a whole window is declared.
	Bounded bool
	// RetriesBounded says that the largest sum of a retry service's delays is declared.
	RetriesBounded bool
	// ReplayBounded says that replayWindow or a whole window is declared.
	ReplayBounded bool
	// BatchHandlers handle its messages.
	BatchHandlers bool
	// DispatchesAfterCurrentBus are the transports to which its handlers dispatch with DispatchAfterCurrentBusStamp.
	DispatchesAfterCurrentBus []string
}

// Run returns all findings, from the top of the first source to the end of the last.
func Run(configuration *messenger.Configuration, facts Facts) []Finding {
	findings := []Finding{}
	if !configuration.Declared || !configuration.Enabled {
		return findings
	}
	about := &subject{Configuration: configuration, facts: facts}
	for _, rule := range rules {
		if rule.ofBroker {
			about.ofBrokers = append(about.ofBrokers, rule.ID)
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

// Refused returns what could not be read as findings, so that a review tool shows it in its place.
func Refused(failures messenger.Errors) []Finding {
	findings := make([]Finding, 0, len(failures))
	for _, failure := range failures {
		findings = append(findings, invalidConfiguration.finding(failure.At, "", failure.Message))
	}
	return findings
}

func (r *Rule) finding(at messenger.Position, key, message string) Finding {
	return Finding{Rule: r.ID, Severity: r.Severity, At: at, Key: key, Message: boundary.OneLine(message), Why: r.Why, Fix: r.Fix}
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

// HasErrors says whether any finding is an error.
func HasErrors(findings []Finding) bool {
	return slices.ContainsFunc(findings, func(finding Finding) bool { return finding.Severity == Error })
}

// subject is what the rules look at.
type subject struct {
	*messenger.Configuration
	facts Facts
	// ofBrokers are the rules that look only at transports whose broker is known.
	ofBrokers []string
}

// protected are the transports with an inbox whose messages can come back. What else is wrong
// with an inbox on one whose messages cannot is of no consequence.
func (s *subject) protected() []*messenger.Transport {
	return slices.DeleteFunc(s.covered(), func(transport *messenger.Transport) bool { return !s.comesBack(transport) })
}

// covered are the transports whose messages the inbox records.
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

// comesBack says whether a message of the transport can be redelivered: without a
// broker of its own only from its outbox, whose relay then handles it, or when it is sync
// and retries or has a failure transport of its own.
func (s *subject) comesBack(transport *messenger.Transport) bool {
	return s.receivedFrom(transport) != nil || transport.Outbox.IsUnknown() ||
		maybeOn(transport, redelivery.SyncRetry) || maybeOn(transport, redelivery.SyncFailureTransport)
}

// forwards says whether the transport sends what it cannot handle to its failure transport.
func (s *subject) forwards(transport *messenger.Transport) bool {
	return transport.Type().HasBroker() || maybeOn(transport, redelivery.SyncFailureTransport)
}

// maybeOn says that the transport's type has a switch, and that it is on, or not known.
func maybeOn(transport *messenger.Transport, toggle *redelivery.Switch) bool {
	if !slices.Contains(transport.Type().Switches(), toggle) {
		return false
	}
	on, known, err := transport.BoolOption(toggle.Option)
	return err == nil && (on || !known)
}
