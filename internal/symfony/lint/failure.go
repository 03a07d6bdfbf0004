package lint

import (
	"fmt"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

var amqpWithoutRetries = &Rule{
	ID:          "amqp-without-retries",
	needsBroker: true,
	Severity:    Error,
	Summary:     "An amqp transport with an inbox has max_retries: 0.",
	Why: "Symfony passes a message that RabbitMQ redelivers to the retry strategy. Without retries, " +
		"each lost acknowledgement moves a handled message to the failure transport.",
	Fix: "Allow one extra retry for each consecutive lost acknowledgement, " +
		"or set framework.messenger.reject_redelivered_messages: false.",
	check: func(s *subject, report reporter) {
		if s.HandlesRedelivered() {
			return
		}
		for _, transport := range s.covered() {
			retries := transport.Retry.MaxRetries
			if transport.Type() == redelivery.AMQP && retries.Text() == "0" && !transport.Retry.Service.IsSet() {
				report(retries.At, retries.Key,
					fmt.Sprintf("%s retries nothing: a redelivered message goes to the failure transport at once",
						transport.Name))
			}
		}
	},
}

var failureTransportAbsent = &Rule{
	ID:       "failure-transport-absent",
	Severity: Warning,
	Summary:  "A transport with an inbox has no failure transport.",
	Why:      "A message whose retries are used up is discarded. On amqp each lost acknowledgement uses up one retry.",
	Fix:      "Set framework.messenger.failure_transport, or failure_transport of this transport.",
	check: func(s *subject, report reporter) {
		failureTransports := s.failureTransports()
		for _, transport := range s.covered() {
			received := s.receivedFrom(transport)
			if received == nil || s.FailureTransportOf(received).IsSet() ||
				slices.Contains(failureTransports, received.Name) {
				continue
			}
			message := fmt.Sprintf("%s has no failure transport", received.Name)
			if received != transport {
				message += fmt.Sprintf("; its relay handles the messages of %s", transport.Name)
			}
			report(received.At, "transports."+received.Name, message)
		}
	},
}

// receivedFrom returns the transport that workers consume: the transport itself or, if it has no
// broker, its outbox. It returns nil if neither has a broker.
func (s *subject) receivedFrom(transport *messenger.Transport) *messenger.Transport {
	if transport.Type().HasBroker() {
		return transport
	}
	if outbox := s.Transport(transport.Outbox.Text()); outbox != nil && outbox.Type().HasBroker() {
		return outbox
	}
	return nil
}

var failureTransportUndeclared = &Rule{
	ID:       "failure-transport-undeclared",
	Severity: Error,
	Summary:  "A failure transport is not a declared transport.",
	Why:      "Symfony refuses the configuration.",
	Fix:      "Name a transport that is declared under framework.messenger.transports.",
	check: func(s *subject, report reporter) {
		fields := []messenger.Field{s.FailureTransport}
		for _, transport := range s.Transports {
			fields = append(fields, transport.FailureTransport)
		}
		for _, field := range fields {
			if name := field.Text(); name != "" && s.Transport(name) == nil {
				report(field.At, field.Key, fmt.Sprintf("%s is not a declared transport", messenger.MaskValue(name)))
			}
		}
	},
}

var failureTransportCycle = &Rule{
	ID:       "failure-transport-cycle",
	Severity: Error,
	Summary:  "Failure transports form a cycle.",
	Why: "A failing message circulates forever, so no record can be pruned. " +
		"The global failure_transport applies to failure transports too.",
	Fix: "Make the last transport its own failure_transport. It then discards messages that exhaust its retries.",
	check: func(s *subject, report reporter) {
		reported := map[string]bool{}
		for _, transport := range s.Transports {
			cycle := s.cycleFrom(transport)
			if len(cycle) == 0 || slices.ContainsFunc(cycle, func(name string) bool { return reported[name] }) {
				continue
			}
			for _, name := range cycle {
				reported[name] = true
			}
			field := s.FailureTransportOf(s.Transport(cycle[len(cycle)-1]))
			report(field.At, field.Key, "failure transports form a cycle: "+strings.Join(append(cycle, cycle[0]), " -> "))
		}
	},
}

// cycleFrom follows the failure transports and returns the cycle that they reach, or nil.
func (s *subject) cycleFrom(transport *messenger.Transport) []string {
	var passed []string
	for transport != nil {
		if first := slices.Index(passed, transport.Name); first >= 0 {
			return passed[first:]
		}
		passed = append(passed, transport.Name)
		next := s.FailureTransportOf(transport).Text()
		if next == transport.Name || !s.forwards(transport) {
			return nil
		}
		transport = s.Transport(next)
	}
	return nil
}

var failureTransportUnbounded = &Rule{
	ID:       "failure-transport-unbounded",
	Severity: Warning,
	Summary:  "A failed message can outlive its inbox record.",
	Why: "Symfony deletes records after inbox.retention, even while their messages wait in a failure queue. " +
		"A later retry repeats the work.",
	Fix: "Run the operator, which renews the records of Doctrine and Redis queues, " +
		"and pass its manifest with -f. For other queues, enforce and declare redelivery.maxAge.",
	check: func(s *subject, report reporter) {
		relevant := s.relevantTransports()
		for _, name := range s.failureTransports() {
			transport := s.Transport(name)
			if !relevant[name] || transport == nil || !transport.Type().HasBroker() || s.facts.Transports[name].Bounded {
				continue
			}
			message := fmt.Sprintf("messages in %s can outlive their records", name)
			if s.facts.FromManifest {
				message += ": the manifest neither scans it nor declares redelivery.maxAge"
			}
			message += s.maxAgeHint(name)
			report(transport.At, "transports."+name, message)
		}
	},
}

// relevantTransports returns the transports through which a message with a record can pass. A failed
// message of any transport can be redispatched to a transport with an inbox.
func (s *subject) relevantTransports() map[string]bool {
	protected := s.protected()
	if len(protected) == 0 {
		return nil
	}
	var roots []string
	for _, transport := range s.Transports {
		target := s.FailureTransportOf(transport).Text()
		if slices.Contains(protected, transport) || s.forwards(transport) && target != "" && target != transport.Name {
			roots = append(roots, transport.Name)
		}
	}
	return messenger.Reachable(roots, func(name string) []string {
		transport := s.Transport(name)
		switch {
		case transport == nil:
			return nil
		case s.forwards(transport):
			return []string{transport.Outbox.Text(), s.FailureTransportOf(transport).Text()}
		}
		return []string{transport.Outbox.Text()}
	})
}

var failureTransportSharesQueue = &Rule{
	ID:          "failure-transport-shares-queue",
	needsBroker: true,
	Severity:    Error,
	Summary:     "A failure transport and another transport share a queue.",
	Why:         "The other transport's workers consume the failed messages at once, so these fail in an unnoticed loop.",
	Fix: "Give the failure transport a queue of its own. Depending on its type, the option is queue_name, " +
		"stream, tube_name or exchange.",
	check: func(s *subject, report reporter) {
		failureTransports := s.failureTransports()
		for _, pair := range s.sharedQueues() {
			for i, transport := range pair.transports {
				if slices.Contains(failureTransports, transport.Name) {
					report(transport.DSN.At, transport.DSN.Key,
						fmt.Sprintf("the failure transport %s shares %s with %s",
							transport.Name, pair.queue, pair.transports[1-i].Name))
					break
				}
			}
		}
	},
}

var retryServiceOpaque = &Rule{
	ID:       "retry-service-opaque",
	Severity: Warning,
	Summary:  "A transport with an inbox is retried by a service.",
	Why: "The configuration does not say how long the service delays a message, " +
		"so the window is unbounded until you declare it.",
	Fix: "Declare the largest sum of its delays as redelivery.retryStrategy.maxTotal of the transport in the " +
		"manifest, or use the options of retry_strategy.",
	check: func(s *subject, report reporter) {
		for _, transport := range s.covered() {
			if service := transport.Retry.Service; service.IsSet() && !s.facts.Transports[transport.Name].RetriesBounded {
				report(service.At, service.Key, fmt.Sprintf("the retry strategy of %s is the service %s",
					transport.Name, messenger.MaskValue(service.Value.String())))
			}
		}
	},
}

var failureTransportChained = &Rule{
	ID:       "failure-transport-chained",
	Severity: Warning,
	Summary:  "The failure transport of a transport with an inbox has a failure transport of its own.",
	Why: "Symfony looks up a retried message under the transport where it last failed. " +
		"From the second failure transport on, that name matches no record, so the work is repeated. " +
		"The global failure_transport applies to failure transports too.",
	Fix: "Use one failure transport, or make the first its own failure_transport. " +
		"It then discards messages that exhaust its retries.",
	check: func(s *subject, report reporter) {
		var reported []string
		for _, transport := range s.protected() {
			first, second := s.secondFailureTransport(transport)
			if first == nil || slices.Contains(reported, first.Name) {
				continue
			}
			reported = append(reported, first.Name)
			report(second.At, second.Key,
				fmt.Sprintf("a message of %s that is retried from %s can be handled twice: it failed last in %s",
					transport.Name, second.Text(), first.Name))
		}
	},
}

// secondFailureTransport returns the transport's failure transport and the field that names the next
// one. It returns nil unless both exist.
func (s *subject) secondFailureTransport(transport *messenger.Transport) (*messenger.Transport, messenger.Field) {
	first := s.Transport(s.FailureTransportOf(transport).Text())
	if first == nil || first == transport || !s.forwards(transport) || !s.forwards(first) {
		return nil, messenger.Field{}
	}
	second := s.FailureTransportOf(first)
	if second.Text() == first.Name || s.Transport(second.Text()) == nil {
		return nil, messenger.Field{}
	}
	return first, second
}
