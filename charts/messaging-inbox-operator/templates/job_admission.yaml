{{- if .Values.jobAdmission.enabled }}
{{- $manifest := .Files.Get "files/policy.yaml" | replace "messaging-inbox-operator:dev" (include "image" .) }}
{{- range splitList "\n---" $manifest }}
{{- $object := fromYaml . }}
{{- $_ := set $object.metadata "labels" (include "labels" $ | fromYaml) }}
---
{{ toYaml $object }}
{{- end }}
{{- end }}
