# promtool unit tests of alerts.yaml (make test-alerts). Each alert has a test in which it fires and then ends.
# exp_alerts is exhaustive: a resource that is not listed must not fire.
rule_files:
- alerts.yaml
evaluation_interval: 1m
tests:
- name: unsafe, safe and unknown retention
  interval: 1m
  input_series:
  - series: messaginginbox_condition_status{namespace="shop",name="safe",condition="RetentionSafe"}
    values: 1x10
  - series: messaginginbox_condition_status{namespace="shop",name="unknown",condition="RetentionSafe"}
    values: -1x10
  - series: messaginginbox_condition_status{namespace="shop",name="orders",condition="RetentionSafe"}
    values: 1 0x9 1x10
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
        summary: Records of inbox shop/orders can be deleted before their messages are redelivered.
        description: >-
          RetentionSafe is False: a message that is redelivered late may find no record, and be handled twice.
          The operator has stopped deleting records, but Symfony still deletes them after inbox.retention.
          For the field to change, run:
          kubectl inbox status -n shop orders
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxretentionunsafe
  - {alertname: InboxRetentionUnsafe, eval_time: 21m, exp_alerts: []}

- name: broken, healthy, unknown and briefly broken inboxes
  interval: 1m
  input_series:
  - series: messaginginbox_condition_status{namespace="shop",name="orders",condition="SchemaReady"}
    values: 1 0x20 1x10
  - series: messaginginbox_condition_status{namespace="shop",name="orders",condition="TransactionShared"}
    values: 1 -1x20
  - series: messaginginbox_condition_status{namespace="shop",name="billing",condition="SchemaReady"}
    values: 1x20
  - series: messaginginbox_condition_status{namespace="shop",name="billing",condition="TransactionShared"}
    values: 1 0x20 1x10
  - series: messaginginbox_condition_status{namespace="shop",name="unknown",condition="SchemaReady"}
    values: -1x20
  - series: messaginginbox_condition_status{namespace="shop",name="unknown",condition="TransactionShared"}
    values: -1x20
  - series: messaginginbox_condition_status{namespace="shop",name="moment",condition="SchemaReady"}
    values: 1 0x3 1x20
  - series: messaginginbox_schema_inspected{namespace="shop",name="orders"}
    values: 1x20
  - series: messaginginbox_condition_status{namespace="shop",name="unseen",condition="SchemaReady"}
    values: 0x32
  - series: messaginginbox_schema_inspected{namespace="shop",name="unseen"}
    values: 0x32
  alert_rule_test:
  - alertname: InboxUnprotected
    eval_time: 5m
    exp_alerts: []
  - alertname: InboxUnprotected
    eval_time: 6m
    exp_alerts:
    - exp_labels: {severity: critical, namespace: shop, name: orders, condition: SchemaReady}
      exp_annotations:
        summary: Inbox shop/orders may not detect redelivered messages.
        description: >-
          SchemaReady has been False for 5 minutes. Messages may be handled twice right now, or workers may fail.
          For the cause, run:
          kubectl inbox status -n shop orders
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxunprotected
    - exp_labels: {severity: critical, namespace: shop, name: billing, condition: TransactionShared}
      exp_annotations:
        summary: Inbox shop/billing may not detect redelivered messages.
        description: >-
          TransactionShared has been False for 5 minutes. Messages may be handled twice right now, or workers may fail.
          For the cause, run:
          kubectl inbox status -n shop billing
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxunprotected
  - {alertname: InboxUnprotected, eval_time: 32m, exp_alerts: []}

- name: critical warnings alert unless they end soon or another critical alert covers them
  interval: 1m
  input_series:
  - series: messaginginbox_warning{namespace="shop",name="orders",reason="RecordsLost",severity="critical"}
    values: _x5 1x20 stale
  - series: messaginginbox_warning{namespace="shop",name="orders",reason="RenewalOverdue",severity="critical"}
    values: 1x20
  - series: messaginginbox_warning{namespace="shop",name="orders",reason="ForeignPurge",severity="warning"}
    values: 1x20
  - series: messaginginbox_warning{namespace="staging",name="reset",reason="RecordsLost",severity="critical"}
    values: _x18 1x5 stale
  alert_rule_test:
  - {alertname: InboxRecordsAtRisk, eval_time: 19m, exp_alerts: []}
  - alertname: InboxRecordsAtRisk
    eval_time: 20m
    exp_alerts:
    - exp_labels: {severity: critical, namespace: shop, name: orders, reason: RecordsLost}
      exp_annotations:
        summary: Messages of inbox shop/orders can be handled twice (RecordsLost).
        description: >-
          The inbox has the critical warning RecordsLost.
          For what happened and what to do, run:
          kubectl inbox status -n shop orders
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxrecordsatrisk
  - {alertname: InboxRecordsAtRisk, eval_time: 36m, exp_alerts: []}

- name: other warnings alert until they end
  interval: 1m
  input_series:
  - series: messaginginbox_warning{namespace="shop",name="orders",reason="ForeignPurge",severity="warning"}
    values: 1x20 stale
  - series: messaginginbox_warning{namespace="shop",name="orders",reason="UnreadableMessages",severity="warning"}
    values: 1x20 stale
  - series: messaginginbox_warning{namespace="shop",name="orders",reason="RecordsLost",severity="critical"}
    values: 1x20
  alert_rule_test:
  - {alertname: InboxWarning, eval_time: 14m, exp_alerts: []}
  - alertname: InboxWarning
    eval_time: 15m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: orders, reason: ForeignPurge}
      exp_annotations:
        summary: Inbox shop/orders has a warning (ForeignPurge).
        description: >-
          The inbox has the warning ForeignPurge.
          For what happened and what to do, run:
          kubectl inbox status -n shop orders
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxwarning
    - exp_labels: {severity: warning, namespace: shop, name: orders, reason: UnreadableMessages}
      exp_annotations:
        summary: Inbox shop/orders has a warning (UnreadableMessages).
        description: >-
          The inbox has the warning UnreadableMessages.
          For what happened and what to do, run:
          kubectl inbox status -n shop orders
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxwarning
  - {alertname: InboxWarning, eval_time: 31m, exp_alerts: []}

