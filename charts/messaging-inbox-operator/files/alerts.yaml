# docs/guides/runbook.md has a section for each alert. The tests are in alerts_test.yaml (make test-alerts).
# Without honor_labels, namespace is the manager's namespace and exported_namespace is the inbox's.
# The cluster label distinguishes inboxes if one Prometheus evaluates the rules for several clusters.
# To survive a restart of the manager, the alerts of a resource drop the pod's labels, and keep firing
# while no pod reports the resource.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: alerts
spec:
  groups:
  - name: messaginginbox
    rules:
    - alert: InboxRetentionUnsafe
      expr: |-
        max by (cluster, namespace, exported_namespace, name, condition) (
          messaginginbox_condition_status{condition="RetentionSafe"} == 0
        )
      for: 5m
      keep_firing_for: 10m
      labels:
        severity: critical
      annotations:
        summary: >-
          Records of inbox {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }} can be deleted before
          their messages are redelivered.
        description: >-
          RetentionSafe is False: a message that is redelivered late may find no record, and be handled twice.
          The operator has stopped deleting records, but Symfony still deletes them after inbox.retention.
          For the field to change, run:
          kubectl inbox status -n {{ or $labels.exported_namespace $labels.namespace }} {{ $labels.name }}
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxretentionunsafe
    - alert: InboxUnprotected
      # SchemaReady is also False if the table cannot be inspected, which does not mean that it is broken.
      expr: |-
        max by (cluster, namespace, exported_namespace, name, condition) (
          messaginginbox_condition_status{condition="TransactionShared"} == 0
          or (messaginginbox_condition_status{condition="SchemaReady"} == 0
            unless on (cluster, namespace, exported_namespace, name) messaginginbox_schema_inspected == 0)
        )
      for: 5m
      keep_firing_for: 10m
      labels:
        severity: critical
      annotations:
        summary: Inbox {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }} may not detect redelivered messages.
        description: >-
          {{ $labels.condition }} has been False for 5 minutes. Messages may be handled twice right now, or workers may fail.
          For the cause, run:
          kubectl inbox status -n {{ or $labels.exported_namespace $labels.namespace }} {{ $labels.name }}
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxunprotected
    - alert: InboxRecordsAtRisk
      # InboxRenewalDue covers RenewalOverdue.
      expr: |-
        max by (cluster, namespace, exported_namespace, name, reason) (
          messaginginbox_warning{severity="critical",reason!="RenewalOverdue"}
        )
      for: 15m # a database that is reset and migrated again does not alert
      keep_firing_for: 10m
      labels:
        severity: critical
      annotations:
        summary: >-
          Messages of inbox {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }} can be handled twice
          ({{ $labels.reason }}).
        description: >-
          The inbox has the critical warning {{ $labels.reason }}.
          For what happened and what to do, run:
          kubectl inbox status -n {{ or $labels.exported_namespace $labels.namespace }} {{ $labels.name }}
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxrecordsatrisk
    - alert: InboxWarning
      expr: |-
        max by (cluster, namespace, exported_namespace, name, reason) (messaginginbox_warning{severity="warning"})
      for: 15m
      keep_firing_for: 10m
      labels:
        severity: warning
      annotations:
        summary: Inbox {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }} has a warning ({{ $labels.reason }}).
        description: >-
          The inbox has the warning {{ $labels.reason }}.
          For what happened and what to do, run:
          kubectl inbox status -n {{ or $labels.exported_namespace $labels.namespace }} {{ $labels.name }}
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxwarning
    - alert: InboxOutboxStuck
      # The age changes only with a scan, so waiting would add no evidence.
      expr: |-
        max by (cluster, namespace, exported_namespace, name, transport) (
          messaginginbox_outbox_oldest_message_age_seconds >= 1800
        )
      keep_firing_for: 10m
      labels:
        severity: warning
      annotations:
        summary: >-
          Messages do not leave the outbox {{ $labels.transport }} of inbox
          {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }}.
        description: >-
          At the last scan, the oldest message was {{ $value | humanizeDuration }} overdue{{ with printf
          `messaginginbox_outbox_pending_messages{cluster=%q,namespace=%q,exported_namespace=%q,name=%q,transport=%q}`
          $labels.cluster $labels.namespace $labels.exported_namespace $labels.name $labels.transport | query
          }} ({{ . | first | value | humanize }} waiting){{ end }}.
          Check that the relay is running. To scan again, run:
          kubectl inbox prune --now -n {{ or $labels.exported_namespace $labels.namespace }} {{ $labels.name }}
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxoutboxstuck
    - alert: InboxPruningFails
      # Excludes the causes that have their own alert.
      expr: |-
        max by (cluster, namespace, exported_namespace, name, condition) (
          messaginginbox_condition_status{condition="PruningHealthy"} == 0
        )
        unless on (cluster, namespace, exported_namespace, name) (
          messaginginbox_condition_status{condition="RetentionSafe"} == 0
          or (messaginginbox_condition_status{condition="SchemaReady"} == 0
            unless on (cluster, namespace, exported_namespace, name) messaginginbox_schema_inspected == 0)
        )
      for: 90m # one failed hourly run does not alert
      keep_firing_for: 10m
      labels:
        severity: warning
      annotations:
        summary: Inbox {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }} is not pruned.
        description: >-
          PruningHealthy has been False for 90 minutes; the table is
          {{ with printf `messaginginbox_table_size_bytes{cluster=%q,namespace=%q,exported_namespace=%q,name=%q}`
          $labels.cluster $labels.namespace $labels.exported_namespace $labels.name | query
          }}{{ . | first | value | humanize1024 }}B{{ end }} and growing.
          For the cause, run:
          kubectl inbox status -n {{ or $labels.exported_namespace $labels.namespace }} {{ $labels.name }} -o wide
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxpruningfails
    - alert: InboxPruningBehind
      # The first clause uses the last run's cutoff, so that a hold or a shortened retention does not fire it.
      # With the default period, it fires before Symfony's garbage collection takes over after six hours.
      # The oldest record can be read just before a run ends. The next reconcile corrects that within the hour.
      # The second clause reports a lasting hold, and excludes the causes that have their own alert.
      # One run that reports it may only have started its marks. So a run must still report it a day later,
      # or it must begin three times within eight days, over more than three days, while old records remain.
      expr: |-
        max by (cluster, namespace, exported_namespace, name) (
          (
            messaginginbox_prune_last_cutoff_timestamp_seconds - messaginginbox_table_oldest_record_timestamp_seconds > 10800
            and messaginginbox_prune_next_run_timestamp_seconds
          ) or (
            (
              messaginginbox_prune_last_end_timestamp_seconds - messaginginbox_prune_behind_since_timestamp_seconds >= 86400
              or (
                max_over_time(max by (cluster, namespace, exported_namespace, name) (
                  max_over_time(messaginginbox_prune_behind_since_timestamp_seconds[1h]))[8d:1h])
                - min_over_time(max by (cluster, namespace, exported_namespace, name) (
                  max_over_time(messaginginbox_prune_behind_since_timestamp_seconds[1h]))[8d:1h]) > 3 * 86400
                and changes(max by (cluster, namespace, exported_namespace, name) (
                  max_over_time(messaginginbox_prune_behind_since_timestamp_seconds[1h]))[8d:1h]) >= 2
                and on (cluster, namespace, exported_namespace, name) (
                  time() - messaginginbox_table_oldest_record_timestamp_seconds
                    > messaginginbox_retention_prune_after_seconds + 7 * 86400
                  and messaginginbox_prune_next_run_timestamp_seconds
                )
              )
            )
            unless on (cluster, namespace, exported_namespace, name) (
              messaginginbox_condition_status{condition=~"RetentionSafe|DatabaseReachable|PruningHealthy|RecordsRenewed"} == 0
              or (messaginginbox_condition_status{condition="SchemaReady"} == 0
                unless on (cluster, namespace, exported_namespace, name) messaginginbox_schema_inspected == 0)
              or messaginginbox_warning{reason="UnreadableMessages"}
            )
          )
        )
      for: 1h
      keep_firing_for: 10m
      labels:
        severity: warning
      annotations:
        summary: Pruning of inbox {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }} is behind.
        description: >-
          The table has had expired records for at least {{ $value | humanizeDuration }}.
          For the cause, run:
          kubectl inbox status -n {{ or $labels.exported_namespace $labels.namespace }} {{ $labels.name }} -o wide
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxpruningbehind
    - alert: InboxTransportUndeclared
      # The day is in the expression, because a restart of the manager would reset a "for" of that length.
      expr: |-
        max by (cluster, namespace, exported_namespace, name) (
          time() - messaginginbox_undeclared_records_since_timestamp_seconds > 86400
        )
      for: 15m
      keep_firing_for: 10m
      labels:
        severity: warning
      annotations:
        summary: Inbox {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }} has records of an undeclared transport.
        description: >-
          For over a day, the table has had recent records of a transport that is not in spec.transports. The operator never
          prunes them, and does not check that they are kept long enough.
          For the transport's name, run:
          kubectl inbox status -n {{ or $labels.exported_namespace $labels.namespace }} {{ $labels.name }}
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxtransportundeclared
    - alert: InboxDatabaseUnreachable
      expr: |-
        max by (cluster, namespace, exported_namespace, name, condition) (
          messaginginbox_condition_status{condition="DatabaseReachable"} == 0
        )
      for: 15m
      keep_firing_for: 10m
      labels:
        severity: warning
      annotations:
        summary: The operator cannot reach the database of inbox {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }}.
        description: >-
          DatabaseReachable has been False for 15 minutes: nothing is renewed, pruned or monitored.
          For the cause, run:
          kubectl inbox status -n {{ or $labels.exported_namespace $labels.namespace }} {{ $labels.name }}
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxdatabaseunreachable
    - alert: InboxRenewalFails
      expr: |-
        max by (cluster, namespace, exported_namespace, name, condition) (
          messaginginbox_condition_status{condition="RecordsRenewed"} == 0
        )
      for: 90m # one failed hourly scan does not alert
      keep_firing_for: 10m
      labels:
        severity: warning
      annotations:
        summary: Renewal of inbox {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }} is failing.
        description: >-
          RecordsRenewed has been False for 90 minutes. If that lasts, Symfony deletes the records of messages that
          wait in a queue, and a retry can handle a message twice.
          For the cause and the deadline, run:
          kubectl inbox status -n {{ or $labels.exported_namespace $labels.namespace }} {{ $labels.name }}
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxrenewalfails
    - alert: InboxRenewalDue
      # The deadline can be close although scans keep to their schedule, so the first clause waits
      # until a scan is overdue. The deadline is only as true as applicationPeriod, so the second
      # clause trusts no declaration. It excludes a broken table, for which InboxUnprotected pages.
      expr: |-
        max by (cluster, namespace, exported_namespace, name) (
          (
            messaginginbox_renewal_deadline_timestamp_seconds < time() + 48 * 3600
            unless time() - messaginginbox_renewal_last_scan_timestamp_seconds <= messaginginbox_renewal_interval_seconds
          ) or (
            (messaginginbox_renewal_last_scan_timestamp_seconds or messaginginbox_renewal_pending_since_timestamp_seconds)
              < time() - 72 * 3600
            unless ignoring (condition) (messaginginbox_condition_status{condition="SchemaReady"} == 0
              and ignoring (condition) messaginginbox_schema_inspected == 1)
          )
        )
      for: 15m
      keep_firing_for: 10m
      labels:
        severity: critical
      annotations:
        summary: The records of inbox {{ or $labels.exported_namespace $labels.namespace }}/{{ $labels.name }} are not being renewed.
        description: >-
          The operator renews the records of messages that wait in a queue, so that Symfony does not delete them.
          It has not done so for 72 hours, or has less than 48 hours left to do so. Without its record, a retried
          message can be handled twice.
          For the cause, read the condition RecordsRenewed in the output of:
          kubectl inbox status -n {{ or $labels.exported_namespace $labels.namespace }} {{ $labels.name }} -o wide
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxrenewaldue
    # The next two alerts count the leaders, and expect 1. Raise that number for each further shard or
    # cluster; the Helm chart does so for its shards. In a crash loop, a manager leads briefly after each
    # restart, so a leader counts only after five minutes.
    # For a single namespace, the chart and config/namespaced/own-leader fill in the namespace matchers.
    - alert: InboxOperatorDown
      expr: |-
        (count(
          max by (cluster, name) (leader_election_master_status{name=~"manager.messaginginbox.dev.*",namespace=~".*"}) == 1
          and sum_over_time(max by (cluster, name) (
            leader_election_master_status{name=~"manager.messaginginbox.dev.*",namespace=~".*"})[10m:1m]) >= 5
        ) or vector(0)) < 1
      for: 10m
      labels:
        severity: warning
      annotations:
        summary: A messaging inbox operator is not running, or Prometheus cannot scrape it.
        description: >-
          For 10 minutes, no pod of the operator has stayed up as the leader, so nothing is renewed, pruned or monitored.
          Check the Deployment messaging-inbox-manager and its Prometheus target.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxoperatordown
    - alert: InboxOperatorGone
      # The deadlines disappear with the manager. This alert needs no earlier sample, so it never expires.
      expr: |-
        (count(
          max by (cluster, name) (leader_election_master_status{name=~"manager.messaginginbox.dev.*",namespace=~".*"}) == 1
          and sum_over_time(max by (cluster, name) (
            leader_election_master_status{name=~"manager.messaginginbox.dev.*",namespace=~".*"})[10m:1m]) >= 5
        ) or vector(0)) < 1
      for: 24h
      labels:
        severity: critical
      annotations:
        summary: A messaging inbox operator has been down for 24 hours, or Prometheus cannot scrape it.
        description: >-
          Without the operator, Symfony will delete the records of messages that wait in a queue, and a retry can then
          handle a message twice.
          Check the Deployment messaging-inbox-manager and its Prometheus target.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxoperatorgone
