package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// TransportStatus shows one transport's redelivery window.
type TransportStatus struct {
	// name of the transport.
	Name string `json:"name"`
	// covered is true if the inbox records this transport's messages.
	Covered bool `json:"covered"`
	// window is the sum of the terms; omitted when it is unbounded.
	// +optional
	Window *metav1.Duration `json:"window,omitempty"`
	// terms are the durations whose sum is the window.
	// +optional
	// +listType=atomic
	Terms []WindowTerm `json:"terms,omitempty"`
	// undeclared are the fields that must be declared or corrected to make the window bounded.
	// +optional
	// +listType=atomic
	Undeclared []string `json:"undeclared,omitempty"`
	// messages holds the observed message counts.
	// +optional
	Messages *MessageCounts `json:"messages,omitempty"`
	// oldestAge is the age of the oldest due message at the last probe. It is rounded down to
	// minutes below an hour, to ten minutes below a day, and to hours otherwise.
	// +optional
	OldestAge *metav1.Duration `json:"oldestAge,omitempty"`
	// oldestSince is when the oldest due message entered the transport. It is omitted for waits
	// under a minute. If a probe is inconclusive, the last value remains in effect.
	// +optional
	OldestSince *metav1.Time `json:"oldestSince,omitempty"`
	// lastRecord is the timestamp of the transport's newest record, accurate to an hour. It is
	// omitted until a record is found. For an amqp transport, it does not advance until a backlog
	// caused by stalled workers has drained.
	// +optional
	LastRecord *metav1.Time `json:"lastRecord,omitempty"`
	// observed holds the broker settings that affect the window. The last values are kept while the
	// broker is unreachable.
	// +optional
	Observed *ObservedSettings `json:"observed,omitempty"`
}

// ObservedSettings holds settings read from a broker or its DSN. The window uses the larger of the
// declared and the observed value.
type ObservedSettings struct {
	// visibilityTimeout of the SQS queue or the DSN, whichever is longer.
	// +optional
	VisibilityTimeout *metav1.Duration `json:"visibilityTimeout,omitempty"`
	// consumerTimeout of the RabbitMQ queue, from its arguments or its policy.
	// +optional
	ConsumerTimeout *metav1.Duration `json:"consumerTimeout,omitempty"`
	// ttr of the jobs in the beanstalkd tube or of the DSN, whichever is longer.
	// +optional
	TTR *metav1.Duration `json:"ttr,omitempty"`
	// pendingEntries is the number of pending entries of the redis consumer group, if it exceeds
	// the default of maxPending.
	// +optional
	PendingEntries *int64 `json:"pendingEntries,omitempty"`
	// messageTTL is how long a message may stay in the RabbitMQ queue.
	// +optional
	MessageTTL *metav1.Duration `json:"messageTTL,omitempty"`
	// queueExpiry is how long RabbitMQ keeps the queue while it is unused.
	// +optional
	QueueExpiry *metav1.Duration `json:"queueExpiry,omitempty"`
	// retention is how long SQS keeps a message.
	// +optional
	Retention *metav1.Duration `json:"retention,omitempty"`
	// deliveryLimit is the queue's limit on deliveries of one message.
	// +optional
	DeliveryLimit *int64 `json:"deliveryLimit,omitempty"`
	// keepsHandled is true if the broker keeps messages that may have been handled: dead letters,
	// buried jobs or redis stream entries. The window is then unbounded until replayWindow is
	// declared.
	// +optional
	KeepsHandled bool `json:"keepsHandled,omitempty"`
	// redeliverTimeout of the DSN.
	// +optional
	RedeliverTimeout *metav1.Duration `json:"redeliverTimeout,omitempty"`
	// checkDelayedInterval of the DSN.
	// +optional
	CheckDelayedInterval *metav1.Duration `json:"checkDelayedInterval,omitempty"`
	// claimInterval of the DSN.
	// +optional
	ClaimInterval *metav1.Duration `json:"claimInterval,omitempty"`
	// heartbeat of the DSN.
	// +optional
	Heartbeat *metav1.Duration `json:"heartbeat,omitempty"`
}

// WindowTerm is one of the durations that add up to a window.
type WindowTerm struct {
	// name of the term.
	Name string `json:"name"`
	// transport is the outbox or failure transport to which the term belongs; omitted for a
	// term of the transport itself.
	// +optional
	Transport string `json:"transport,omitempty"`
	// value of the term.
	Value metav1.Duration `json:"value"`
	// origin of the value: default, declared, dsn or observed.
	// +kubebuilder:validation:Enum=default;declared;dsn;observed
	Origin string `json:"origin"`
}

// MessageCounts counts a transport's messages by state.
type MessageCounts struct {
	// pending messages are ready to be delivered.
	Pending int64 `json:"pending"`
	// delayed messages are due later.
	Delayed int64 `json:"delayed"`
	// inFlight messages are delivered and not yet acknowledged.
	InFlight int64 `json:"inFlight"`
	// stuck messages have been in flight for longer than their redelivery timeout.
	Stuck int64 `json:"stuck"`
}
