# Zalando's operator writes only username and password. The Service has the cluster's name.
apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata:
  name: orders
spec:
  database:
    secretRef: {name: app.acid-orders.credentials.postgresql.acid.zalan.do}
    host: acid-orders
    name: app
    sslMode: require
  retention:
    applicationPeriod: 365d # must equal Symfony's inbox.retention
  transports:
  - {name: async, type: doctrine, failureTransport: failed}
  - {name: failed, type: doctrine, inbox: false}
