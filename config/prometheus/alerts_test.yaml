# promtool unit tests of alerts.yaml: for each alert a case that fires, with the very text
# that a person reads, and one that stays silent. A list of alerts is all that fire, so the
# resources of a test that are not in it stay silent. Run by make test-alerts.
rule_files:
- alerts.yaml
evaluation_interval: 1m
tests:
- name: a retention that does not cover the window, one that does, one that nobody knows
  interval: 1m
  input_series:
  - series: messaginginbox_condition_status{namespace="shop",name="safe",condition="RetentionSafe"}
    values: 1x10
  - series: messaginginbox_condition_status{namespace="shop",name="unknown",condition="RetentionSafe"}
    values: -1x10
  - series: messaginginbox_condition_status{namespace="shop",name="orders",condition="RetentionSafe"}
    values: 1 0x9
  - series: messaginginbox_retention_margin_seconds{namespace="shop",name="orders"}
    values: -7200x10
  - series: messaginginbox_condition_status{namespace="shop",name="orders",condition="PruningHealthy"}
    values: 0x120
  alert_rule_test:
  - alertname: InboxRetentionUnsafe
    eval_time: 5m
    exp_alerts: []
  - alertname: InboxRetentionUnsafe
    eval_time: 6m
    exp_alerts:
    - exp_labels: {severity: critical, namespace: shop, name: orders, condition: RetentionSafe}
      exp_annotations:
        summary: A proof of inbox shop/orders can be gone before its message comes back.
        description: >-
          RetentionSafe is False. Effective retention minus required window is -2h 0m 0s. The operator prunes nothing meanwhile,
          but an application that prunes by itself does. kubectl -n shop describe inbox orders names the field to change.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxretentionunsafe

- name: an inbox that recognises no message, one that does, two of which nobody knows, one that was broken for a moment
  interval: 1m
  input_series:
  - series: messaginginbox_condition_status{namespace="shop",name="orders",condition="SchemaReady"}
    values: 1 0x20
  - series: messaginginbox_condition_status{namespace="shop",name="orders",condition="TransactionShared"}
    values: 1 -1x20
  - series: messaginginbox_condition_status{namespace="shop",name="billing",condition="SchemaReady"}
    values: 1x20
  - series: messaginginbox_condition_status{namespace="shop",name="billing",condition="TransactionShared"}
    values: 1 0x20
  - series: messaginginbox_condition_status{namespace="shop",name="billing",condition="ContractProven"}
    values: 1 0x20
  - series: messaginginbox_condition_status{namespace="shop",name="unknown",condition="SchemaReady"}
    values: -1x20
  - series: messaginginbox_condition_status{namespace="shop",name="unknown",condition="TransactionShared"}
    values: -1x20
  - series: messaginginbox_condition_status{namespace="shop",name="unknown",condition="ContractProven"}
    values: -1x20
  - series: messaginginbox_condition_status{namespace="shop",name="moment",condition="SchemaReady"}
    values: 1 0x3 1x20
  - series: messaginginbox_schema_inspected{namespace="shop",name="orders"}
    values: 1x20
  - series: messaginginbox_condition_status{namespace="shop",name="unseen",condition="SchemaReady"}
    values: 0x20
  - series: messaginginbox_schema_inspected{namespace="shop",name="unseen"}
    values: 0x20
  alert_rule_test:
  - alertname: InboxUnprotected
    eval_time: 5m
    exp_alerts: []
  - alertname: InboxUnprotected
    eval_time: 6m
    exp_alerts:
    - exp_labels: {severity: critical, namespace: shop, name: orders, condition: SchemaReady}
      exp_annotations:
        summary: Inbox shop/orders may not recognise a message that comes back.
        description: >-
          SchemaReady has been False for 5 minutes. Messages may be handled twice right now, or consumers may fail.
          kubectl -n shop describe inbox orders has the cause and what to do.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxunprotected
    - exp_labels: {severity: critical, namespace: shop, name: billing, condition: TransactionShared}
      exp_annotations:
        summary: Inbox shop/billing may not recognise a message that comes back.
        description: >-
          TransactionShared has been False for 5 minutes. Messages may be handled twice right now, or consumers may fail.
          kubectl -n shop describe inbox billing has the cause and what to do.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxunprotected
    - exp_labels: {severity: critical, namespace: shop, name: billing, condition: ContractProven}
      exp_annotations:
        summary: Inbox shop/billing may not recognise a message that comes back.
        description: >-
          ContractProven has been False for 5 minutes. Messages may be handled twice right now, or consumers may fail.
          kubectl -n shop describe inbox billing has the cause and what to do.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxunprotected

