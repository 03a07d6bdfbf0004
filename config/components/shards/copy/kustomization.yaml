# Copies the manager's Deployment. It is a separate component because kustomize applies
# replacements after patches.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
- deployment.yaml
replacements:
- source: {kind: Deployment, name: messaging-inbox-manager, fieldPath: metadata.namespace}
  targets:
  - select: {kind: Deployment, name: messaging-inbox-manager-a}
    fieldPaths: [metadata.namespace]
- source: {kind: Deployment, name: messaging-inbox-manager, fieldPath: metadata.labels}
  targets:
  - select: {kind: Deployment, name: messaging-inbox-manager-a}
    fieldPaths: [metadata.labels]
- source: {kind: Deployment, name: messaging-inbox-manager, fieldPath: spec}
  targets:
  - select: {kind: Deployment, name: messaging-inbox-manager-a}
    fieldPaths: [spec]
