# An order service on RabbitMQ, with an outbox and a failure queue in PostgreSQL. The Secret holds
# the application's DATABASE_URL:
#
#   printf %s "$DATABASE_URL" | kubectl create secret generic order-service-database --from-file=url=/dev/stdin
#
# The operator scans both Doctrine queues and renews the records of their messages. Run
# `inbox window -f` on this file to see the required retention.
apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata:
  name: order-service
spec:
  database:
    secretRef:
      name: order-service-database
  retention:
    applicationPeriod: 365d # must equal Symfony's inbox.retention
  redelivery:
    maxDowntime: 24h # the longest expected worker outage
  transports:
  - name: orders
    type: amqp
    outbox: outbox
    failureTransport: failed
    dispatchesAfterCurrentBus: [mail]
    redelivery:
      heartbeat: 60s
      retryStrategy: # must match messenger.yaml
        maxRetries: 5
        delay: 60s
        multiplier: "2"
        jitter: "0.1"
  - name: mail
    type: amqp
    outbox: outbox
    failureTransport: failed
    redelivery:
      heartbeat: 60s
  # The outbox and the failure queue need no inbox: their messages are recorded under the name of
  # the transport that handles them.
  - name: outbox
    type: doctrine
    inbox: false
    failureTransport: failed # receives messages that the relay cannot publish
  - name: failed
    type: doctrine
    inbox: false