- name: proofs that are gone, until their messages can come back no more; a loss without an end, acknowledged
  interval: 1m
  input_series:
  - series: messaginginbox_lost_proofs_until_timestamp_seconds{namespace="shop",name="orders"}
    values: _x5 600x20
  - series: messaginginbox_lost_proofs_until_timestamp_seconds{namespace="shop",name="endless"}
    values: +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf stale
  alert_rule_test:
  - alertname: InboxProofsLost
    eval_time: 7m
    exp_alerts:
    - exp_labels: {severity: critical, namespace: shop, name: endless}
      exp_annotations:
        summary: Proofs of inbox shop/endless are gone whose messages can still come back.
        description: >-
          Until +Inf a message that comes back can be handled twice. Pause the consumers; kubectl -n shop describe inbox endless
          says which, and which messages it is about.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxproofslost
    - exp_labels: {severity: critical, namespace: shop, name: orders}
      exp_annotations:
        summary: Proofs of inbox shop/orders are gone whose messages can still come back.
        description: >-
          Until 1970-01-01 00:10:00 +0000 UTC a message that comes back can be handled twice. Pause the consumers; kubectl -n shop
          describe inbox orders says which, and which messages it is about.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxproofslost
  - alertname: InboxProofsLost
    eval_time: 15m
    exp_alerts: []

- name: a purge that is younger than the retention, then none
  interval: 1m
  input_series:
  - series: messaginginbox_observed_retention_seconds{namespace="shop",name="orders"}
    values: _x5 604800x5 stale
  - series: messaginginbox_retention_effective_seconds{namespace="shop",name="orders"}
    values: 1209600x20
  alert_rule_test:
  - alertname: InboxForeignPurge
    eval_time: 4m
    exp_alerts: []
  - alertname: InboxForeignPurge
    eval_time: 7m
    exp_alerts:
    - exp_labels: {severity: critical, namespace: shop, name: orders}
      exp_annotations:
        summary: Somebody else deletes proofs of inbox shop/orders before their time.
        description: >-
          Records vanish when they are at most 7d 0h 0m 0s old; the retention is 14d 0h 0m 0s. Nearly always it is the
          application's own purge.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxforeignpurge
  - alertname: InboxForeignPurge
    eval_time: 15m
    exp_alerts: []

- name: deletions by others, declared by one of two resources
  interval: 1m
  input_series:
  - series: messaginginbox_foreign_deleted_rows_total{namespace="shop",name="orders"}
    values: 0+1x400
  - series: messaginginbox_foreign_deleted_rows_total{namespace="shop",name="declared"}
    values: 0+1x400
  - series: messaginginbox_retention_application_seconds{namespace="shop",name="declared"}
    values: 604800x400
  - series: messaginginbox_foreign_deleted_rows_total{namespace="shop",name="quiet"}
    values: 7x400
  alert_rule_test:
  - alertname: InboxForeignDeletes
    eval_time: 30m
    exp_alerts: []
  - alertname: InboxForeignDeletes
    eval_time: 6h
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: orders}
      exp_annotations:
        summary: Somebody else deletes records of inbox shop/orders.
        description: >-
          About 360 records in 6 hours were deleted by others than the operator. None was seen to be too young yet. If the
          application prunes, declare its retention in spec.retention.applicationPeriod.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxforeigndeletes

