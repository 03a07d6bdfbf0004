# Crunchy PGO: the PostgresCluster "orders" writes a URL to the key uri of each user's Secret.
apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata:
  name: orders
spec:
  database:
    secretRef: {name: orders-pguser-app}
    caSecretRef: {name: orders-cluster-cert}
    sslMode: verify-full
  retention:
    applicationPeriod: 365d # must equal Symfony's inbox.retention
  transports:
  - {name: async, type: doctrine, failureTransport: failed}
  - {name: failed, type: doctrine, inbox: false}
