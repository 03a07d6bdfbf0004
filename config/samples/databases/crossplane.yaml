# Crossplane: a connection Secret has endpoint, port, username and password, but no database.
# Store the provider's CA bundle under the key ca.crt of rds-ca.
apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata:
  name: orders
spec:
  database:
    secretRef: {name: orders-connection}
    name: app
    caSecretRef: {name: rds-ca}
    sslMode: verify-full
  retention:
    applicationPeriod: 365d # must equal Symfony's inbox.retention
  transports:
  - {name: async, type: doctrine, failureTransport: failed}
  - {name: failed, type: doctrine, inbox: false}