- name: unreadable messages fire one alert at either severity
  interval: 1m
  input_series:
  - series: messaginginbox_warning{namespace="shop",name="orders",reason="UnreadableMessages",severity="warning"}
    values: 1x20
  - series: messaginginbox_warning{namespace="shop",name="billing",reason="UnreadableMessages",severity="critical"}
    values: 1x20
  promql_expr_test:
  - expr: count by (name, alertname) (ALERTS{name!="",alertstate="firing"})
    eval_time: 15m
    exp_samples:
    - {labels: '{name="orders",alertname="InboxWarning"}', value: 1}
    - {labels: '{name="billing",alertname="InboxRecordsAtRisk"}', value: 1}

# Runs end at minutes 10 and 30. The relay of orders is restarted between them.
- name: a stopped outbox relay alerts from one scan to the next, and a slow one does not
  interval: 1m
  input_series:
  - series: messaginginbox_outbox_pending_messages{namespace="shop",name="orders",transport="outbox"}
    values: 0x9 7000x19 0x30
  - series: messaginginbox_outbox_oldest_message_age_seconds{namespace="shop",name="orders",transport="outbox"}
    values: 0x9 1800x19 0x30
  - series: messaginginbox_outbox_pending_messages{namespace="shop",name="slow",transport="outbox"}
    values: 40x60
  - series: messaginginbox_outbox_oldest_message_age_seconds{namespace="shop",name="slow",transport="outbox"}
    values: 1799x60
  alert_rule_test:
  - {alertname: InboxOutboxStuck, eval_time: 9m, exp_alerts: []}
  - alertname: InboxOutboxStuck
    eval_time: 10m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: orders, transport: outbox}
      exp_annotations:
        summary: Messages do not leave the outbox outbox of inbox shop/orders.
        description: >-
          At the last scan, the oldest message was 30m 0s overdue (7k waiting).
          Check that the relay is running. To scan again, run:
          kubectl inbox prune --now -n shop orders
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxoutboxstuck
  - {alertname: InboxOutboxStuck, eval_time: 40m, exp_alerts: []}

- name: pruning failures alert unless a critical alert covers the cause
  interval: 1m
  input_series:
  - series: messaginginbox_condition_status{namespace="shop",name="works",condition="PruningHealthy"}
    values: 1x90
  - series: messaginginbox_condition_status{namespace="shop",name="orders",condition="PruningHealthy"}
    values: 0x90 1x10
  - series: messaginginbox_condition_status{namespace="shop",name="orders",condition="RetentionSafe"}
    values: 1x90
  - series: messaginginbox_condition_status{namespace="shop",name="orders",condition="SchemaReady"}
    values: -1x90
  - series: messaginginbox_table_size_bytes{namespace="shop",name="orders"}
    values: 3221225472x90
  - series: messaginginbox_warning{namespace="shop",name="orders",reason="ForeignPurge",severity="warning"}
    values: 1x90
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
    values: 0x90 1x10
  - series: messaginginbox_condition_status{namespace="shop",name="unseen",condition="SchemaReady"}
    values: 0x90
  - series: messaginginbox_schema_inspected{namespace="shop",name="unseen"}
    values: 0x90
  - series: messaginginbox_table_size_bytes{namespace="shop",name="unseen"}
    values: 1073741824x90
  alert_rule_test:
  - alertname: InboxPruningFails
    eval_time: 89m
    exp_alerts: []
  - alertname: InboxPruningFails
    eval_time: 90m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: orders, condition: PruningHealthy}
      exp_annotations:
        summary: Inbox shop/orders is not pruned.
        description: >-
          PruningHealthy has been False for 90 minutes; the table is 3GiB and growing.
          For the cause, run:
          kubectl inbox status -n shop orders -o wide
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxpruningfails
    - exp_labels: {severity: warning, namespace: shop, name: unseen, condition: PruningHealthy}
      exp_annotations:
        summary: Inbox shop/unseen is not pruned.
        description: >-
          PruningHealthy has been False for 90 minutes; the table is 1GiB and growing.
          For the cause, run:
          kubectl inbox status -n shop unseen -o wide
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxpruningfails
  - {alertname: InboxPruningFails, eval_time: 101m, exp_alerts: []}

