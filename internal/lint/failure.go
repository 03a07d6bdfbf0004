package lint

import (
	"fmt"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/internal/messenger"
	"github.com/messaginginbox/operator/internal/redelivery"
)

var amqpWithoutRetries = &Rule{
	ID:       "amqp-without-retries",
	ofBroker: true,
	Severity: Error,
	Summary:  "An amqp transport with an inbox has max_retries: 0.",
	Why:      "When RabbitMQ delivers a message again, Symfony does not give it to the handlers but to the retry strategy. With no retry left, each lost acknowledgement puts a message that was handled into the failure transport.",
	Fix:      "Set retry_strategy.max_retries to the retries that handlers need, plus one for each acknowledgement in a row that may get lost. Or set framework.messenger.reject_redelivered_messages: false: the inbox then sees the message at once and skips it.",
	check: func(s *subject, report reporter) {
		if s.HandlesRedelivered() {
			return
		}
		for _, transport := range s.covered() {
			retries := transport.Retry.MaxRetries
			if transport.Type() == redelivery.AMQP && retries.Text() == "0" && !transport.Retry.Service.IsSet() {
				report(retries.At, retries.Key, fmt.Sprintf("%s retries nothing: a redelivered message goes to the failure transport at once", transport.Name))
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
			if received == nil || s.FailureTransportOf(received).IsSet() || slices.Contains(failureTransports, received.Name) {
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

// receivedFrom is the transport from which a worker takes the messages of another: that
// transport itself, or its outbox when it has no broker. It is nil when there is none.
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
	Why:      "A message that keeps failing goes round for ever, so no proof can ever be pruned. The global failure_transport counts for every transport without its own.",
	Fix:      "End the chain: remove the failure_transport of one of them. Where the global one would then count, name the transport itself; it discards a message that fails there.",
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
			report(field.At, field.Key, "failed messages go round: "+strings.Join(append(cycle, cycle[0]), " -> "))
		}
	},
}

// cycleFrom are the transports of the cycle in which the failure transports behind a
// transport end; nil when they end in one without another.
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
	Summary:  "Nothing bounds how long a message stays in the failure transport.",
	Why:      "A failed message can be retried as long as it is there, and its proof must be kept as long. Without a bound the operator prunes nothing, and Symfony deletes proofs that may still be needed.",
	Fix:      "Delete failed messages at a fixed age, and declare that age as redelivery.maxAge of the transport in the manifest. Lint reads it with -f MANIFEST.",
	check: func(s *subject, report reporter) {
		counting := s.counting()
		for _, name := range s.failureTransports() {
			transport := s.Transport(name)
			if !counting[name] || transport == nil || !transport.Type().HasBroker() || s.facts.Transports[name].Bounded {
				continue
			}
			message := fmt.Sprintf("nothing says how long a message may stay in %s", name)
			if s.facts.FromManifest {
				message += ": the manifest declares no redelivery.maxAge for it"
			}
			message += s.enoughFor(name)
			report(transport.At, "transports."+name, message)
		}
	},
}

// counting are the transports through which a message with a proof may pass.
func (s *subject) counting() map[string]bool {
	var protected []string
	for _, transport := range s.protected() {
		protected = append(protected, transport.Name)
	}
	return messenger.Reachable(protected, func(name string) []string {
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
	ID:       "failure-transport-shares-queue",
	ofBroker: true,
	Severity: Error,
	Summary:  "A failure transport and another transport share a queue.",
	Why:      "Workers of the other transport take the failed messages out again at once. These fail in a loop, and nobody finds them.",
	Fix:      "Give the failure transport a queue of its own. Depending on its type, the option is queue_name, stream, tube_name or exchange.",
	check: func(s *subject, report reporter) {
		failureTransports := s.failureTransports()
		for _, pair := range s.sharedQueues() {
			for i, transport := range pair.transports {
				if slices.Contains(failureTransports, transport.Name) {
					report(transport.DSN.At, transport.DSN.Key, fmt.Sprintf("the failure transport %s shares %s with %s", transport.Name, pair.queue, pair.transports[1-i].Name))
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
	Why:      "The configuration does not say how long the service delays a message, so the window is unbounded until you declare it.",
	Fix:      "Declare the largest sum of its delays as redelivery.retryStrategy.maxTotal of the transport in the manifest, or use the options of retry_strategy.",
	check: func(s *subject, report reporter) {
		for _, transport := range s.covered() {
			if service := transport.Retry.Service; service.IsSet() && !s.facts.Transports[transport.Name].RetriesBounded {
				report(service.At, service.Key, fmt.Sprintf("the retry strategy of %s is the service %s", transport.Name, messenger.MaskValue(service.Value.String())))
			}
		}
	},
}
