# What can be changed, with what "config/default" installs. values.schema.json checks it.

image:
  # Where your cluster pulls the image from.
  repository: messaging-inbox-operator
  # Empty: the version of the chart (appVersion).
  tag: ""
  # sha256:...; when set, it decides and the tag is only for people.
  digest: ""
  pullPolicy: IfNotPresent
# Names of Secrets in the release's namespace, for a private registry: [{name: registry}]. They are for the manager only. The Jobs run
# in the namespaces of the teams: each needs such a Secret there. Name it in jobDefaults.
imagePullSecrets: []

# Settings of the Jobs' pods, for each MessagingInbox that does not declare them itself: the fields of spec.pruning.job.
# jobDefaults:
#   tolerations: [{key: batch, operator: Exists}]
#   imagePullSecrets: [{name: registry}]
#   podLabels: {sidecar.istio.io/inject: "false"}
jobDefaults: {}

# The resource MessagingInbox itself. It is cluster-wide.
crd:
  # Install it, and bring it up to date with each "helm upgrade". Set false where an administrator or another
  # release installs it.
  install: true
  # Leave it at "helm uninstall": without it, Kubernetes deletes every MessagingInbox.
  keep: true

# Watch only the release's own namespace, with Roles instead of ClusterRoles.
namespaced: false

# Two or more managers: one leads, the others take over within seconds. From 2 on there is also a
# PodDisruptionBudget, which lets a drained node take one at a time.
replicas: 1

# Names of additional shards, such as [a, b]. Each gets a Deployment that reconciles the resources
# labelled messaginginbox.dev/shard=NAME. The main Deployment reconciles all other resources.
shards: []

metrics:
  enabled: true
  # TLS, and only for who may get /metrics. That is a cluster-wide question: with namespaced, secure metrics are off.
  # false: plain HTTP for everybody who reaches the pod.
  secure: true
  # For the Prometheus Operator; it must be installed first.
  serviceMonitor:
    enabled: false
    # Labels by which your Prometheus selects it.
    labels: {}
    # A Secret whose key "token" your Prometheus shows to the manager, where it may not read its own token for that: docs/metrics.md.
    tokenSecret: ""
  # The alerts of docs/metrics.md as a PrometheusRule, also for the Prometheus Operator.
  alerts:
    enabled: false
    labels: {}

networkPolicy:
  # Only readers of metrics may connect to the manager.
  enabled: false

jobAdmission:
  # Whoever steals the manager's token can make Jobs. With this they are Jobs of the operator's own shape and image only.
  enabled: false

secrets:
  # false: the manager reads Secrets only where a team lets it. Each team binds the ClusterRole
  # messaging-inbox-secret-reader to the manager's ServiceAccount. Not with namespaced.
  clusterWide: true

# Aggregate the rights on MessagingInbox to the cluster's own roles view, edit and admin: otherwise only cluster-admins
# may create one. With namespaced only where the release installs the definition (crd.install).
aggregatedRoles: true

# Arguments for the manager, such as --denied-cidrs=169.254.0.0/16: docs/reference/inbox-operator_manager.md.
extraArgs: []
# Environment variables for the manager, as in a pod. With a proxy, except the API server and what is in the cluster;
# Kubernetes fills in the address:
# - {name: HTTPS_PROXY, value: "http://proxy.example.org:3128"}
# - {name: NO_PROXY, value: "$(KUBERNETES_SERVICE_HOST),.svc,.cluster.local"}
extraEnv: []

# More volumes of the pod, and where the manager finds them, as in a pod. For a certificate of your own for the metrics:
# extraVolumes: [{name: metrics-certificate, secret: {secretName: inbox-metrics-tls}}]
# extraVolumeMounts: [{name: metrics-certificate, mountPath: /etc/metrics, readOnly: true}]
# extraArgs: [--metrics-cert-dir=/etc/metrics]
extraVolumes: []
extraVolumeMounts: []

resources:
  requests:
    cpu: 10m
    memory: 64Mi
  limits:
    memory: 128Mi
# The garbage collector's limit for the memory, a fifth below limits.memory: raise both together.
goMemoryLimit: 104MiB

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
