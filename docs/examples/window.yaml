apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata: {name: shop}
spec:
  database: {urlSecretRef: {name: database}}
  retention: {period: 360h, applicationPeriod: 360h}
  transports:
  - {name: orders, type: doctrine, failureTransport: failed}
  - {name: failed, type: doctrine, inbox: false, scan: false, redelivery: {maxAge: 264h}}