# A run ends at minute 10, a day after the first that reported the hold. The manager restarts at minute 80.
# The run that ends at minute 121 has caught up.
- name: a lasting hold is still reported a day later
  interval: 1m
  input_series:
  - series: messaginginbox_prune_behind_since_timestamp_seconds{namespace="shop",name="orders",pod="a"}
    values: -85800x80 stale
  - series: messaginginbox_prune_last_end_timestamp_seconds{namespace="shop",name="orders",pod="a"}
    values: -3000x9 600x70 stale
  - series: messaginginbox_prune_behind_since_timestamp_seconds{namespace="shop",name="orders",pod="b"}
    values: _x84 -85800x36 stale
  - series: messaginginbox_prune_last_end_timestamp_seconds{namespace="shop",name="orders",pod="b"}
    values: _x84 4200x36 7260x20
  - series: messaginginbox_condition_status{namespace="shop",name="orders",condition="PruningHealthy"}
    values: 1x140
  # The first of weekly runs was six days ago.
  - series: messaginginbox_prune_behind_since_timestamp_seconds{namespace="shop",name="weekly"}
    values: -518400x140
  - series: messaginginbox_prune_last_end_timestamp_seconds{namespace="shop",name="weekly"}
    values: -518400x140
  # Another alert names the cause.
  - series: messaginginbox_prune_behind_since_timestamp_seconds{namespace="shop",name="unsafe"}
    values: -85800x140
  - series: messaginginbox_prune_last_end_timestamp_seconds{namespace="shop",name="unsafe"}
    values: 600x140
  - series: messaginginbox_condition_status{namespace="shop",name="unsafe",condition="RetentionSafe"}
    values: 0x140
  - series: messaginginbox_prune_behind_since_timestamp_seconds{namespace="shop",name="unreachable"}
    values: -85800x140
  - series: messaginginbox_prune_last_end_timestamp_seconds{namespace="shop",name="unreachable"}
    values: 600x140
  - series: messaginginbox_condition_status{namespace="shop",name="unreachable",condition="DatabaseReachable"}
    values: 0x140
  - series: messaginginbox_prune_behind_since_timestamp_seconds{namespace="shop",name="failing"}
    values: -85800x140
  - series: messaginginbox_prune_last_end_timestamp_seconds{namespace="shop",name="failing"}
    values: 600x140
  - series: messaginginbox_condition_status{namespace="shop",name="failing",condition="PruningHealthy"}
    values: 0x140
  - series: messaginginbox_prune_behind_since_timestamp_seconds{namespace="shop",name="unrenewed"}
    values: -85800x140
  - series: messaginginbox_prune_last_end_timestamp_seconds{namespace="shop",name="unrenewed"}
    values: 600x140
  - series: messaginginbox_condition_status{namespace="shop",name="unrenewed",condition="RecordsRenewed"}
    values: 0x140
  - series: messaginginbox_prune_behind_since_timestamp_seconds{namespace="shop",name="broken"}
    values: -85800x140
  - series: messaginginbox_prune_last_end_timestamp_seconds{namespace="shop",name="broken"}
    values: 600x140
  - series: messaginginbox_condition_status{namespace="shop",name="broken",condition="SchemaReady"}
    values: 0x140
  - series: messaginginbox_prune_behind_since_timestamp_seconds{namespace="shop",name="unreadable"}
    values: -85800x140
  - series: messaginginbox_prune_last_end_timestamp_seconds{namespace="shop",name="unreadable"}
    values: 600x140
  - series: messaginginbox_warning{namespace="shop",name="unreadable",reason="UnreadableMessages"}
    values: 1x140
  alert_rule_test:
  - {alertname: InboxPruningBehind, eval_time: 69m, exp_alerts: []}
  - alertname: InboxPruningBehind
    eval_time: 70m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: orders}
      exp_annotations:
        summary: Pruning of inbox shop/orders is behind.
        description: >-
          The table has had expired records for at least 1d 0h 0m 0s.
          For the cause, run:
          kubectl inbox status -n shop orders -o wide
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxpruningbehind
  - {alertname: InboxPruningBehind, eval_time: 132m, exp_alerts: []}
  promql_expr_test:
  - expr: count_over_time(ALERTS{alertname="InboxPruningBehind",alertstate="firing"}[44m30s])
    eval_time: 2h
    exp_samples:
    - {labels: '{alertname="InboxPruningBehind",alertstate="firing",namespace="shop",name="orders",severity="warning"}', value: 45}

