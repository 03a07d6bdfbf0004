# Limits InboxOperatorDown and InboxOperatorGone to the installation's namespace, so that another
# team's manager cannot hide an outage. List it under `transformers`: unlike a component, a
# transformer runs after the overlay has set its namespace.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- transformer.yaml