- name: a failed message that grows old, and one that is young
  interval: 1m
  input_series:
  - series: messaginginbox_failure_oldest_message_age_seconds{namespace="shop",name="young",transport="failed"}
    values: 600+60x60
  - series: messaginginbox_failure_max_age_seconds{namespace="shop",name="young",transport="failed"}
    values: 86400x60
  - series: messaginginbox_failure_oldest_message_age_seconds{namespace="shop",name="orders",transport="failed"}
    values: 68000+60x60
  - series: messaginginbox_failure_max_age_seconds{namespace="shop",name="orders",transport="failed"}
    values: 86400x60
  alert_rule_test:
  - alertname: InboxFailedMessageOld
    eval_time: 18m # 69080 s: just under four fifths of a day
    exp_alerts: []
  - alertname: InboxFailedMessageOld
    eval_time: 30m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: orders, transport: failed}
      exp_annotations:
        summary: A failed message of inbox shop/orders is close to the end of its time.
        description: >-
          The oldest message of failure transport failed is 19h 23m 20s old; its proof is kept for a maxAge of 1d 0h 0m 0s. Retry
          it or remove it before then.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxfailedmessageold

- name: an outbox whose relay died, one whose relay is slow, and one that is at work
  interval: 1m
  input_series:
  - series: messaginginbox_outbox_pending_messages{namespace="shop",name="late",transport="outbox"}
    values: 7000x60
  - series: messaginginbox_outbox_stuck_messages{namespace="shop",name="late",transport="outbox"}
    values: 0x60
  - series: messaginginbox_outbox_oldest_message_age_seconds{namespace="shop",name="late",transport="outbox"}
    values: 1801x60
  - series: messaginginbox_outbox_pending_messages{namespace="shop",name="orders",transport="outbox"}
    values: 40x60
  - series: messaginginbox_outbox_stuck_messages{namespace="shop",name="orders",transport="outbox"}
    values: 3x60
  - series: messaginginbox_outbox_oldest_message_age_seconds{namespace="shop",name="orders",transport="outbox"}
    values: 600+60x60
  - series: messaginginbox_outbox_pending_messages{namespace="shop",name="billing",transport="outbox"}
    values: 40x60
  - series: messaginginbox_outbox_stuck_messages{namespace="shop",name="billing",transport="outbox"}
    values: 0x60
  - series: messaginginbox_outbox_oldest_message_age_seconds{namespace="shop",name="billing",transport="outbox"}
    values: 5x60
  alert_rule_test:
  - alertname: InboxOutboxStuck
    eval_time: 14m
    exp_alerts: []
  - alertname: InboxOutboxStuck
    eval_time: 15m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: orders, transport: outbox}
      exp_annotations:
        summary: Messages do not leave the outbox outbox of inbox shop/orders.
        description: >-
          40 messages wait, 3 are stuck and the oldest is 25m 0s old. Look whether its relay runs.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxoutboxstuck
    - exp_labels: {severity: warning, namespace: shop, name: late, transport: outbox}
      exp_annotations:
        summary: Messages do not leave the outbox outbox of inbox shop/late.
        description: >-
          7k messages wait, 0 are stuck and the oldest is 30m 1s old. Look whether its relay runs.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxoutboxstuck

