# Installs the operator for a single namespace, without cluster-wide privileges. An administrator
# must first install ../api and grant two permissions in that namespace: see "Single namespace" in
# docs/getting-started/install.md. Set `namespace` below to the team's namespace.
#
# Metrics are disabled, because authenticating scrapes needs cluster-wide privileges. To enable
# them, add the component ./monitoring, or bind system:auth-delegator to the manager's
# ServiceAccount and remove the --metrics-bind-address patch.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: messaging-inbox
namePrefix: messaging-inbox-
labels:
- pairs:
    app.kubernetes.io/name: messaging-inbox-operator
resources:
- ../rbac
- ../manager
patches:
- target:
    kind: ClusterRole
    name: manager
  options:
    allowKindChange: true
  patch: |-
    - {op: replace, path: /kind, value: Role}
- target:
    kind: ClusterRoleBinding
    name: manager
  options:
    allowKindChange: true
  patch: |-
    - {op: replace, path: /kind, value: RoleBinding}
    - {op: replace, path: /roleRef/kind, value: Role}
- target:
    kind: Deployment
    name: manager
  patch: |-
    - {op: test, path: /spec/template/spec/containers/0/args/2, value: "--metrics-bind-address=:8443"}
    - {op: replace, path: /spec/template/spec/containers/0/args/2, value: --metrics-bind-address=0}
    - op: add
      path: /spec/template/spec/containers/0/env/-
      value:
        name: WATCH_NAMESPACE
        valueFrom:
          fieldRef:
            apiVersion: v1
            fieldPath: metadata.namespace
