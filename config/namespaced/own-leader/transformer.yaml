apiVersion: builtin
kind: ReplacementTransformer
metadata:
  name: own-leader
replacements:
- source: {kind: PrometheusRule, name: messaging-inbox-alerts, fieldPath: metadata.namespace}
  targets:
  # Split at its quotes, an expression has the values of its two namespace matchers at 3 and 7.
  - select: {kind: PrometheusRule, name: messaging-inbox-alerts}
    fieldPaths:
    - spec.groups.0.rules.[alert=InboxOperatorDown].expr
    - spec.groups.0.rules.[alert=InboxOperatorGone].expr
    options: {delimiter: '"', index: 3}
  - select: {kind: PrometheusRule, name: messaging-inbox-alerts}
    fieldPaths:
    - spec.groups.0.rules.[alert=InboxOperatorDown].expr
    - spec.groups.0.rules.[alert=InboxOperatorGone].expr
    options: {delimiter: '"', index: 7}
  # Without this label, Alertmanager would take the outages of two teams for one alert.
  - select: {kind: PrometheusRule, name: messaging-inbox-alerts}
    fieldPaths:
    - spec.groups.0.rules.[alert=InboxOperatorDown].labels.namespace
    - spec.groups.0.rules.[alert=InboxOperatorGone].labels.namespace
    options: {create: true}