- name: pruning that fails, pruning that an unsafe retention or a broken table stopped, or a table that the role may not read, and pruning that works
  interval: 1m
  input_series:
  - series: messaginginbox_condition_status{namespace="shop",name="works",condition="PruningHealthy"}
    values: 1x90
  - series: messaginginbox_condition_status{namespace="shop",name="orders",condition="PruningHealthy"}
    values: 0x90
  - series: messaginginbox_condition_status{namespace="shop",name="orders",condition="RetentionSafe"}
    values: 1x90
  - series: messaginginbox_condition_status{namespace="shop",name="orders",condition="SchemaReady"}
    values: -1x90
  - series: messaginginbox_table_size_bytes{namespace="shop",name="orders"}
    values: 3221225472x90
  - series: messaginginbox_condition_status{namespace="shop",name="unsafe",condition="PruningHealthy"}
    values: 0x90
  - series: messaginginbox_condition_status{namespace="shop",name="unsafe",condition="RetentionSafe"}
    values: 0x90
  - series: messaginginbox_condition_status{namespace="shop",name="swallowed",condition="PruningHealthy"}
    values: 0x90
  - series: messaginginbox_condition_status{namespace="shop",name="swallowed",condition="RetentionSafe"}
    values: 1x90
  - series: messaginginbox_condition_status{namespace="shop",name="swallowed",condition="SchemaReady"}
    values: 0x90
  - series: messaginginbox_schema_inspected{namespace="shop",name="swallowed"}
    values: 1x90
  - series: messaginginbox_condition_status{namespace="shop",name="unseen",condition="PruningHealthy"}
    values: 0x90
  - series: messaginginbox_condition_status{namespace="shop",name="unseen",condition="SchemaReady"}
    values: 0x90
  - series: messaginginbox_schema_inspected{namespace="shop",name="unseen"}
    values: 0x90
  - series: messaginginbox_table_size_bytes{namespace="shop",name="unseen"}
    values: 1073741824x90
  alert_rule_test:
  - alertname: InboxPruningFails
    eval_time: 59m
    exp_alerts: []
  - alertname: InboxPruningFails
    eval_time: 1h
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: orders, condition: PruningHealthy}
      exp_annotations:
        summary: Inbox shop/orders is not pruned.
        description: >-
          PruningHealthy has been False for an hour; the table is 3GiB large and grows. No proof is lost by that. kubectl -n shop
          describe inbox orders has the cause.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxpruningfails
    - exp_labels: {severity: warning, namespace: shop, name: unseen, condition: PruningHealthy}
      exp_annotations:
        summary: Inbox shop/unseen is not pruned.
        description: >-
          PruningHealthy has been False for an hour; the table is 1GiB large and grows. No proof is lost by that. kubectl -n shop
          describe inbox unseen has the cause.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxpruningfails

# promtool's clock starts at 0: a record of -630000 expired 630000 - 604800 = 25200 s (7 h) before it.
- name: records that stay past their end, by accident or on purpose
  interval: 1m
  input_series:
  - series: messaginginbox_table_oldest_record_timestamp_seconds{namespace="shop",name="orders"}
    values: -630000x1500
  - series: messaginginbox_retention_kept_seconds{namespace="shop",name="orders"}
    values: 604800x1500
  - series: messaginginbox_prune_last_cutoff_timestamp_seconds{namespace="shop",name="orders"}
    values: -604800x1500
  - series: messaginginbox_prune_last_end_timestamp_seconds{namespace="shop",name="orders"}
    values: 0x1500
  - series: messaginginbox_prune_next_run_timestamp_seconds{namespace="shop",name="orders"}
    values: 900x1500
  - series: messaginginbox_table_oldest_record_timestamp_seconds{namespace="shop",name="suspended"}
    values: -630000x1500
  - series: messaginginbox_retention_kept_seconds{namespace="shop",name="suspended"}
    values: 604800x1500
  - series: messaginginbox_prune_last_cutoff_timestamp_seconds{namespace="shop",name="suspended"}
    values: -604800x1500
  - series: messaginginbox_prune_last_end_timestamp_seconds{namespace="shop",name="suspended"}
    values: 0x1500
  - series: messaginginbox_table_oldest_record_timestamp_seconds{namespace="shop",name="nightly"}
    values: -604800x1439 -518400x60
  - series: messaginginbox_retention_kept_seconds{namespace="shop",name="nightly"}
    values: 604800x1500
  - series: messaginginbox_prune_last_cutoff_timestamp_seconds{namespace="shop",name="nightly"}
    values: -604800x1439 -518400x60
  - series: messaginginbox_prune_last_end_timestamp_seconds{namespace="shop",name="nightly"}
    values: 0x1439 86400x60
  - series: messaginginbox_prune_next_run_timestamp_seconds{namespace="shop",name="nightly"}
    values: 86400x1500
  # The last run kept its records for 26 hours more; an hour later the time zone is verified.
  - series: messaginginbox_table_oldest_record_timestamp_seconds{namespace="shop",name="verified"}
    values: -698400x1500
  - series: messaginginbox_retention_kept_seconds{namespace="shop",name="verified"}
    values: 698400x59 604800x1440
  - series: messaginginbox_prune_last_cutoff_timestamp_seconds{namespace="shop",name="verified"}
    values: -698400x1500
  - series: messaginginbox_prune_last_end_timestamp_seconds{namespace="shop",name="verified"}
    values: 0x1500
  - series: messaginginbox_prune_next_run_timestamp_seconds{namespace="shop",name="verified"}
    values: 86400x1500
  alert_rule_test:
  - alertname: InboxPruningBehind
    eval_time: 59m
    exp_alerts: []
  - alertname: InboxPruningBehind
    eval_time: 1h
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: orders}
      exp_annotations:
        summary: Pruning of inbox shop/orders is behind.
        description: >-
          When the last run began, the oldest record had been expired for 7h 0m 0s, and it is still there. If the last runs ended at
          their time limit, raise spec.pruning.maxDuration or run more often.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxpruningbehind
  - alertname: InboxPruningBehind
    eval_time: 23h
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: orders}
      exp_annotations:
        summary: Pruning of inbox shop/orders is behind.
        description: >-
          When the last run began, the oldest record had been expired for 7h 0m 0s, and it is still there. If the last runs ended at
          their time limit, raise spec.pruning.maxDuration or run more often.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxpruningbehind
  - alertname: InboxPruningBehind
    eval_time: 24h59m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: orders}
      exp_annotations:
        summary: Pruning of inbox shop/orders is behind.
        description: >-
          When the last run began, the oldest record had been expired for 7h 0m 0s, and it is still there. If the last runs ended at
          their time limit, raise spec.pruning.maxDuration or run more often.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxpruningbehind

