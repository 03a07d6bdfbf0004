# An UNSAFE retention, which the operator refuses. Create the Secret first:
#
#   printf %s "$DATABASE_URL" | kubectl create secret generic newsletter-database --from-file=url=/dev/stdin
#
# The operator cannot scan a RabbitMQ failure queue, so the retention must cover its maxAge. Seven
# days do not cover fourteen: RetentionSafe is False with reason TooShort, and nothing is pruned.
# Raise period, applicationPeriod and Symfony's inbox.retention, or move the queue to Doctrine.
apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata:
  name: newsletter
spec:
  database:
    secretRef:
      name: newsletter-database
  retention:
    period: 7d
    applicationPeriod: 7d
  transports:
  - name: newsletter
    type: amqp
    failureTransport: failed
  - name: failed
    type: amqp
    inbox: false
    redelivery:
      maxAge: 14d # two weeks
