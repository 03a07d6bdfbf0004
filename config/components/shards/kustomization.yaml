# A second manager for the resources labeled messaginginbox.dev/shard=a (docs/getting-started/install.md).
# List this component last: it copies the first manager as the other components leave it.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
components:
- copy
patches:
- target: {kind: Deployment, name: messaging-inbox-manager}
  patch: |-
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: "--watch-label-selector=messaginginbox.dev/shard notin (a)"}
- target: {kind: Deployment, name: messaging-inbox-manager-a}
  patch: |-
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: "--watch-label-selector=messaginginbox.dev/shard=a"}
    - {op: remove, path: /spec/selector/matchExpressions}
    - {op: add, path: /spec/selector/matchLabels/messaginginbox.dev~1shard, value: a}
    - {op: add, path: /spec/template/metadata/labels/messaginginbox.dev~1shard, value: a}
# Each selector has its own Lease, whose name ends in a hash.
- target: {kind: Role, name: messaging-inbox-manager-own-namespace}
  patch: |-
    - {op: add, path: /rules/-, value: {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, update]}}
