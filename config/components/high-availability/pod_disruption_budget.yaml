apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: messaging-inbox-manager
  namespace: messaging-inbox-system
  labels:
    app.kubernetes.io/name: messaging-inbox-operator
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: messaging-inbox-operator
      app.kubernetes.io/component: manager