# Days are slow to simulate, so two hours stand for the time between two restarts. Each restart is reported for one hour.
# The marks of orders restart on five nights, and a run catches up at minute 600.
- name: the marks keep restarting
  interval: 1m
  input_series:
  - series: messaginginbox_prune_behind_since_timestamp_seconds{namespace="shop",name="orders",pod="a"}
    values: -345600x59 stale _x59 -259200x59 stale _x59 -172800x59 stale _x59
  - series: messaginginbox_prune_behind_since_timestamp_seconds{namespace="shop",name="orders",pod="b"}
    values: _x360 -86400x59 stale _x59 0x59 stale _x59
  - series: messaginginbox_table_oldest_record_timestamp_seconds{namespace="shop",name="orders"}
    values: -3456000x599 -583200x40
  - series: messaginginbox_retention_prune_after_seconds{namespace="shop",name="orders"}
    values: 583200x640
  - series: messaginginbox_prune_next_run_timestamp_seconds{namespace="shop",name="orders"}
    values: 1x640
  # The first run, and a changed window four days later.
  - series: messaginginbox_prune_behind_since_timestamp_seconds{namespace="shop",name="twice"}
    values: -345600x59 stale _x59 0x59 stale _x59
  - series: messaginginbox_table_oldest_record_timestamp_seconds{namespace="shop",name="twice"}
    values: -3456000x640
  - series: messaginginbox_retention_prune_after_seconds{namespace="shop",name="twice"}
    values: 583200x640
  - series: messaginginbox_prune_next_run_timestamp_seconds{namespace="shop",name="twice"}
    values: 1x640
  # Three changes on one day.
  - series: messaginginbox_prune_behind_since_timestamp_seconds{namespace="shop",name="edited"}
    values: 0x59 stale _x59 7200x59 stale _x59 14400x59 stale _x59
  - series: messaginginbox_table_oldest_record_timestamp_seconds{namespace="shop",name="edited"}
    values: -3456000x640
  - series: messaginginbox_retention_prune_after_seconds{namespace="shop",name="edited"}
    values: 583200x640
  - series: messaginginbox_prune_next_run_timestamp_seconds{namespace="shop",name="edited"}
    values: 1x640
  # One restart with daily runs, which then await a mark.
  - series: messaginginbox_prune_behind_since_timestamp_seconds{namespace="shop",name="daily"}
    values: -86400x120 stale
  - series: messaginginbox_prune_last_end_timestamp_seconds{namespace="shop",name="daily"}
    values: -86400x120 0x519
  - series: messaginginbox_table_oldest_record_timestamp_seconds{namespace="shop",name="daily"}
    values: -3456000x640
  - series: messaginginbox_retention_prune_after_seconds{namespace="shop",name="daily"}
    values: 583200x640
  - series: messaginginbox_prune_next_run_timestamp_seconds{namespace="shop",name="daily"}
    values: 1x640
  - series: messaginginbox_prune_behind_since_timestamp_seconds{namespace="shop",name="suspended"}
    values: -345600x59 stale _x59 -172800x59 stale _x59 0x59 stale _x59
  - series: messaginginbox_table_oldest_record_timestamp_seconds{namespace="shop",name="suspended"}
    values: -3456000x640
  - series: messaginginbox_retention_prune_after_seconds{namespace="shop",name="suspended"}
    values: 583200x640
  - series: messaginginbox_prune_next_run_timestamp_seconds{namespace="shop",name="suspended"}
    values: 1x250 stale
  alert_rule_test:
  - {alertname: InboxPruningBehind, eval_time: 8h59m, exp_alerts: []}
  - alertname: InboxPruningBehind
    eval_time: 9h
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: orders}
      exp_annotations:
        summary: Pruning of inbox shop/orders is behind.
        description: >-
          The table has had expired records for at least 4d 0h 0m 0s.
          For the cause, run:
          kubectl inbox status -n shop orders -o wide
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxpruningbehind
  - alertname: InboxPruningBehind
    eval_time: 9h59m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: orders}
      exp_annotations:
        summary: Pruning of inbox shop/orders is behind.
        description: >-
          The table has had expired records for at least 4d 0h 0m 0s.
          For the cause, run:
          kubectl inbox status -n shop orders -o wide
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxpruningbehind
  - {alertname: InboxPruningBehind, eval_time: 10h11m, exp_alerts: []}

# promtool's clock starts at 0: a record of -630000 expired 630000 - 604800 = 25200 s (7 h) before it.
- name: expired records remain after a run
  interval: 1m
  input_series:
  - series: messaginginbox_table_oldest_record_timestamp_seconds{namespace="shop",name="orders"}
    values: -630000x1500
  - series: messaginginbox_prune_last_cutoff_timestamp_seconds{namespace="shop",name="orders"}
    values: -604800x1500
  - series: messaginginbox_prune_last_end_timestamp_seconds{namespace="shop",name="orders"}
    values: 0x1500
  - series: messaginginbox_prune_next_run_timestamp_seconds{namespace="shop",name="orders"}
    values: 900x1500
  - series: messaginginbox_table_oldest_record_timestamp_seconds{namespace="shop",name="suspended"}
    values: -630000x1500
  - series: messaginginbox_prune_last_cutoff_timestamp_seconds{namespace="shop",name="suspended"}
    values: -604800x1500
  - series: messaginginbox_prune_last_end_timestamp_seconds{namespace="shop",name="suspended"}
    values: 0x1500
  - series: messaginginbox_table_oldest_record_timestamp_seconds{namespace="shop",name="nightly"}
    values: -604800x1439 -518400x60
  - series: messaginginbox_prune_last_cutoff_timestamp_seconds{namespace="shop",name="nightly"}
    values: -604800x1439 -518400x60
  - series: messaginginbox_prune_last_end_timestamp_seconds{namespace="shop",name="nightly"}
    values: 0x1439 86400x60
  - series: messaginginbox_prune_next_run_timestamp_seconds{namespace="shop",name="nightly"}
    values: 86400x1500
  # The oldest record was read just before a nightly run ended, and again ten minutes later.
  - series: messaginginbox_table_oldest_record_timestamp_seconds{namespace="shop",name="read-early"}
    values: -691200x9 -604800x1490
  - series: messaginginbox_prune_last_cutoff_timestamp_seconds{namespace="shop",name="read-early"}
    values: -604800x1500
  - series: messaginginbox_prune_next_run_timestamp_seconds{namespace="shop",name="read-early"}
    values: 86400x1500
  # The last run kept its records for 26 hours more; an hour later the keep of an earlier manifest ends.
  - series: messaginginbox_table_oldest_record_timestamp_seconds{namespace="shop",name="shortened"}
    values: -698400x1500
  - series: messaginginbox_prune_last_cutoff_timestamp_seconds{namespace="shop",name="shortened"}
    values: -698400x1500
  - series: messaginginbox_prune_last_end_timestamp_seconds{namespace="shop",name="shortened"}
    values: 0x1500
  - series: messaginginbox_prune_next_run_timestamp_seconds{namespace="shop",name="shortened"}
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
          The table has had expired records for at least 7h 0m 0s.
          For the cause, run:
          kubectl inbox status -n shop orders -o wide
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxpruningbehind
  - alertname: InboxPruningBehind
    eval_time: 23h
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: orders}
      exp_annotations:
        summary: Pruning of inbox shop/orders is behind.
        description: >-
          The table has had expired records for at least 7h 0m 0s.
          For the cause, run:
          kubectl inbox status -n shop orders -o wide
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxpruningbehind
  - alertname: InboxPruningBehind
    eval_time: 24h59m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: orders}
      exp_annotations:
        summary: Pruning of inbox shop/orders is behind.
        description: >-
          The table has had expired records for at least 7h 0m 0s.
          For the cause, run:
          kubectl inbox status -n shop orders -o wide
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxpruningbehind

