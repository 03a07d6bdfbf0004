# Removes the manager's cluster-wide access to Secrets. Each team grants access in its own
# namespace, as in secret_reader_binding.example.yaml. The manager cannot watch Secrets in this
# mode, so a changed Secret takes effect at the next periodic reconcile.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
- secret_reader_role.yaml
patches:
- target: {kind: ClusterRole, name: messaging-inbox-manager}
  patch: |-
    - {op: test, path: /rules/1/resources/0, value: secrets}
    - {op: remove, path: /rules/1}
- target: {kind: Deployment, labelSelector: app.kubernetes.io/component=manager}
  patch: |-
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --watch-secrets=false}
