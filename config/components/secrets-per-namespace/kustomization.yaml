# The manager reads the Secrets of those namespaces only whose owners let it: each team binds the
# ClusterRole messaging-inbox-secret-reader to the manager's ServiceAccount in its own namespace,
# as in secret_reader_binding.example.yaml. What is lost: a changed Secret is taken up at the next
# look (a minute, or five while all is well) instead of at once.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
- secret_reader_role.yaml
patches:
- target: {kind: ClusterRole, name: messaging-inbox-manager}
  patch: |-
    - {op: test, path: /rules/2/resources/0, value: secrets}
    - {op: remove, path: /rules/2}
- target: {kind: Deployment, labelSelector: app.kubernetes.io/component=manager}
  patch: |-
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --watch-secrets=false}
