package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// TransportStatus shows one transport's redelivery window.
type TransportStatus struct {
	// name of the transport.
	Name string `json:"name"`
	// covered says whether the inbox records this transport's messages.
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
	// messages by state, as observed.
	// +optional
	Messages *MessageCounts `json:"messages,omitempty"`
	// oldestAge is the age of the oldest message that is due in the transport, at the last
	// look: in whole minutes under an hour, in tens of minutes under a day, in hours above.
	// +optional
	OldestAge *metav1.Duration `json:"oldestAge,omitempty"`
	// oldestSince is when the oldest message that is due entered the transport, as last
	// seen; omitted under a minute. While a sample cannot tell, the last value stays and counts.
	// +optional
	OldestSince *metav1.Time `json:"oldestSince,omitempty"`
	// lastRecord is the time of the transport's newest record that a sample of the table found, to within
	// an hour; omitted until there was one. Of an amqp transport it stays while messages wait since then.
	// +optional
	LastRecord *metav1.Time `json:"lastRecord,omitempty"`
	// observed are the broker's own settings that decide the window, as last seen. They
	// stay while the broker cannot be reached.
	// +optional
	Observed *ObservedSettings `json:"observed,omitempty"`
}

// ObservedSettings are a broker's own settings. The larger of what is declared and what
// is observed enters the window.
type ObservedSettings struct {
	// visibilityTimeout of the SQS queue, or the longer one of the DSN.
	// +optional
	VisibilityTimeout *metav1.Duration `json:"visibilityTimeout,omitempty"`
	// consumerTimeout of the RabbitMQ queue, from its arguments or its policy.
	// +optional
	ConsumerTimeout *metav1.Duration `json:"consumerTimeout,omitempty"`
	// ttr of the jobs in the beanstalkd tube, or the longer one of the DSN.
	// +optional
	TTR *metav1.Duration `json:"ttr,omitempty"`
	// pendingEntries of the redis consumer group, when they are more than maxPending.
	// +optional
	PendingEntries *int64 `json:"pendingEntries,omitempty"`
	// messageTTL is how long a message may stay in the RabbitMQ queue.
	// +optional
	MessageTTL *metav1.Duration `json:"messageTTL,omitempty"`
	// queueExpiry is how long the RabbitMQ queue stays when nobody uses it.
	// +optional
	QueueExpiry *metav1.Duration `json:"queueExpiry,omitempty"`
	// retention is how long SQS keeps a message.
	// +optional
	Retention *metav1.Duration `json:"retention,omitempty"`
	// deliveryLimit is how often the queue delivers a message.
	// +optional
	DeliveryLimit *int64 `json:"deliveryLimit,omitempty"`
	// keepsHandled says that the broker keeps messages that can have been handled: in a dead-letter
	// queue, buried, or in a redis stream. The window is then unbounded until replayWindow is declared.
	// +optional
	KeepsHandled bool `json:"keepsHandled,omitempty"`
	// redeliverTimeout, checkDelayedInterval, claimInterval and heartbeat come from the
	// transport's DSN.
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

// WindowTerm is one duration that entered a window.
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
	// stuck messages were delivered longer ago than their redelivery time-out.
	Stuck int64 `json:"stuck"`
}
