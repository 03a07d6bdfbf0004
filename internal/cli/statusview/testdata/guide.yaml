# The example of docs/guides/kubectl-plugin.md.
apiVersion: messaginginbox.dev/v1alpha1
kind: MessagingInbox
metadata: {name: orders, namespace: shop, generation: 1}
status:
  observedGeneration: 1
  retention: {required: 56h, applicationPeriod: 365d, pruneAfter: 7d}
  table: {rows: 308412, bytes: 47185920, oldestRecord: "2026-11-23T11:45:00Z"}
  renewal: {lastScan: "2026-11-30T11:45:00Z", deadline: "2027-11-28T04:37:00Z"}
  pruning:
    nextRun: "2026-11-30T12:45:00Z"
    lastRun:
      result: Done
      completedAt: "2026-11-30T11:45:03Z"
      duration: 412ms
      rowsDeleted: 1833
      scan:
        recordsRenewed: 1
        queues: [{source: public.messenger_messages, queue: failed, messages: 3, oldestMessage: "2026-10-21T12:00:00Z"}]
  transports:
  - {name: async, covered: true, window: 50h7m17.7s, lastRecord: "2026-11-30T11:30:00Z"}
  - {name: failed}
  conditions:
  - {type: Ready, status: "True", reason: Succeeded}
  - {type: RetentionSafe, status: "True", reason: Succeeded}
  - {type: DatabaseReachable, status: "True", reason: Succeeded}
  - {type: SchemaReady, status: "True", reason: Succeeded}
  - {type: RecordsProtected, status: "True", reason: Succeeded}
  - {type: PruningHealthy, status: "True", reason: Succeeded}
  - {type: RecordsRenewed, status: "True", reason: Succeeded}
  - {type: CoverageComplete, status: "True", reason: Succeeded}
