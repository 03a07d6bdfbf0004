# A shop that keeps its queues in PostgreSQL, beside its data: no broker at all.
#
#   printf %s "$DATABASE_URL" | kubectl create secret generic shop-database --from-file=url=/dev/stdin
#
# The deciding transport is `imports`, whose handlers may run for an hour:
#   handlers         2h           maxHandlerTime, twice
#   redelivery       2h1m2s       redeliver_timeout 2h + check_delayed_interval 60s + 2s
#   retries        3m13.7s        7.7s of delays, each of 3 retries may wait 62s for the next check
#   failure queue  49h4m15.7s     48h, then its own retries and redelivery
#   downtime        24h
#   together       77h8m31.4s, with the margin of 10 % 84h51m22.54s: 120h are safe.
apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata:
  name: shop
spec:
  database:
    urlSecretRef:
      name: shop-database
  schema:
    # The operator creates the table. Set Observe if a Doctrine migration creates it (docs/database.md).
    policy: Apply
  retention:
    period: 120h
    applicationPeriod: 168h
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
    redelivery:
      maxAge: 48h
  pruning:
    schedule: "*/30 1-5 * * *" # at night, when nobody shops
    timeZone: Europe/Berlin
    batchSize: 2000
    maxSharePercent: 15 # of the time, while others are at work
