apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata: {name: orders}
spec:
  database: {secretRef: {name: database}}
  retention: {applicationPeriod: 7d} # Symfony's default inbox.retention
  transports:
  - {name: async, type: doctrine, failureTransport: failed}
  - {name: failed, type: doctrine, inbox: false}
  redelivery: {maxHandlerTime: 1s} # keeps the demo short