- name: an undeclared transport alerts after a day, even if the manager restarts, and a declared gap does not
  interval: 1m
  input_series:
  - series: messaginginbox_undeclared_records_since_timestamp_seconds{namespace="shop",name="orders",pod="old"}
    values: 0x1200 stale
  - series: messaginginbox_undeclared_records_since_timestamp_seconds{namespace="shop",name="orders",pod="new"}
    values: _x1220 0x250 stale
  - series: messaginginbox_undeclared_records_since_timestamp_seconds{namespace="shop",name="corrected"}
    values: 0x1380 stale
  - series: messaginginbox_undeclared_records_since_timestamp_seconds{namespace="shop",name="recent"}
    values: _x600 36000x900
  - series: messaginginbox_condition_status{namespace="shop",name="batch",condition="CoverageComplete"}
    values: 0x1500
  alert_rule_test:
  - alertname: InboxTransportUndeclared
    eval_time: 24h10m
    exp_alerts: []
  - alertname: InboxTransportUndeclared
    eval_time: 24h20m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: orders}
      exp_annotations:
        summary: Inbox shop/orders has records of an undeclared transport.
        description: >-
          For over a day, the table has had recent records of a transport that is not in spec.transports. The operator never
          prunes them, and does not check that they are kept long enough.
          For the transport's name, run:
          kubectl inbox status -n shop orders
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxtransportundeclared
  - {alertname: InboxTransportUndeclared, eval_time: 24h41m, exp_alerts: []}

- name: unreachable database
  interval: 1m
  input_series:
  - series: messaginginbox_condition_status{namespace="shop",name="up",condition="DatabaseReachable"}
    values: 1x70
  - series: messaginginbox_condition_status{namespace="shop",name="orders",condition="DatabaseReachable"}
    values: 1x10 0x19 1x10
  alert_rule_test:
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
          DatabaseReachable has been False for 15 minutes: nothing is renewed, pruned or monitored.
          For the cause, run:
          kubectl inbox status -n shop orders
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxdatabaseunreachable
  - {alertname: InboxDatabaseUnreachable, eval_time: 41m, exp_alerts: []}

- name: leader stops and the standby cannot take over
  interval: 1m
  input_series:
  - series: leader_election_master_status{name="manager.messaginginbox.dev",pod="a"}
    values: 1x10 stale
  - series: leader_election_master_status{name="manager.messaginginbox.dev",pod="b"}
    values: 0x30 1x30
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
        summary: A messaging inbox operator is not running, or Prometheus cannot scrape it.
        description: >-
          For 10 minutes, no pod of the operator has stayed up as the leader, so nothing is renewed, pruned or monitored.
          Check the Deployment messaging-inbox-manager and its Prometheus target.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxoperatordown
  - {alertname: InboxOperatorDown, eval_time: 36m, exp_alerts: []}

- name: manager in a crash loop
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
        summary: A messaging inbox operator is not running, or Prometheus cannot scrape it.
        description: >-
          For 10 minutes, no pod of the operator has stayed up as the leader, so nothing is renewed, pruned or monitored.
          Check the Deployment messaging-inbox-manager and its Prometheus target.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxoperatordown

- name: newly installed manager
  interval: 1m
  input_series:
  - series: leader_election_master_status{name="manager.messaginginbox.dev",pod="a"}
    values: _x3 1x40
  alert_rule_test:
  - {alertname: InboxOperatorDown, eval_time: 5m, exp_alerts: []}
  - {alertname: InboxOperatorDown, eval_time: 8m, exp_alerts: []}
  - {alertname: InboxOperatorDown, eval_time: 12m, exp_alerts: []}

- name: standby takes over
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

- name: same name in two namespaces without honor_labels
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
  - series: messaginginbox_warning{namespace="messaging-inbox-system",exported_namespace="billing",name="orders",reason="ForeignPurge",severity="warning"}
    values: 1x20
  - series: messaginginbox_warning{namespace="messaging-inbox-system",exported_namespace="shop",name="orders",reason="ForeignPurge",severity="critical"}
    values: 1x20
  alert_rule_test:
  - alertname: InboxUnprotected
    eval_time: 6m
    exp_alerts:
    - exp_labels: {severity: critical, namespace: messaging-inbox-system, exported_namespace: shop, name: orders, condition: SchemaReady}
      exp_annotations:
        summary: Inbox shop/orders may not detect redelivered messages.
        description: >-
          SchemaReady has been False for 5 minutes. Messages may be handled twice right now, or workers may fail.
          For the cause, run:
          kubectl inbox status -n shop orders
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxunprotected
  - alertname: InboxRecordsAtRisk
    eval_time: 15m
    exp_alerts:
    - exp_labels: {severity: critical, namespace: messaging-inbox-system, exported_namespace: shop, name: orders, reason: ForeignPurge}
      exp_annotations:
        summary: Messages of inbox shop/orders can be handled twice (ForeignPurge).
        description: >-
          The inbox has the critical warning ForeignPurge.
          For what happened and what to do, run:
          kubectl inbox status -n shop orders
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxrecordsatrisk

