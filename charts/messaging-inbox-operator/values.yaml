# The defaults install the same objects as config/default.

image:
  # Image name without a tag.
  repository: messaging-inbox-operator
  # Defaults to the chart's appVersion. It may end in a digest (v1@sha256:...) if digest is empty.
  tag: ""
  # A digest (sha256:...) takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent
# Pull Secrets for the manager, such as [{name: registry}]. Jobs run in each resource's namespace
# and use jobDefaults.imagePullSecrets instead.
imagePullSecrets: []

# Labels of every object of the chart, the manager's pods, and the Jobs and their pods, such as
# {cost-center: platform}.
commonLabels: {}

# Defaults for spec.job of every MessagingInbox. For example:
#   tolerations: [{key: batch, operator: Exists}]
#   imagePullSecrets: [{name: registry}]
#   podLabels: {sidecar.istio.io/inject: "false"}
jobDefaults: {}

crd:
  # Install and upgrade the CRD. Set to false if it is managed elsewhere.
  install: true
  # Keep the CRD on uninstall. Deleting the CRD deletes every MessagingInbox.
  keep: true

# Watch only the release's own namespace, with Roles instead of ClusterRoles.
namespaced: false

# Additional replicas are standbys. Two or more also create a PodDisruptionBudget.
replicas: 1

# Names of additional shards, such as [a, b]. Each gets a Deployment that reconciles the resources
# labeled messaginginbox.dev/shard=NAME. The main Deployment reconciles all other resources.
shards: []

metrics:
  enabled: true
  # Require TLS and authorization. With namespaced, metrics are served only if this is false.
  secure: true
  # Requires the Prometheus Operator.
  serviceMonitor:
    enabled: false
    # Labels by which your Prometheus selects it.
    labels: {}
    # Name of a Secret whose "token" key holds the bearer token. Defaults to Prometheus' own token.
    tokenSecret: ""
  # Create a PrometheusRule. Requires the Prometheus Operator.
  alerts:
    enabled: false
    labels: {}

networkPolicy:
  # Allow ingress only to the metrics port.
  enabled: false

jobAdmission:
  # Allow the manager to create only restricted Jobs that run the operator's image.
  enabled: false

secrets:
  # If false, each team must bind the ClusterRole messaging-inbox-secret-reader to the manager's
  # ServiceAccount in its own namespace. Ignored with namespaced.
  clusterWide: true

# Add MessagingInbox permissions to the built-in view, edit and admin roles. With namespaced, this
# also requires crd.install.
aggregatedRoles: true

# Additional manager flags, such as --allowed-hosts=*.shop.svc.
extraArgs: []
# Additional environment variables of the manager.
extraEnv: []

# Additional volumes. For example, to serve metrics with your own certificate:
#   extraVolumes: [{name: metrics-certificate, secret: {secretName: inbox-metrics-tls}}]
#   extraVolumeMounts: [{name: metrics-certificate, mountPath: /etc/metrics, readOnly: true}]
#   extraArgs: [--metrics-cert-dir=/etc/metrics]
extraVolumes: []
extraVolumeMounts: []

resources:
  requests:
    cpu: 10m
    memory: 64Mi
  limits:
    memory: 128Mi
# GOMEMLIMIT. Keep it about 20% below resources.limits.memory.
goMemoryLimit: 104MiB

# Security contexts of the manager's pod and container. Set a key to null to remove it.
podSecurityContext:
  runAsNonRoot: true
  seccompProfile:
    type: RuntimeDefault
securityContext:
  # The image's group, repeated for admission policies. OpenShift assigns runAsUser.
  runAsGroup: 65532
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
