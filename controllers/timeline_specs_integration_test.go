//go:build integration

package controllers

// The applications of the timelines. A period of three days lets the operator find
// records to delete although a timeline runs it only once a day.
const (
	threeDays = "\n  retention: {period: 72h}"
	rabbitMQ  = "transports: [{name: orders, type: amqp}, {name: mail, type: amqp}]" + threeDays

	failureQueue         = "{name: failed, type: doctrine, inbox: false}"
	doctrineMail         = "{name: mail, type: doctrine, failureTransport: failed}, "
	mixedTransports      = "{name: orders, type: amqp, failureTransport: failed}, {name: mail, type: amqp, failureTransport: failed}, " + failureQueue
	rabbitMQWithDoctrine = "transports: [" + mixedTransports + "]" + threeDays
	allDefaults          = "transports: [{name: orders, type: doctrine, failureTransport: failed}, " + doctrineMail + failureQueue + "]"
	doctrineOnly         = allDefaults + threeDays
	namedWorkQueue       = "transports: [{name: orders, type: doctrine, failureTransport: failed, queue: {name: orders}}, " +
		doctrineMail + failureQueue + "]" + threeDays

	// withNewsletter adds a transport to rabbitMQ, with the retention that the operator advises for it.
	withNewsletter = `transports:
  - {name: orders, type: amqp}
  - {name: mail, type: amqp}
  - {name: newsletter, type: amqp, failureTransport: parked}
  - {name: parked, type: amqp, inbox: false, redelivery: {maxAge: 336h}}
  retention: {period: 402h, applicationPeriod: 402h}`
)
