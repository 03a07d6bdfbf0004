package v1alpha1

import "k8s.io/apimachinery/pkg/util/intstr"

// TransportType is the kind of broker behind a transport.
//
// +kubebuilder:validation:Enum=amqp;doctrine;redis;sqs;beanstalkd;mongodb;ampSQL;sync;inMemory;custom
type TransportType string

// Transport types, named after the broker in Symfony's DSN.
const (
	TransportAMQP       TransportType = "amqp"
	TransportDoctrine   TransportType = "doctrine"
	TransportRedis      TransportType = "redis"
	TransportSQS        TransportType = "sqs"
	TransportBeanstalkd TransportType = "beanstalkd"
	TransportMongoDB    TransportType = "mongodb"
	TransportAmpSQL     TransportType = "ampSQL" // amp-postgres, amp-mysql and amp-sqlite
	TransportSync       TransportType = "sync"
	TransportInMemory   TransportType = "inMemory" // in-memory and schedule
	TransportCustom     TransportType = "custom"
)

// TransportName is the name of a transport as Symfony records it.
//
// +kubebuilder:validation:MinLength=1
// +kubebuilder:validation:MaxLength=190
// +kubebuilder:validation:Pattern=`^[^\x00-\x1f\x7f-\x9f]+$`
type TransportName string

// RedeliverySpec describes the workers of all transports.
type RedeliverySpec struct {
	// maxDowntime is the longest worker outage, including the time to drain the backlog. Nothing
	// checks this value against a broker. Default: 24h.
	// +optional
	// +default="24h"
	MaxDowntime *Duration `json:"maxDowntime,omitempty"`
	// lostAcks is the number of lost acknowledgements that the window allows for, per message and
	// transport. Default: 1.
	// +optional
	// +default=1
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=1000
	LostAcks int32 `json:"lostAcks,omitempty"`
	// maxHandlerTime is the longest time from receiving a message to finishing its handling. It
	// includes any stall before the worker checks the inbox. Default: 60s.
	// +optional
	// +default="60s"
	MaxHandlerTime *Duration `json:"maxHandlerTime,omitempty"`
	// maxWorkerHang is the longest time until a hung or disconnected worker is killed. Default: 2h.
	// +optional
	// +default="2h"
	MaxWorkerHang *Duration `json:"maxWorkerHang,omitempty"`
}