# Thanos or Mimir can evaluate the rules for several clusters at once.
- name: same name in two clusters
  interval: 1m
  input_series:
  - series: messaginginbox_warning{cluster="staging",namespace="shop",name="orders",reason="ForeignPurge",severity="warning"}
    values: 1x120
  - series: messaginginbox_warning{cluster="production",namespace="shop",name="orders",reason="ForeignPurge",severity="critical"}
    values: 1x120
  - series: messaginginbox_condition_status{cluster="production",namespace="shop",name="orders",condition="PruningHealthy"}
    values: 0x120
  - series: messaginginbox_table_size_bytes{cluster="production",namespace="shop",name="orders"}
    values: 1048576x120
  - series: messaginginbox_table_size_bytes{cluster="staging",namespace="shop",name="orders"}
    values: 1024x120
  - series: messaginginbox_condition_status{cluster="staging",namespace="shop",name="orders",condition="RetentionSafe"}
    values: 0x120
  alert_rule_test:
  - alertname: InboxRecordsAtRisk
    eval_time: 15m
    exp_alerts:
    - exp_labels: {severity: critical, cluster: production, namespace: shop, name: orders, reason: ForeignPurge}
      exp_annotations:
        summary: Messages of inbox shop/orders can be handled twice (ForeignPurge).
        description: >-
          The inbox has the critical warning ForeignPurge.
          For what happened and what to do, run:
          kubectl inbox status -n shop orders
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxrecordsatrisk
  - alertname: InboxPruningFails
    eval_time: 90m
    exp_alerts:
    - exp_labels: {severity: warning, cluster: production, namespace: shop, name: orders, condition: PruningHealthy}
      exp_annotations:
        summary: Inbox shop/orders is not pruned.
        description: >-
          PruningHealthy has been False for 90 minutes; the table is 1MiB and growing.
          For the cause, run:
          kubectl inbox status -n shop orders -o wide
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxpruningfails

- name: renewal deadline approaches while the operator runs
  interval: 1m
  input_series:
  - series: leader_election_master_status{name="manager.messaginginbox.dev",pod="a"}
    values: 1x120
  - series: messaginginbox_renewal_deadline_timestamp_seconds{namespace="shop",name="orders"}
    values: 176400x90 549000x29
  - series: messaginginbox_renewal_last_scan_timestamp_seconds{namespace="shop",name="orders"}
    values: -36000x90 5400x29
  - series: messaginginbox_renewal_interval_seconds{namespace="shop",name="orders"}
    values: 8100x120
  - series: messaginginbox_renewal_deadline_timestamp_seconds{namespace="shop",name="never-scanned"}
    values: 176400x90 549000x29
  - series: messaginginbox_renewal_deadline_timestamp_seconds{namespace="shop",name="on-hold"}
    values: 8100x120
  - series: messaginginbox_renewal_last_scan_timestamp_seconds{namespace="shop",name="on-hold"}
    values: 0+60x120
  - series: messaginginbox_renewal_interval_seconds{namespace="shop",name="on-hold"}
    values: 8100x120
  - series: messaginginbox_renewal_deadline_timestamp_seconds{namespace="shop",name="deleted"}
    values: 176400x65 stale
  - series: messaginginbox_renewal_last_scan_timestamp_seconds{namespace="shop",name="deleted"}
    values: -36000x65 stale
  - series: messaginginbox_renewal_interval_seconds{namespace="shop",name="deleted"}
    values: 8100x65 stale
  - series: messaginginbox_renewal_deadline_timestamp_seconds{namespace="shop",name="scheduled-pause"}
    values: 176400x120
  - series: messaginginbox_renewal_last_scan_timestamp_seconds{namespace="shop",name="scheduled-pause"}
    values: -36000x120
  - series: messaginginbox_renewal_interval_seconds{namespace="shop",name="scheduled-pause"}
    values: 200000x120
  alert_rule_test:
  - {alertname: InboxRenewalDue, eval_time: 1h, exp_alerts: []}
  - alertname: InboxRenewalDue
    eval_time: 90m
    exp_alerts:
    - exp_labels: {severity: critical, namespace: shop, name: orders}
      exp_annotations:
        summary: The records of inbox shop/orders are not being renewed.
        description: >-
          The operator renews the records of messages that wait in a queue, so that Symfony does not delete them.
          It has not done so for 72 hours, or has less than 48 hours left to do so. Without its record, a retried
          message can be handled twice.
          For the cause, read the condition RecordsRenewed in the output of:
          kubectl inbox status -n shop orders -o wide
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxrenewaldue
    - exp_labels: {severity: critical, namespace: shop, name: never-scanned}
      exp_annotations:
        summary: The records of inbox shop/never-scanned are not being renewed.
        description: >-
          The operator renews the records of messages that wait in a queue, so that Symfony does not delete them.
          It has not done so for 72 hours, or has less than 48 hours left to do so. Without its record, a retried
          message can be handled twice.
          For the cause, read the condition RecordsRenewed in the output of:
          kubectl inbox status -n shop never-scanned -o wide
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxrenewaldue
  - {alertname: InboxRenewalDue, eval_time: 101m, exp_alerts: []}

