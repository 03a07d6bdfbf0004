{{/* Selector labels of the manager's pods. */}}
{{- define "manager.labels" -}}
app.kubernetes.io/name: messaging-inbox-operator
app.kubernetes.io/component: manager
{{- end }}

{{/* Labels of every object. They change between releases, so no selector may use them. */}}
{{- define "labels" -}}
{{- $labels := dict "app.kubernetes.io/name" "messaging-inbox-operator" "app.kubernetes.io/instance" .Release.Name }}
{{- $_ := set $labels "app.kubernetes.io/version" (.Chart.AppVersion | replace "+" "_" | trunc 63 | trimAll "-_.") }}
{{- toYaml (mergeOverwrite $labels (.Values.commonLabels | default dict)) }}
{{- end }}

{{/*
jobDefaults with commonLabels, as JSON, or empty if neither is set. Jobs do not get the instance
label, by which Argo CD may track the objects of a release.
*/}}
{{- define "job.defaults" -}}
{{- $defaults := deepCopy (.Values.jobDefaults | default dict) }}
{{- with .Values.commonLabels }}
{{- $_ := set $defaults "podLabels" (mergeOverwrite (deepCopy .) ($defaults.podLabels | default dict)) }}
{{- end }}
{{- with $defaults }}{{ toJson . }}{{ end }}
{{- end }}

{{- define "image" -}}
{{- if and .Values.image.digest (contains "@" (.Values.image.tag | default "")) }}
{{- fail "image.tag already contains a digest: remove image.digest" }}
{{- end -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- with .Values.image.digest }}@{{ . }}{{ end }}
{{- end }}

{{/* Default environment variables. extraEnv overrides them by name. */}}
{{- define "manager.env" -}}
- name: GOGC
  value: "50"
- name: GOMEMLIMIT
  value: {{ .Values.goMemoryLimit }}
- name: POD_NAME
  valueFrom:
    fieldRef:
      apiVersion: v1
      fieldPath: metadata.name
- name: POD_NAMESPACE
  valueFrom:
    fieldRef:
      apiVersion: v1
      fieldPath: metadata.namespace
{{- if .Values.namespaced }}
- name: WATCH_NAMESPACE
  valueFrom:
    fieldRef:
      apiVersion: v1
      fieldPath: metadata.namespace
{{- end }}
{{- end }}

{{/* The kind of the manager's role. */}}
{{- define "role.kind" -}}
{{ if .Values.namespaced }}Role{{ else }}ClusterRole{{ end }}
{{- end }}

{{/* The metrics mode: "secure", "plain" or empty (disabled). Secure metrics need cluster-wide privileges. */}}
{{- define "metrics" -}}
{{- if and .Values.metrics.enabled (not .Values.metrics.secure) }}plain
{{- else if and .Values.metrics.enabled (not .Values.namespaced) }}secure
{{- end }}
{{- end }}

{{/* The subjects of the manager's role bindings. */}}
{{- define "subjects" -}}
subjects:
- kind: ServiceAccount
  name: messaging-inbox-manager
  namespace: {{ .Release.Namespace }}
{{- end }}
