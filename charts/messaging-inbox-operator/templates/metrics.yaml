{{- $metrics := include "metrics" . -}}
{{- $labels := include "labels" . | fromYaml -}}
{{- if and (not $metrics) (or .Values.metrics.serviceMonitor.enabled .Values.metrics.alerts.enabled) }}
{{- fail "serviceMonitor and alerts require metrics.enabled=true and, if namespaced, metrics.secure=false" }}
{{- end }}
{{- if $metrics }}
apiVersion: v1
kind: Service
metadata:
  name: messaging-inbox-metrics
  namespace: {{ .Release.Namespace }}
  labels:
    {{- toYaml $labels | nindent 4 }}
    app.kubernetes.io/component: metrics
spec:
  selector:
    {{- include "manager.labels" . | nindent 4 }}
  ports:
  - name: metrics
    port: 8443
    targetPort: metrics
{{- end }}
{{- if eq $metrics "secure" }}
---
# Lets the manager authenticate and authorize metrics requests.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: messaging-inbox-metrics-auth
  labels:
    {{- toYaml $labels | nindent 4 }}
rules:
- apiGroups: [authentication.k8s.io]
  resources: [tokenreviews]
  verbs: [create]
- apiGroups: [authorization.k8s.io]
  resources: [subjectaccessreviews]
  verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: messaging-inbox-metrics-auth
  labels:
    {{- toYaml $labels | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: messaging-inbox-metrics-auth
{{ include "subjects" . }}
---
# Bind this to the ServiceAccount of your Prometheus.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: messaging-inbox-metrics-reader
  labels:
    {{- toYaml $labels | nindent 4 }}
rules:
- nonResourceURLs: [/metrics]
  verbs: [get]
{{- end }}
{{- if and $metrics .Values.metrics.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: messaging-inbox-manager
  namespace: {{ .Release.Namespace }}
  labels:
    {{- toYaml (merge dict (.Values.metrics.serviceMonitor.labels | default dict) $labels) | nindent 4 }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: messaging-inbox-operator
      app.kubernetes.io/component: metrics
  endpoints:
  - port: metrics
    path: /metrics
    {{- if eq $metrics "secure" }}
    scheme: https
    {{- with .Values.metrics.serviceMonitor.tokenSecret }}
    authorization:
      credentials: {name: {{ . }}, key: token}
    {{- else }}
    bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
    {{- end }}
    # The default certificate is self-signed.
    tlsConfig:
      insecureSkipVerify: true
    {{- end }}
    interval: 30s
    # Keep the MessagingInbox's namespace label instead of replacing it with the manager's.
    honorLabels: true
{{- end }}
{{- if .Values.metrics.alerts.enabled }}
{{- $alerts := .Files.Get "files/alerts.yaml" }}
{{- /* Each shard has its own leader. */ -}}
{{- $alerts = replace "vector(0)) < 1" (printf "vector(0)) < %d" (add1 (len (.Values.shards | default list)))) $alerts }}
{{- $spec := (fromYaml $alerts).spec }}
{{- range (first $spec.groups).rules }}
{{- if and $.Values.namespaced (contains "leader_election_master_status" .expr) }}
{{- /* Another team's leader must not hide an outage, and its outage is a separate alert. */ -}}
{{- $_ := set . "expr" (replace `namespace=~".*"` (printf "namespace=~%q" $.Release.Namespace) .expr) }}
{{- $_ = set .labels "namespace" $.Release.Namespace }}
{{- end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: messaging-inbox-alerts
  namespace: {{ .Release.Namespace }}
  labels:
    {{- toYaml (merge dict (.Values.metrics.alerts.labels | default dict) $labels) | nindent 4 }}
spec: {{- toYaml $spec | nindent 2 }}
{{- end }}