// Transport declares one transport.
//
// +kubebuilder:validation:XValidation:rule="!(self.name in ['messaginginbox.drill', 'messaginginbox.lease'])",fieldPath=".name",message="this name is reserved for the operator"
// +kubebuilder:validation:XValidation:rule="!has(self.redelivery) || !has(self.redelivery.redeliverTimeout) || self.type in ['doctrine', 'redis', 'mongodb', 'ampSQL']",fieldPath=".redelivery.redeliverTimeout",message="requires type doctrine, redis, mongodb or ampSQL"
// +kubebuilder:validation:XValidation:rule="!has(self.redelivery) || !has(self.redelivery.checkDelayedInterval) || self.type == 'doctrine'",fieldPath=".redelivery.checkDelayedInterval",message="requires type doctrine"
// +kubebuilder:validation:XValidation:rule="!has(self.redelivery) || !has(self.redelivery.claimInterval) || self.type == 'redis'",fieldPath=".redelivery.claimInterval",message="requires type redis"
// +kubebuilder:validation:XValidation:rule="!has(self.redelivery) || !has(self.redelivery.maxPending) || self.type == 'redis'",fieldPath=".redelivery.maxPending",message="requires type redis"
// +kubebuilder:validation:XValidation:rule="!has(self.redelivery) || !has(self.redelivery.consumerTimeout) || self.type == 'amqp'",fieldPath=".redelivery.consumerTimeout",message="requires type amqp"
// +kubebuilder:validation:XValidation:rule="!has(self.redelivery) || !has(self.redelivery.heartbeat) || self.type == 'amqp'",fieldPath=".redelivery.heartbeat",message="requires type amqp"
// +kubebuilder:validation:XValidation:rule="!has(self.redelivery) || !has(self.redelivery.visibilityTimeout) || self.type == 'sqs'",fieldPath=".redelivery.visibilityTimeout",message="requires type sqs"
// +kubebuilder:validation:XValidation:rule="!has(self.redelivery) || !has(self.redelivery.ttr) || self.type == 'beanstalkd'",fieldPath=".redelivery.ttr",message="requires type beanstalkd"
// +kubebuilder:validation:XValidation:rule="!has(self.queue) || self.type in ['doctrine', 'redis']",fieldPath=".queue",message="only Doctrine and Redis queues can be scanned: remove queue"
// +kubebuilder:validation:XValidation:rule="!has(self.queue) || has(self.queue.secretRef) || self.type != 'redis'",fieldPath=".queue.secretRef",message="is required for a Redis queue"
type Transport struct {
	// name of the transport, as in the application's configuration.
	// +required
	Name TransportName `json:"name"`

	// type of the transport. The window of a custom transport is unbounded without redelivery.window.
	// +required
	Type TransportType `json:"type"`

	// inbox declares whether the application records this transport's handled messages. Default: true.
	// +optional
	// +default=true
	Inbox *bool `json:"inbox,omitempty"`

	// batchHandlers declares that this transport uses batch handlers. Symfony does not record their
	// messages, and the inbox's transaction can lose their work, so use a transport without an inbox.
	// +optional
	BatchHandlers bool `json:"batchHandlers,omitempty"`

	// outbox is the transport that stores this transport's messages in the sender's transaction
	// until a relay publishes them.
	// +optional
	Outbox TransportName `json:"outbox,omitempty"`

	// failureTransport receives messages whose retries are exhausted. It can have its own
	// failureTransport, in which case the window covers the whole chain.
	// +optional
	FailureTransport TransportName `json:"failureTransport,omitempty"`

	// dispatchesAfterCurrentBus lists the transports to which this transport's handlers dispatch
	// with DispatchAfterCurrentBusStamp. Each needs an outbox.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=32
	DispatchesAfterCurrentBus []TransportName `json:"dispatchesAfterCurrentBus,omitempty"`

	// redelivery holds the settings that determine how late a message can be redelivered.
	// +optional
	Redelivery *TransportRedelivery `json:"redelivery,omitempty"`

	// scan set to false switches off renewal for this transport; a failure transport then needs
	// redelivery.maxAge. By default, runs scan each doctrine failure transport and outbox, each redis
	// transport with queue.secretRef, and each doctrine transport with queue.secretRef and no inbox.
	// They also scan each queue table of the inbox's schema, and each table that queue.table names
	// without queue.secretRef.
	// +optional
	Scan *bool `json:"scan,omitempty"`

	// queue says where the messages of a doctrine or redis transport wait. Without it, a doctrine
	// transport is expected in the table messenger_messages of the inbox's database, and a redis
	// transport is not scanned.
	// +optional
	Queue *QueueSpec `json:"queue,omitempty"`
}