# Scans stop at time 0. The deadline of orders is in 151 hours, and that of year in 364 days.
- name: 72 hours without a scan page once, whatever is declared
  interval: 5m
  input_series:
  - series: leader_election_master_status{name="manager.messaginginbox.dev",pod="a"}
    values: 1x1260
  - series: messaginginbox_renewal_last_scan_timestamp_seconds{namespace="shop",name="orders"}
    values: 0x1260
  - series: messaginginbox_renewal_deadline_timestamp_seconds{namespace="shop",name="orders"}
    values: 543600x1260
  - series: messaginginbox_renewal_interval_seconds{namespace="shop",name="orders"}
    values: 8100x1260
  - series: messaginginbox_renewal_last_scan_timestamp_seconds{namespace="shop",name="year"}
    values: 0x1260
  - series: messaginginbox_renewal_deadline_timestamp_seconds{namespace="shop",name="year"}
    values: 31449600x1260
  - series: messaginginbox_renewal_interval_seconds{namespace="shop",name="year"}
    values: 612000x1260
  - series: messaginginbox_renewal_pending_since_timestamp_seconds{namespace="shop",name="never-scanned"}
    values: 0x1260
  - series: messaginginbox_renewal_last_scan_timestamp_seconds{namespace="shop",name="fixed"}
    values: 0x900 270000+300x360
  - series: messaginginbox_renewal_last_scan_timestamp_seconds{namespace="shop",name="deleted"}
    values: 0x900 stale
  - series: messaginginbox_renewal_last_scan_timestamp_seconds{namespace="shop",name="weekend"}
    values: 0x732 219600+300x528
  - series: messaginginbox_condition_status{namespace="shop",name="scans-nothing",condition="SchemaReady"}
    values: 1x1260
  - series: messaginginbox_renewal_last_scan_timestamp_seconds{namespace="shop",name="dropped"}
    values: 0x1260
  - series: messaginginbox_condition_status{namespace="shop",name="dropped",condition="SchemaReady"}
    values: 0x1260
  - series: messaginginbox_schema_inspected{namespace="shop",name="dropped"}
    values: 1x1260
  promql_expr_test:
  - expr: count by (alertname, name) (ALERTS{severity="critical",alertstate="firing"})
    eval_time: 72h
    exp_samples:
    - {labels: '{alertname="InboxUnprotected",name="dropped"}', value: 1}
  - expr: count by (alertname, name) (ALERTS{severity="critical",alertstate="firing"})
    eval_time: 73h
    exp_samples:
    - {labels: '{alertname="InboxUnprotected",name="dropped"}', value: 1}
    - {labels: '{alertname="InboxRenewalDue",name="orders"}', value: 1}
    - {labels: '{alertname="InboxRenewalDue",name="year"}', value: 1}
    - {labels: '{alertname="InboxRenewalDue",name="never-scanned"}', value: 1}
    - {labels: '{alertname="InboxRenewalDue",name="fixed"}', value: 1}
    - {labels: '{alertname="InboxRenewalDue",name="deleted"}', value: 1}
  - expr: count by (alertname, name) (ALERTS{severity="critical",alertstate="firing"})
    eval_time: 105h
    exp_samples:
    - {labels: '{alertname="InboxUnprotected",name="dropped"}', value: 1}
    - {labels: '{alertname="InboxRenewalDue",name="orders"}', value: 1}
    - {labels: '{alertname="InboxRenewalDue",name="year"}', value: 1}
    - {labels: '{alertname="InboxRenewalDue",name="never-scanned"}', value: 1}

- name: the operator is gone for eight days, with one failed restart
  interval: 1m
  input_series:
  - series: leader_election_master_status{name="manager.messaginginbox.dev",pod="a"}
    values: 1x45 stale _x600 1 1 1 stale
  - series: leader_election_master_status{name="manager.messaginginbox.dev",pod="b"}
    values: _x11530 1x40
  - series: messaginginbox_renewal_deadline_timestamp_seconds{namespace="shop",name="orders"}
    values: 543600x45 stale
  - series: messaginginbox_renewal_last_scan_timestamp_seconds{namespace="shop",name="orders"}
    values: 0x45 stale
  alert_rule_test:
  - {alertname: InboxOperatorGone, eval_time: 24h45m, exp_alerts: []}
  - alertname: InboxOperatorGone
    eval_time: 24h46m
    exp_alerts:
    - exp_labels: {severity: critical}
      exp_annotations:
        summary: A messaging inbox operator has been down for 24 hours, or Prometheus cannot scrape it.
        description: >-
          Without the operator, Symfony will delete the records of messages that wait in a queue, and a retry can then
          handle a message twice.
          Check the Deployment messaging-inbox-manager and its Prometheus target.
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxoperatorgone
  - {alertname: InboxOperatorGone, eval_time: 8d20m, exp_alerts: []}
  promql_expr_test:
  - expr: count by (alertname, name) (ALERTS{severity="critical",alertstate="firing"})
    eval_time: 8d
    exp_samples:
    - {labels: '{alertname="InboxOperatorGone"}', value: 1}
  - expr: count by (alertname, name) (ALERTS{severity="critical",alertstate="firing"})
    eval_time: 8d20m
    exp_samples: []