- name: a table on its way past its limit, one past it, one within
  interval: 1m
  input_series:
  - series: messaginginbox_table_projected_size_bytes{namespace="shop",name="orders"}
    values: 32212254720x90
  - series: messaginginbox_table_max_size_bytes{namespace="shop",name="orders"}
    values: 21474836480x90
  - series: messaginginbox_table_size_bytes{namespace="shop",name="past"}
    values: 32212254720x90
  - series: messaginginbox_table_max_size_bytes{namespace="shop",name="past"}
    values: 21474836480x90
  - series: messaginginbox_table_size_bytes{namespace="shop",name="within"}
    values: 1073741824x90
  - series: messaginginbox_table_max_size_bytes{namespace="shop",name="within"}
    values: 21474836480x90
  alert_rule_test:
  - alertname: InboxTableOutgrowsLimit
    eval_time: 59m
    exp_alerts: []
  - alertname: InboxTableOutgrowsLimit
    eval_time: 1h
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: orders}
      exp_annotations:
        summary: The table of inbox shop/orders outgrows its limit.
        description: >-
          It reaches 30GiB at its present growth and retention; spec.retention.maxTableSize is 20GiB.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxtableoutgrowslimit
    - exp_labels: {severity: warning, namespace: shop, name: past}
      exp_annotations:
        summary: The table of inbox shop/past outgrows its limit.
        description: >-
          It reaches 30GiB at its present growth and retention; spec.retention.maxTableSize is 20GiB.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxtableoutgrowslimit

- name: a table that its traffic does not explain
  interval: 1m
  input_series:
  - series: messaginginbox_table_size_bytes{namespace="shop",name="orders"}
    values: 5368709120x400
  - series: messaginginbox_table_projected_size_bytes{namespace="shop",name="orders"}
    values: 2147483648x400
  - series: messaginginbox_table_size_bytes{namespace="shop",name="small"}
    values: 1048576x400
  - series: messaginginbox_table_projected_size_bytes{namespace="shop",name="small"}
    values: 1024x400
  alert_rule_test:
  - alertname: InboxTablePastProjection
    eval_time: 5h
    exp_alerts: []
  - alertname: InboxTablePastProjection
    eval_time: 6h
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: orders}
      exp_annotations:
        summary: The table of inbox shop/orders is much larger than its traffic explains.
        description: >-
          It has 5GiB; its growth and retention explain 2GiB. Either it is not pruned, or vacuum cannot free what is.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxtablepastprojection

