# A shop with Doctrine transports only. Create the Secret first:
#
#   printf %s "$DATABASE_URL" | kubectl create secret generic shop-database --from-file=url=/dev/stdin
#
# The operator renews the records of failed messages, so the failure queue needs no maxAge. Run
# `inbox window -f` on this file to see the required retention.
apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata:
  name: shop
spec:
  database:
    secretRef:
      name: shop-database
  migration:
    # The operator creates the table. Set Verify if a Doctrine migration creates it (docs/guides/database.md).
    policy: Apply
  retention:
    applicationPeriod: 365d # must equal Symfony's inbox.retention
  transports:
  - name: async
    type: doctrine
    failureTransport: failed
  - name: imports
    type: doctrine
    failureTransport: failed
    redelivery:
      redeliverTimeout: 2h # longer than the longest import
      maxHandlerTime: 1h
  - name: failed
    type: doctrine
    inbox: false
