# Adds plain metrics, a ServiceMonitor and the alerts to a single-namespace installation. Use it with
# ../own-leader, as "Single namespace" in docs/guides/monitoring.md shows.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
- ../../prometheus
components:
- ../../components/plain-metrics
patches:
- target: {kind: ServiceMonitor, name: messaging-inbox-manager}
  patch: |-
    - {op: remove, path: /spec/endpoints/0/scheme}
    - {op: remove, path: /spec/endpoints/0/bearerTokenFile}
    - {op: remove, path: /spec/endpoints/0/tlsConfig}