- name: a broker that is down, and a database, and others that are not
  interval: 1m
  input_series:
  - series: messaginginbox_condition_status{namespace="shop",name="up",condition="DatabaseReachable"}
    values: 1x70
  - series: messaginginbox_transport_observed{namespace="shop",name="orders",transport="orders"}
    values: 1x10 0x60
  - series: messaginginbox_transport_observed{namespace="shop",name="orders",transport="failed"}
    values: 1x70
  - series: messaginginbox_condition_status{namespace="shop",name="orders",condition="DatabaseReachable"}
    values: 1x10 0x60
  alert_rule_test:
  - alertname: InboxProbeBlind
    eval_time: 40m
    exp_alerts: []
  - alertname: InboxProbeBlind
    eval_time: 41m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: orders, transport: orders}
      exp_annotations:
        summary: The operator cannot look at transport orders of inbox shop/orders.
        description: >-
          Looks have failed for half an hour: what waits in the transport, and whether it fits the declared window, is not known.
          The condition TransportsObserved has the cause.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxprobeblind
  - alertname: InboxDatabaseUnreachable
    eval_time: 25m
    exp_alerts: []
  - alertname: InboxDatabaseUnreachable
    eval_time: 26m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: orders, condition: DatabaseReachable}
      exp_annotations:
        summary: The operator cannot reach the database of inbox shop/orders.
        description: >-
          DatabaseReachable has been False for 15 minutes: nothing is pruned or watched. kubectl -n shop describe inbox orders has
          the cause.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxdatabaseunreachable

- name: a manager that ends, and a stand-by that cannot lead
  interval: 1m
  input_series:
  - series: leader_election_master_status{name="manager.messaginginbox.dev",pod="a"}
    values: 1x10 stale
  - series: leader_election_master_status{name="manager.messaginginbox.dev",pod="b"}
    values: 0x60
  - series: leader_election_master_status{name="another-operator",pod="c"}
    values: 1x60
  alert_rule_test:
  - alertname: InboxOperatorDown
    eval_time: 20m
    exp_alerts: []
  - alertname: InboxOperatorDown
    eval_time: 21m
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: No messaging inbox operator is at work, or Prometheus does not see it.
        description: >-
          For 10 minutes, Prometheus has had no metrics of a leading manager, or only now and then. Nothing is pruned or watched, and no other alert about an
          inbox can fire. Look at the Deployment messaging-inbox-manager and its restarts, and at its target in Prometheus.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxoperatordown

- name: a manager that is started, leads for a minute and is killed, again and again
  interval: 1m
  input_series:
  - series: leader_election_master_status{name="manager.messaginginbox.dev",pod="a"}
    values: 1x20 stale stale stale stale stale 1 stale stale stale stale stale 1 stale stale stale stale stale 1 stale stale stale stale stale 1
  alert_rule_test:
  - alertname: InboxOperatorDown
    eval_time: 20m
    exp_alerts: []
  - alertname: InboxOperatorDown
    eval_time: 38m
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: No messaging inbox operator is at work, or Prometheus does not see it.
        description: >-
          For 10 minutes, Prometheus has had no metrics of a leading manager, or only now and then. Nothing is pruned or watched, and no other alert about an
          inbox can fire. Look at the Deployment messaging-inbox-manager and its restarts, and at its target in Prometheus.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxoperatordown

- name: a manager that was installed a moment ago
  interval: 1m
  input_series:
  - series: leader_election_master_status{name="manager.messaginginbox.dev",pod="a"}
    values: _x3 1x40
  alert_rule_test:
  - {alertname: InboxOperatorDown, eval_time: 5m, exp_alerts: []}
  - {alertname: InboxOperatorDown, eval_time: 8m, exp_alerts: []}
  - {alertname: InboxOperatorDown, eval_time: 12m, exp_alerts: []}

- name: a stand-by that takes over
  interval: 1m
  input_series:
  - series: leader_election_master_status{name="manager.messaginginbox.dev",pod="a"}
    values: 1x10 stale
  - series: leader_election_master_status{name="manager.messaginginbox.dev-0a1b2c3d",pod="b"}
    values: 0x12 1x60
  alert_rule_test:
  - alertname: InboxOperatorDown
    eval_time: 30m
    exp_alerts: []