// TransportRedelivery holds the settings that determine how late a transport can redeliver a
// message. Defaults match those of Symfony or the broker. inbox window shows each value and
// its origin.
type TransportRedelivery struct {
	// window declares how long after handling this transport can redeliver a message, including the
	// longest downtime. Time spent in the outbox and the failure transports is added. On an outbox or
	// failure transport, window is that transport's contribution to other windows, excluding its own
	// failure transports.
	// +optional
	Window *Duration `json:"window,omitempty"`
	// redeliverTimeout is the option redeliver_timeout of a doctrine, redis, mongodb or
	// ampSQL transport. Default: 1h.
	// +optional
	RedeliverTimeout *Duration `json:"redeliverTimeout,omitempty"`
	// checkDelayedInterval is the option check_delayed_interval of a doctrine
	// transport on PostgreSQL; 0s when it polls without LISTEN. Default: 60s.
	// +optional
	CheckDelayedInterval *Duration `json:"checkDelayedInterval,omitempty"`
	// claimInterval is the option claim_interval of a redis transport. Default: 60s.
	// +optional
	ClaimInterval *Duration `json:"claimInterval,omitempty"`
	// maxPending is the maximum number of pending entries of a redis consumer group. It affects the
	// window because a worker claims only the oldest entry in each claimInterval. Default: 100.
	// +optional
	// +kubebuilder:validation:Minimum=1
	MaxPending *int32 `json:"maxPending,omitempty"`
	// consumerTimeout is RabbitMQ's consumer_timeout. Default: 30m.
	// +optional
	ConsumerTimeout *Duration `json:"consumerTimeout,omitempty"`
	// heartbeat is the option heartbeat of an amqp transport; 0s means none. Default: 0s.
	// +optional
	Heartbeat *Duration `json:"heartbeat,omitempty"`
	// visibilityTimeout is the visibility timeout of an SQS queue. Default: 12h, the
	// service's maximum, because the queue's own value is not known.
	// +optional
	VisibilityTimeout *Duration `json:"visibilityTimeout,omitempty"`
	// ttr is the time to run of a beanstalkd transport. Default: 90s.
	// +optional
	TTR *Duration `json:"ttr,omitempty"`
	// retryStrategy of the transport. Default: Symfony's default strategy, or no retries for a sync
	// transport. For a sync transport with the retry option, set at least an empty strategy.
	// +optional
	RetryStrategy *RetryStrategy `json:"retryStrategy,omitempty"`
	// maxAge is the longest time from a message's first entry into this failure transport until it
	// is handled or removed, including redispatches. It is required unless the transport is scanned.
	// For a scanned transport, it covers only messages with unreadable ids.
	// +optional
	MaxAge *Duration `json:"maxAge,omitempty"`
	// replayWindow is how long after its first delivery an administrator may replay a message. Set it
	// if the broker keeps handled messages, as a dead letter queue does. Default: 0s (never).
	// +optional
	ReplayWindow *Duration `json:"replayWindow,omitempty"`
	// maxHandlerTime overrides spec.redelivery.maxHandlerTime. A failure transport uses the longest
	// value among itself and the transports that send it failed messages.
	// +optional
	MaxHandlerTime *Duration `json:"maxHandlerTime,omitempty"`
}

// RetryStrategy is the retry_strategy of a transport. Default values are those of
// Symfony: maxRetries 3, delay 1s, multiplier 2, maxDelay none, jitter 0.1.
//
// +kubebuilder:validation:XValidation:rule="!has(self.service) || !(has(self.delay) || has(self.multiplier) || has(self.maxDelay) || has(self.jitter))",message="service excludes delay, multiplier, maxDelay and jitter; use maxTotal instead"
// +kubebuilder:validation:XValidation:rule="!has(self.maxTotal) || has(self.service)",message="maxTotal requires service"
type RetryStrategy struct {
	// service is the id of a retry strategy service. The operator cannot know its delays.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Service string `json:"service,omitempty"`
	// maxTotal is the maximum total delay that the service applies to one message.
	// +optional
	MaxTotal *Duration `json:"maxTotal,omitempty"`
	// maxRetries is the number of retries after the first delivery. With service it is
	// the largest number that the service allows.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=1000000
	MaxRetries *int32 `json:"maxRetries,omitempty"`
	// delay before the first retry.
	// +optional
	Delay *Duration `json:"delay,omitempty"`
	// multiplier of the delay from one retry to the next, such as 2 or "1.5".
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:Pattern=`^[0-9]{1,4}([.][0-9]{1,20})?$`
	// +kubebuilder:validation:XValidation:rule="double(self) >= 1.0 && double(self) <= 1000.0",message="must be from 1 to 1000"
	Multiplier *intstr.IntOrString `json:"multiplier,omitempty"`
	// maxDelay caps each delay; 0s means no cap.
	// +optional
	MaxDelay *Duration `json:"maxDelay,omitempty"`
	// jitter is the fraction of each delay that is randomly added or subtracted, such as "0.1".
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:Pattern=`^[0-9]{1,4}([.][0-9]{1,20})?$`
	// +kubebuilder:validation:XValidation:rule="double(self) >= 0.0 && double(self) <= 1.0",message="must be from 0 to 1"
	Jitter *intstr.IntOrString `json:"jitter,omitempty"`
}
