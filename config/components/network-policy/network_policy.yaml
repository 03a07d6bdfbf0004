# Egress is unrestricted, because each resource names its own database. To restrict it, use the
# manager's --allowed-hosts and --denied-cidrs flags, or add egress rules for the databases, DNS and
# the API server. This policy does not select the Jobs, which also connect to the scanned queues.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: messaging-inbox-manager
  namespace: messaging-inbox-system
  labels:
    app.kubernetes.io/name: messaging-inbox-operator
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: messaging-inbox-operator
      app.kubernetes.io/component: manager
  policyTypes: [Ingress]
  ingress:
  - ports:
    - {port: metrics, protocol: TCP}