- name: inboxes of one name in two namespaces, in a Prometheus that gives their metrics the manager's namespace
  interval: 1m
  input_series:
  - series: messaginginbox_condition_status{namespace="messaging-inbox-system",exported_namespace="shop",name="orders",condition="SchemaReady"}
    values: 0x20
  - series: messaginginbox_schema_inspected{namespace="messaging-inbox-system",exported_namespace="shop",name="orders"}
    values: 1x20
  - series: messaginginbox_condition_status{namespace="messaging-inbox-system",exported_namespace="billing",name="orders",condition="SchemaReady"}
    values: 0x20
  - series: messaginginbox_schema_inspected{namespace="messaging-inbox-system",exported_namespace="billing",name="orders"}
    values: 0x20
  - series: messaginginbox_observed_retention_seconds{namespace="messaging-inbox-system",exported_namespace="shop",name="orders"}
    values: 3600x20
  - series: messaginginbox_retention_effective_seconds{namespace="messaging-inbox-system",exported_namespace="shop",name="orders"}
    values: 7200x20
  - series: messaginginbox_retention_effective_seconds{namespace="messaging-inbox-system",exported_namespace="billing",name="orders"}
    values: 1800x20
  alert_rule_test:
  - alertname: InboxUnprotected
    eval_time: 6m
    exp_alerts:
    - exp_labels: {severity: critical, namespace: messaging-inbox-system, exported_namespace: shop, name: orders, condition: SchemaReady}
      exp_annotations:
        summary: Inbox shop/orders may not recognise a message that comes back.
        description: >-
          SchemaReady has been False for 5 minutes. Messages may be handled twice right now, or consumers may fail.
          kubectl -n shop describe inbox orders has the cause and what to do.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxunprotected
  - alertname: InboxForeignPurge
    eval_time: 6m
    exp_alerts:
    - exp_labels: {severity: critical, namespace: messaging-inbox-system, exported_namespace: shop, name: orders}
      exp_annotations:
        summary: Somebody else deletes proofs of inbox shop/orders before their time.
        description: >-
          Records vanish when they are at most 1h 0m 0s old; the retention is 2h 0m 0s. Nearly always it is the application's own purge.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxforeignpurge

# One Prometheus (Thanos, Mimir) that evaluates the rules for several clusters has an inbox of the same name in each.
- name: an unsafe inbox of one cluster, and its namesake in another
  interval: 1m
  input_series:
  - series: messaginginbox_observed_retention_seconds{cluster="production",namespace="shop",name="orders"}
    values: 3600x120
  - series: messaginginbox_retention_effective_seconds{cluster="production",namespace="shop",name="orders"}
    values: 7200x120
  - series: messaginginbox_retention_effective_seconds{cluster="staging",namespace="shop",name="orders"}
    values: 1800x120
  - series: messaginginbox_condition_status{cluster="production",namespace="shop",name="orders",condition="PruningHealthy"}
    values: 0x120
  - series: messaginginbox_table_size_bytes{cluster="production",namespace="shop",name="orders"}
    values: 1048576x120
  - series: messaginginbox_table_size_bytes{cluster="staging",namespace="shop",name="orders"}
    values: 1024x120
  - series: messaginginbox_condition_status{cluster="staging",namespace="shop",name="orders",condition="RetentionSafe"}
    values: 0x120
  alert_rule_test:
  - alertname: InboxForeignPurge
    eval_time: 6m
    exp_alerts:
    - exp_labels: {severity: critical, cluster: production, namespace: shop, name: orders}
      exp_annotations:
        summary: Somebody else deletes proofs of inbox shop/orders before their time.
        description: >-
          Records vanish when they are at most 1h 0m 0s old; the retention is 2h 0m 0s. Nearly always it is the application's own purge.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxforeignpurge
  - alertname: InboxPruningFails
    eval_time: 90m
    exp_alerts:
    - exp_labels: {severity: warning, cluster: production, namespace: shop, name: orders, condition: PruningHealthy}
      exp_annotations:
        summary: Inbox shop/orders is not pruned.
        description: >-
          PruningHealthy has been False for an hour; the table is 1MiB large and grows. No proof is lost by that.
          kubectl -n shop describe inbox orders has the cause.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/runbook.md#inboxpruningfails
