apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: messaging-inbox-secret-reader
  labels:
    app.kubernetes.io/name: messaging-inbox-operator
rules:
- apiGroups: [""]
  resources: [secrets]
  verbs: [get]
