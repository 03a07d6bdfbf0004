{{- /* The CRD is a template because Helm does not upgrade files in crds/. */ -}}
{{- if .Values.crd.install }}
{{- $crd := .Files.Get "files/messaginginboxes.yaml" | fromYaml }}
{{- $_ := set $crd.metadata "labels" (include "labels" . | fromYaml) }}
{{- if .Values.crd.keep }}
{{- $_ := set $crd.metadata.annotations "helm.sh/resource-policy" "keep" }}
{{- end }}
{{ toYaml $crd }}
{{- end }}
