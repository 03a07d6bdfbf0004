rule_files: [shop.yaml, blog.yaml]
evaluation_interval: 5m
tests:
- name: shop is down from minute 20, and blog from hour 1 to hour 2
  interval: 1m
  input_series:
  - series: leader_election_master_status{name="manager.messaginginbox.dev",namespace="shop"}
    values: 1x19 stale
  - series: leader_election_master_status{name="manager.messaginginbox.dev",namespace="blog"}
    values: 1x59 stale _x59 1x1400
  promql_expr_test:
  - expr: &firing count by (alertname, namespace) (ALERTS{alertstate="firing"})
    eval_time: 15m
    exp_samples: []
  - expr: *firing
    eval_time: 45m
    exp_samples:
    - {labels: '{alertname="InboxOperatorDown",namespace="shop"}', value: 1}
  - expr: *firing
    eval_time: 90m
    exp_samples:
    - {labels: '{alertname="InboxOperatorDown",namespace="shop"}', value: 1}
    - {labels: '{alertname="InboxOperatorDown",namespace="blog"}', value: 1}
  - expr: *firing
    eval_time: 25h
    exp_samples:
    - {labels: '{alertname="InboxOperatorDown",namespace="shop"}', value: 1}
    - {labels: '{alertname="InboxOperatorGone",namespace="shop"}', value: 1}
