apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata: {name: orders, namespace: shop, generation: 3}
status:
  observedGeneration: 3
  retention:
    required: 4d13h
    applicationPeriod: 7d
    pruneAfter: 8d2h
  table: {rows: 1234567, bytes: 187695104, oldestRecord: "2026-11-23T08:00:00Z"}
  renewal: {lastScan: "2026-11-30T11:45:00Z", deadline: "2026-12-05T12:00:00Z"}
  pruning:
    nextRun: "2026-11-30T12:12:00Z"
    lastRun:
      result: Done
      completedAt: "2026-11-30T11:45:03Z"
      duration: 412ms
      rowsDeleted: 1833
      scan:
        recordsRenewed: 2
        queues: [{source: public.messenger_messages, queue: failed, messages: 3, oldestMessage: "2026-10-21T12:00:00Z"}]
  transports:
  - {name: orders, covered: true, window: 4d2h46m43.4s, lastRecord: "2026-11-30T11:30:00Z"}
  - {name: failed}
  conditions:
  - {type: Ready, status: "True", reason: Succeeded, message: The inbox is ready.}
  - {type: RetentionSafe, status: "True", reason: Succeeded, message: The retention is sufficient.}
  - {type: PruningHealthy, status: "False", reason: RunFailed, message: The last run failed.}
