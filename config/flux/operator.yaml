apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: messaging-inbox-operator
  namespace: flux-system
spec:
  sourceRef: {kind: GitRepository, name: flux-system}
  path: ./infrastructure/messaging-inbox-operator
  interval: 1h
  retryInterval: 1m
  timeout: 5m
  prune: true
  wait: true
  patches:
  # Deleting the CRD would delete every MessagingInbox.
  - patch: |-
      apiVersion: apiextensions.k8s.io/v1
      kind: CustomResourceDefinition
      metadata:
        name: messaginginboxes.messaginginbox.dev
        annotations:
          kustomize.toolkit.fluxcd.io/prune: disabled
