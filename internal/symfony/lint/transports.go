package lint

import (
	"cmp"
	"slices"
	"time"

	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/symfony/importer"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

var failureTransportAbsent = &Rule{
	ID:       "failure-transport-absent",
	Severity: Warning,
	Summary:  "Without a failure transport, a message is discarded after its last retry.",
	Fix:      "Set failure_transport.",
	Causes:   []*Rule{fileNotRead},
	check: func(s *subject, report reporter) {
		for _, t := range s.covered {
			for _, hop := range importer.WithoutFailureTransport(s.Configuration, t) {
				if !s.IsFailureTransport(hop) {
					report(hop.At, "the input shows no failure transport for %q", hop.Name)
				}
			}
		}
	},
}

var failureTransportCycle = &Rule{
	ID:       "failure-transport-cycle",
	Severity: Error,
	Summary:  "Failure transports form a cycle, so a message can circulate forever and no record can be pruned.",
	Fix:      "Make the last transport its own failure_transport. The global setting applies to it otherwise.",
	check: func(s *subject, report reporter) {
		visitedFrom := map[*messenger.Transport]*messenger.Transport{}
		for _, start := range s.Transports {
			t := start
			for t != nil && visitedFrom[t] == nil {
				visitedFrom[t] = start
				t = s.Transport(t.FailureTransport.Text())
			}
			if t != nil && visitedFrom[t] == start {
				report(t.FailureTransport.At, "failed messages of %q return to it through %q", t.Name, t.FailureTransport.Text())
			}
		}
	},
}

var failureTransportChained = &Rule{
	ID:       "failure-transport-chained",
	Severity: Warning,
	Summary:  "A retry from a second failure transport is looked up under the wrong name, so it can repeat the work.",
	Fix:      "Make the first failure transport its own failure_transport. It then discards messages after its retries.",
	Causes:   []*Rule{failureTransportCycle},
	check: func(s *subject, report reporter) {
		for _, t := range s.covered {
			if first := s.Transport(t.FailureTransport.Text()); first != nil && first.FailureTransport.IsSet() {
				report(first.At, "%q forwards failed messages to %q", first.Name, first.FailureTransport.Text())
			}
		}
	},
}

var amqpWithoutRetries = &Rule{
	ID:       "amqp-without-retries",
	Severity: Error,
	Summary:  "An AMQP redelivery costs a retry. Without retries, each lost acknowledgement fails a handled message.",
	Fix:      "Set max_retries to 1 or more.",
	check: func(s *subject, report reporter) {
		for _, t := range s.covered {
			retries := t.Get("retry_strategy", "max_retries")
			neverRetries := retries.Text() == "0" && !t.Get("retry_strategy", "service").IsSet()
			if t.Type == redelivery.AMQP && neverRetries && s.RejectsRedelivered() {
				report(retries.At, "%q has max_retries: 0", t.Name)
			}
		}
	},
}

var transportsShareQueue = &Rule{
	ID:       "transports-share-queue",
	Severity: Error,
	Summary:  "Two transports consume one queue, so a message can be handled once under each name.",
	Fix: "Give each transport its own queue. Set the option queue_name for Doctrine and SQS, or tube_name for Beanstalkd. " +
		"For RabbitMQ, set both exchange.name and queues, because by default every queue of an exchange gets every message. " +
		"For Redis, change the first part of the DSN's path, as in redis://host/failed.",
	check: func(s *subject, report reporter) {
		consumers := map[string][]*messenger.Transport{}
		for _, t := range s.Transports {
			for _, id := range t.QueueIDs() {
				checkQueueShared(t, consumers[id], report)
				consumers[id] = append(consumers[id], t)
			}
		}
	},
}

// checkQueueShared reports the first of the other consumers of t's queue that conflicts with t. Redis groups
// can share a stream, but not while one of them deletes the messages that it has handled.
func checkQueueShared(t *messenger.Transport, others []*messenger.Transport, report reporter) {
	for _, other := range others {
		switch {
		case t.Group() == other.Group():
			report(t.DSN.At, "%q shares a queue with %q", t.Name, other.Name)
			return
		case t.DeletesEntries() || other.DeletesEntries():
			report(t.DSN.At, "%q is only another group on the stream of %q, "+
				"which Symfony refuses with delete_after_ack or delete_after_reject",
				t.Name, other.Name)
			return
		}
	}
}

var redisConsumerShared = &Rule{
	ID:       "redis-consumer-shared",
	Severity: Warning,
	Summary:  "Redis workers with the same consumer name take messages that the others are still handling.",
	Fix: "Set the option consumer: '%env(MESSENGER_CONSUMER_NAME)%', and add MESSENGER_CONSUMER_NAME=default to .env. " +
		"Give each worker its own value, such as its pod's name.",
	check: func(s *subject, report reporter) {
		for _, t := range s.Transports {
			consumer := t.Option("consumer")
			hasFixedName := !consumer.IsUnknown() && !consumer.IsVariable()
			if t.Type == redelivery.Redis && t.DSNKnown() && hasFixedName {
				report(consumer.At, "all workers of %q have the same name", t.Name)
			}
		}
	},
}

var redeliverTimeoutTooShort = &Rule{
	ID:       "redeliver-timeout-too-short",
	Severity: Error,
	Summary:  "The broker can redeliver a message while its handler still runs.",
	Fix:      "Raise the timeout well above redelivery.maxHandlerTime, which the manifest declares (default: 1m).",
	check: func(s *subject, report reporter) {
		for _, t := range s.Transports {
			setting := t.Type.AckTimeout()
			if setting == nil {
				continue
			}
			option := t.Option(setting.Option)
			timeout, known := option.Duration(setting.Unit)
			if !option.IsSet() {
				timeout = setting.Default
				known = !setting.DefaultIsLimit
			}
			if handlerTime := s.handlerTime(t); known && timeout <= handlerTime {
				report(option.At, "%s of %q is %s, but a handler may take %s",
					setting.Option, t.Name, display.Duration(timeout), display.Duration(handlerTime))
			}
		}
	},
}

func (s *subject) handlerTime(t *messenger.Transport) time.Duration {
	var longest time.Duration
	for _, spec := range s.specs {
		declared := spec.Redelivery.GetMaxHandlerTime()
		if own := spec.redeliveryOf(t).MaxHandlerTime; own != nil {
			declared = own.Duration.Duration
		}
		longest = max(longest, declared)
	}
	return cmp.Or(longest, redelivery.DefaultMaxHandlerTime)
}

var handledMessagesKept = &Rule{
	ID:       "handled-messages-kept",
	Severity: Warning,
	Summary:  "The broker keeps handled messages. A replay after their records are deleted repeats the work.",
	Fix:      "Declare redelivery.replayWindow in the manifest (0s if you never replay), and pass it with -f.",
	check: func(s *subject, report reporter) {
		for _, spec := range s.specs {
			onRoutes := policy.TransportsOnRoutes(spec.MessagingInboxSpec)
			for _, t := range s.Transports {
				option := t.KeepsHandled()
				declared := spec.redeliveryOf(t)
				boundsReplay := declared.ReplayWindow != nil || declared.Window != nil
				if option.IsSet() && slices.Contains(onRoutes, t.Name) && !boundsReplay {
					report(option.At, "%s keeps handled messages", option.Key)
				}
			}
		}
	},
}
