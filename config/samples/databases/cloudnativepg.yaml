# CloudNativePG: the Cluster "orders" writes a URL to the key uri of orders-app.
apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata:
  name: orders
spec:
  database:
    secretRef: {name: orders-app}
    caSecretRef: {name: orders-ca}
    sslMode: verify-full
  retention:
    applicationPeriod: 365d # must equal Symfony's inbox.retention
  transports:
  - {name: async, type: doctrine, failureTransport: failed}
  - {name: failed, type: doctrine, inbox: false}
