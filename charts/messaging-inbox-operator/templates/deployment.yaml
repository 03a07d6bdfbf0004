{{- $metrics := include "metrics" . -}}
{{- $labels := merge (include "manager.labels" . | fromYaml) (include "labels" . | fromYaml) -}}
{{- range $shard := prepend (.Values.shards | default list) "" }}
{{- with $ }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: messaging-inbox-manager{{ with $shard }}-{{ . }}{{ end }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- toYaml $labels | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels:
      {{- include "manager.labels" . | nindent 6 }}
      {{- with $shard }}
      messaginginbox.dev/shard: {{ quote . }}
      {{- end }}
    {{- if not $shard }}
    matchExpressions:
    - {key: messaginginbox.dev/shard, operator: DoesNotExist}
    {{- end }}
  template:
    metadata:
      labels:
        {{- toYaml (mergeOverwrite (deepCopy $labels) (.Values.podLabels | default dict)) | nindent 8 }}
        {{- with $shard }}
        messaginginbox.dev/shard: {{ quote . }}
        {{- end }}
      annotations:
        {{- $annotations := dict "kubectl.kubernetes.io/default-container" "manager" }}
        {{- toYaml (merge dict (.Values.podAnnotations | default dict) $annotations) | nindent 8 }}
    spec:
      serviceAccountName: messaging-inbox-manager
      terminationGracePeriodSeconds: 10
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
      {{- toYaml . | nindent 6 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
      {{- toYaml . | nindent 6 }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext:
        {{- toYaml .Values.podSecurityContext | nindent 8 }}
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels:
            {{- include "manager.labels" . | nindent 12 }}
      containers:
      - name: manager
        image: {{ include "image" . }}
        imagePullPolicy: {{ .Values.image.pullPolicy }}
        args:
        - manager
        - --leader-elect
        - --metrics-bind-address={{ if $metrics }}:8443{{ else }}0{{ end }}
        - --health-probe-bind-address=:8081
        {{- if eq $metrics "plain" }}
        - --metrics-secure=false
        {{- end }}
        {{- if not (or .Values.secrets.clusterWide .Values.namespaced) }}
        - --watch-secrets=false
        {{- end }}
        {{- with include "job.defaults" . }}
        - {{ printf "--job-defaults=%s" . | toYaml }}
        {{- end }}
        {{- range .Values.extraArgs }}
        - {{ toYaml . }}
        {{- end }}
        {{- if $shard }}
        - --watch-label-selector=messaginginbox.dev/shard={{ $shard }}
        {{- else if .Values.shards }}
        - --watch-label-selector=messaginginbox.dev/shard notin ({{ join "," .Values.shards }})
        {{- end }}
        env:
        {{- $replaced := dict }}
        {{- range .Values.extraEnv }}
        {{- $_ := set $replaced .name true }}
        {{- end }}
        {{- range include "manager.env" . | fromYamlArray }}
        {{- if not (hasKey $replaced .name) }}
        - {{ toYaml . | nindent 10 | trim }}
        {{- end }}
        {{- end }}
        {{- with .Values.extraEnv }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        ports:
        - name: metrics
          containerPort: 8443
        - name: health
          containerPort: 8081
        livenessProbe:
          httpGet:
            path: /healthz
            port: health
          initialDelaySeconds: 10
          periodSeconds: 20
        readinessProbe:
          httpGet:
            path: /readyz
            port: health
          periodSeconds: 5
        resources:
          {{- toYaml .Values.resources | nindent 10 }}
        securityContext:
          {{- toYaml .Values.securityContext | nindent 10 }}
        {{- with .Values.extraVolumeMounts }}
        volumeMounts:
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.extraVolumes }}
      volumes:
      {{- toYaml . | nindent 6 }}
      {{- end }}
{{- end }}
{{- end }}
{{- if gt (int .Values.replicas) 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: messaging-inbox-manager
  namespace: {{ .Release.Namespace }}
  labels: {{- include "labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "manager.labels" . | nindent 6 }}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: messaging-inbox-manager
  namespace: {{ .Release.Namespace }}
  labels: {{- include "labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "manager.labels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
  - ports:
    - {port: metrics, protocol: TCP}
{{- end }}
