{{- $labels := include "labels" . | fromYaml -}}
{{- $everySecret := or .Values.secrets.clusterWide .Values.namespaced -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: messaging-inbox-manager
  namespace: {{ .Release.Namespace }}
  labels: {{- toYaml $labels | nindent 4 }}
---
# files/role.yaml is generated from the markers in the operator's source.
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ include "role.kind" . }}
metadata:
  name: messaging-inbox-manager
  {{- if .Values.namespaced }}
  namespace: {{ .Release.Namespace }}
  {{- end }}
  labels: {{- toYaml $labels | nindent 4 }}
rules:
{{- range (.Files.Get "files/role.yaml" | fromYaml).rules }}
{{- if or $everySecret (not (has "secrets" .resources)) }}
{{ toYaml (list .) }}
{{- end }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ include "role.kind" . }}Binding
metadata:
  name: messaging-inbox-manager
  {{- if .Values.namespaced }}
  namespace: {{ .Release.Namespace }}
  {{- end }}
  labels: {{- toYaml $labels | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ include "role.kind" . }}
  name: messaging-inbox-manager
{{ include "subjects" . }}
---
# The manager's permissions in its own namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: messaging-inbox-manager-own-namespace
  namespace: {{ .Release.Namespace }}
  labels: {{- toYaml $labels | nindent 4 }}
rules: {{- toYaml (.Files.Get "files/own_namespace_role.yaml" | fromYaml).rules | nindent 0 }}
{{- if .Values.shards }}
# Each selector has its own Lease, whose name ends in a hash.
- {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, update]}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: messaging-inbox-manager-own-namespace
  namespace: {{ .Release.Namespace }}
  labels: {{- toYaml $labels | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: messaging-inbox-manager-own-namespace
{{ include "subjects" . }}
{{- if not $everySecret }}
---
# Each team binds it to the manager's ServiceAccount in its own namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: messaging-inbox-secret-reader
  labels: {{- toYaml $labels | nindent 4 }}
rules:
- apiGroups: [""]
  resources: [secrets]
  verbs: [get]
{{- end }}
{{- if and .Values.aggregatedRoles (or .Values.crd.install (not .Values.namespaced)) }}
{{- range $name := list "viewer" "editor" }}
{{- $role := $.Files.Get (printf "files/%s_role.yaml" $name) | fromYaml }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: messaging-inbox-{{ $name }}
  labels: {{- toYaml (merge $role.metadata.labels $labels) | nindent 4 }}
rules: {{- toYaml $role.rules | nindent 0 }}
{{- end }}
{{- end }}