# Pod a leads until minute 100, and its replacement c from minute 103. Pod b is a standby. At minute
# 110 the resource moves to a shard, and both pods report it for a while.
- name: alerts keep firing through a restart and a move to another shard
  interval: 1m
  input_series:
  - series: leader_election_master_status{name="manager.messaginginbox.dev",pod="a"}
    values: 1x100 stale
  - series: leader_election_master_status{name="manager.messaginginbox.dev",pod="b"}
    values: 0x120
  - series: leader_election_master_status{name="manager.messaginginbox.dev",pod="c"}
    values: _x103 1x17
  - series: messaginginbox_condition_status{namespace="shop",name="orders",condition="RetentionSafe",pod="a",instance="a:8443"}
    values: 0x100 stale
  - series: messaginginbox_renewal_last_scan_timestamp_seconds{namespace="shop",name="orders",pod="a",instance="a:8443"}
    values: -300000x100 stale
  - series: messaginginbox_prune_last_cutoff_timestamp_seconds{namespace="shop",name="orders",pod="a",instance="a:8443"}
    values: 20000x100 stale
  - series: messaginginbox_table_oldest_record_timestamp_seconds{namespace="shop",name="orders",pod="a",instance="a:8443"}
    values: 0x100 stale
  - series: messaginginbox_prune_next_run_timestamp_seconds{namespace="shop",name="orders",pod="a",instance="a:8443"}
    values: 9000x100 stale
  - series: messaginginbox_condition_status{namespace="shop",name="orders",condition="RetentionSafe",pod="c",instance="c:8443"}
    values: _x104 0x10 stale
  - series: messaginginbox_renewal_last_scan_timestamp_seconds{namespace="shop",name="orders",pod="c",instance="c:8443"}
    values: _x104 -300000x10 stale
  - series: messaginginbox_prune_last_cutoff_timestamp_seconds{namespace="shop",name="orders",pod="c",instance="c:8443"}
    values: _x104 20000x10 stale
  - series: messaginginbox_table_oldest_record_timestamp_seconds{namespace="shop",name="orders",pod="c",instance="c:8443"}
    values: _x104 0x10 stale
  - series: messaginginbox_prune_next_run_timestamp_seconds{namespace="shop",name="orders",pod="c",instance="c:8443"}
    values: _x104 9000x10 stale
  - series: messaginginbox_condition_status{namespace="shop",name="orders",condition="RetentionSafe",pod="shard",instance="shard:8443"}
    values: _x110 0x10
  - series: messaginginbox_renewal_last_scan_timestamp_seconds{namespace="shop",name="orders",pod="shard",instance="shard:8443"}
    values: _x110 -300000x10
  - series: messaginginbox_prune_last_cutoff_timestamp_seconds{namespace="shop",name="orders",pod="shard",instance="shard:8443"}
    values: _x110 20000x10
  - series: messaginginbox_table_oldest_record_timestamp_seconds{namespace="shop",name="orders",pod="shard",instance="shard:8443"}
    values: _x110 0x10
  - series: messaginginbox_prune_next_run_timestamp_seconds{namespace="shop",name="orders",pod="shard",instance="shard:8443"}
    values: _x110 9000x10
  promql_expr_test:
  - expr: count_over_time(ALERTS{alertstate="firing"}[29m30s])
    eval_time: 2h
    exp_samples:
    - {labels: '{alertname="InboxRetentionUnsafe",alertstate="firing",namespace="shop",name="orders",severity="critical",condition="RetentionSafe"}', value: 30}
    - {labels: '{alertname="InboxRenewalDue",alertstate="firing",namespace="shop",name="orders",severity="critical"}', value: 30}
    - {labels: '{alertname="InboxPruningBehind",alertstate="firing",namespace="shop",name="orders",severity="warning"}', value: 30}

- name: persistent and temporary renewal failures
  interval: 1m
  input_series:
  - series: messaginginbox_condition_status{namespace="shop",name="orders",condition="RecordsRenewed"}
    values: 0x90 1x10
  - series: messaginginbox_condition_status{namespace="shop",name="temporary",condition="RecordsRenewed"}
    values: 0x62 1x30
  alert_rule_test:
  - {alertname: InboxRenewalFails, eval_time: 89m, exp_alerts: []}
  - alertname: InboxRenewalFails
    eval_time: 90m
    exp_alerts:
    - exp_labels: {severity: warning, namespace: shop, name: orders, condition: RecordsRenewed}
      exp_annotations:
        summary: Renewal of inbox shop/orders is failing.
        description: >-
          RecordsRenewed has been False for 90 minutes. If that lasts, Symfony deletes the records of messages that
          wait in a queue, and a retry can handle a message twice.
          For the cause and the deadline, run:
          kubectl inbox status -n shop orders
        runbook_url: https://github.com/messaginginbox/operator/blob/main/docs/guides/runbook.md#inboxrenewalfails
  - {alertname: InboxRenewalFails, eval_time: 101m, exp_alerts: []}

- name: stock setup with Symfony's garbage collection, the initial hold and a 40-day-old failed message
  interval: 1m
  input_series:
  - series: leader_election_master_status{name="manager.messaginginbox.dev",pod="a"}
    values: 1x240
  - series: messaginginbox_renewal_deadline_timestamp_seconds{namespace="shop",name="orders"}
    values: 255600+60x240
  - series: messaginginbox_renewal_last_scan_timestamp_seconds{namespace="shop",name="orders"}
    values: 0+60x240
  - series: messaginginbox_renewal_interval_seconds{namespace="shop",name="orders"}
    values: 8100x240
  - series: messaginginbox_condition_status{namespace="shop",name="orders",condition="RetentionSafe"}
    values: 1x240
  - series: messaginginbox_condition_status{namespace="shop",name="orders",condition="PruningHealthy"}
    values: 1x240
  - series: messaginginbox_condition_status{namespace="shop",name="orders",condition="RecordsRenewed"}
    values: -1 1x239
  - series: messaginginbox_failure_oldest_message_age_seconds{namespace="shop",name="orders",transport="failed"}
    values: 3456000+60x240
  - series: messaginginbox_retention_application_period_seconds{namespace="shop",name="orders"}
    values: 604800x240
  - series: messaginginbox_prune_next_run_timestamp_seconds{namespace="shop",name="orders"}
    values: 900+60x240
  # During the hold, runs have no cutoff and expired records remain.
  - series: messaginginbox_prune_last_cutoff_timestamp_seconds{namespace="shop",name="orders"}
    values: _x120 -597600+60x120
  - series: messaginginbox_table_oldest_record_timestamp_seconds{namespace="shop",name="orders"}
    values: -3456000x119 -597600+60x120
  promql_expr_test:
  - expr: count_over_time(ALERTS{alertstate="firing"}[4h])
    eval_time: 4h
    exp_samples: []
