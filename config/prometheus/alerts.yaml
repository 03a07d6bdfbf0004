# Alerts that a person can act on. docs/runbook.md has a section for each; the tests are
# in alerts_test.yaml (make test-alerts).
# A Prometheus that does not honor labels gives each metric its own label namespace, that of the manager, and calls
# that of the inbox exported_namespace. Elsewhere that label is empty. So is cluster, unless one Prometheus evaluates the rules
# for several clusters: there, each can have an inbox of the same name.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: alerts
spec:
  groups:
  - name: messaginginbox
    rules:
    - alert: InboxRetentionUnsafe
      expr: messaginginbox_condition_status{condition="RetentionSafe"} == 0
      for: 5m
      labels:
        severity: critical
      annotations:
        summary: A proof of inbox {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }} can be gone before its message comes back.
        description: >-
          RetentionSafe is False. Effective retention minus required window is
          {{ with printf `messaginginbox_retention_margin_seconds{cluster=%q,namespace=%q,exported_namespace=%q,name=%q}` $labels.cluster $labels.namespace $labels.exported_namespace $labels.name | query }}{{ . | first | value | humanizeDuration }}{{ end }}.
          The operator prunes nothing meanwhile, but an application that prunes by itself does.
          kubectl -n {{ or $labels.exported_namespace $labels.namespace }} describe inbox {{ $labels.name }} names the field to change.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxretentionunsafe
    - alert: InboxUnprotected
      # SchemaReady is False also while the operator may not look at the table: then nothing is known to be wrong with it.
      expr: >-
        messaginginbox_condition_status{condition=~"TransactionShared|ContractProven"} == 0
        or (messaginginbox_condition_status{condition="SchemaReady"} == 0 unless on (cluster, namespace, exported_namespace, name) messaginginbox_schema_inspected == 0)
      for: 5m
      labels:
        severity: critical
      annotations:
        summary: Inbox {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }} may not recognise a message that comes back.
        description: >-
          {{ $labels.condition }} has been False for 5 minutes. Messages may be handled twice right now, or consumers may fail.
          kubectl -n {{ or $labels.exported_namespace $labels.namespace }} describe inbox {{ $labels.name }} has the cause and what to do.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxunprotected
    - alert: InboxProofsLost
      expr: messaginginbox_lost_proofs_until_timestamp_seconds > time()
      labels:
        severity: critical
      annotations:
        summary: Proofs of inbox {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }} are gone whose messages can still come back.
        description: >-
          Until {{ $value | humanizeTimestamp }} a message that comes back can be handled twice. Pause the consumers;
          kubectl -n {{ or $labels.exported_namespace $labels.namespace }} describe inbox {{ $labels.name }} says which, and which messages it is about.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxproofslost
    - alert: InboxForeignPurge
      expr: messaginginbox_observed_retention_seconds < on (cluster, namespace, exported_namespace, name) messaginginbox_retention_effective_seconds
      labels:
        severity: critical
      annotations:
        summary: Somebody else deletes proofs of inbox {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }} before their time.
        description: >-
          Records vanish when they are at most {{ $value | humanizeDuration }} old; the retention is
          {{ with printf `messaginginbox_retention_effective_seconds{cluster=%q,namespace=%q,exported_namespace=%q,name=%q}` $labels.cluster $labels.namespace $labels.exported_namespace $labels.name | query }}{{ . | first | value | humanizeDuration }}{{ end }}.
          Nearly always it is the application's own purge.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxforeignpurge
    - alert: InboxForeignDeletes
      expr: >-
        increase(messaginginbox_foreign_deleted_rows_total[6h]) > 0
        unless on (cluster, namespace, exported_namespace, name) messaginginbox_retention_application_seconds
        unless on (cluster, namespace, exported_namespace, name) messaginginbox_observed_retention_seconds
      for: 1h
      labels:
        severity: warning
      annotations:
        summary: Somebody else deletes records of inbox {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }}.
        description: >-
          About {{ $value | humanize }} records in 6 hours were deleted by others than the operator. None was seen to be
          too young yet. If the application prunes, declare its retention in spec.retention.applicationPeriod.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxforeigndeletes
    - alert: InboxFailedMessageOld
      expr: messaginginbox_failure_oldest_message_age_seconds > 0.8 * messaginginbox_failure_max_age_seconds
      for: 10m
      labels:
        severity: warning
      annotations:
        summary: A failed message of inbox {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }} is close to the end of its time.
        description: >-
          The oldest message of failure transport {{ $labels.transport }} is {{ $value | humanizeDuration }} old; its proof is kept for a maxAge of
          {{ with printf `messaginginbox_failure_max_age_seconds{cluster=%q,namespace=%q,exported_namespace=%q,name=%q,transport=%q}` $labels.cluster $labels.namespace $labels.exported_namespace $labels.name $labels.transport | query }}{{ . | first | value | humanizeDuration }}{{ end }}.
          Retry it or remove it before then.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxfailedmessageold
    - alert: InboxOutboxStuck
      expr: >-
        messaginginbox_outbox_oldest_message_age_seconds > 1800
        or messaginginbox_outbox_stuck_messages > 0
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: Messages do not leave the outbox {{ $labels.transport }} of inbox {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }}.
        description: >-
          {{ with printf `messaginginbox_outbox_pending_messages{cluster=%q,namespace=%q,exported_namespace=%q,name=%q,transport=%q}` $labels.cluster $labels.namespace $labels.exported_namespace $labels.name $labels.transport | query }}{{ . | first | value | humanize }}{{ end }} messages wait,
          {{ with printf `messaginginbox_outbox_stuck_messages{cluster=%q,namespace=%q,exported_namespace=%q,name=%q,transport=%q}` $labels.cluster $labels.namespace $labels.exported_namespace $labels.name $labels.transport | query }}{{ . | first | value | humanize }}{{ end }} are stuck
          and the oldest is {{ with printf `messaginginbox_outbox_oldest_message_age_seconds{cluster=%q,namespace=%q,exported_namespace=%q,name=%q,transport=%q}` $labels.cluster $labels.namespace $labels.exported_namespace $labels.name $labels.transport | query }}{{ . | first | value | humanizeDuration }}{{ end }} old.
          Look whether its relay runs.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxoutboxstuck
    - alert: InboxPruningFails
      expr: >-
        messaginginbox_condition_status{condition="PruningHealthy"} == 0
        unless on (cluster, namespace, exported_namespace, name) messaginginbox_condition_status{condition="RetentionSafe"} == 0
        unless on (cluster, namespace, exported_namespace, name) (messaginginbox_condition_status{condition="SchemaReady"} == 0 unless on (cluster, namespace, exported_namespace, name) messaginginbox_schema_inspected == 0)
      for: 1h
      labels:
        severity: warning
      annotations:
        summary: Inbox {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }} is not pruned.
        description: >-
          PruningHealthy has been False for an hour; the table is
          {{ with printf `messaginginbox_table_size_bytes{cluster=%q,namespace=%q,exported_namespace=%q,name=%q}` $labels.cluster $labels.namespace $labels.exported_namespace $labels.name | query }}{{ . | first | value | humanize1024 }}B{{ end }} large and grows.
          No proof is lost by that. kubectl -n {{ or $labels.exported_namespace $labels.namespace }} describe inbox {{ $labels.name }} has the cause.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxpruningfails
    - alert: InboxPruningBehind
      # The last run counts with the retention that it had itself: a shorter one of now is for the next run.
      expr: >-
        messaginginbox_prune_last_cutoff_timestamp_seconds - on (cluster, namespace, exported_namespace, name) messaginginbox_table_oldest_record_timestamp_seconds > 21600
        and on (cluster, namespace, exported_namespace, name) messaginginbox_prune_next_run_timestamp_seconds
      for: 1h
      labels:
        severity: warning
      annotations:
        summary: Pruning of inbox {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }} is behind.
        description: >-
          When the last run began, the oldest record had been expired for {{ $value | humanizeDuration }}, and it is still there. If the last runs ended at
          their time limit, raise spec.pruning.maxDuration or run more often.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxpruningbehind
    - alert: InboxTableOutgrowsLimit
      expr: >-
        (messaginginbox_table_projected_size_bytes > on (cluster, namespace, exported_namespace, name) messaginginbox_table_max_size_bytes)
        or (messaginginbox_table_size_bytes > on (cluster, namespace, exported_namespace, name) messaginginbox_table_max_size_bytes)
      for: 1h
      labels:
        severity: warning
      annotations:
        summary: The table of inbox {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }} outgrows its limit.
        description: >-
          It reaches {{ $value | humanize1024 }}B at its present growth and retention; spec.retention.maxTableSize is
          {{ with printf `messaginginbox_table_max_size_bytes{cluster=%q,namespace=%q,exported_namespace=%q,name=%q}` $labels.cluster $labels.namespace $labels.exported_namespace $labels.name | query }}{{ . | first | value | humanize1024 }}B{{ end }}.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxtableoutgrowslimit
    - alert: InboxTablePastProjection
      expr: >-
        messaginginbox_table_size_bytes > 2 * messaginginbox_table_projected_size_bytes
        and messaginginbox_table_size_bytes > 1073741824
      for: 6h
      labels:
        severity: warning
      annotations:
        summary: The table of inbox {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }} is much larger than its traffic explains.
        description: >-
          It has {{ $value | humanize1024 }}B; its growth and retention explain
          {{ with printf `messaginginbox_table_projected_size_bytes{cluster=%q,namespace=%q,exported_namespace=%q,name=%q}` $labels.cluster $labels.namespace $labels.exported_namespace $labels.name | query }}{{ . | first | value | humanize1024 }}B{{ end }}.
          Either it is not pruned, or vacuum cannot free what is.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxtablepastprojection
    - alert: InboxProbeBlind
      expr: messaginginbox_transport_observed == 0
      for: 30m
      labels:
        severity: warning
      annotations:
        summary: The operator cannot look at transport {{ $labels.transport }} of inbox {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }}.
        description: >-
          Looks have failed for half an hour: what waits in the transport, and whether it fits the declared window, is not known.
          The condition TransportsObserved has the cause.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxprobeblind
    - alert: InboxDatabaseUnreachable
      expr: messaginginbox_condition_status{condition="DatabaseReachable"} == 0
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: The operator cannot reach the database of inbox {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }}.
        description: >-
          DatabaseReachable has been False for 15 minutes: nothing is pruned or watched.
          kubectl -n {{ or $labels.exported_namespace $labels.namespace }} describe inbox {{ $labels.name }} has the cause.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxdatabaseunreachable
    - alert: InboxOperatorDown
      # A manager that is ended again and again, by its memory limit for example, leads for a moment each time, and is never absent for long.
      expr: >-
        absent(leader_election_master_status{name=~"manager.messaginginbox.dev.*"} == 1)
        or sum_over_time((max(leader_election_master_status{name=~"manager.messaginginbox.dev.*"}) == bool 1)[10m:1m]) < 5
      for: 10m
      labels:
        severity: warning
      annotations:
        summary: No messaging inbox operator is at work, or Prometheus does not see it.
        description: >-
          For 10 minutes, Prometheus has had no metrics of a leading manager, or only now and then. Nothing is pruned or watched, and no other alert about an
          inbox can fire. Look at the Deployment messaging-inbox-manager and its restarts, and at its target in Prometheus.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxoperatordown
