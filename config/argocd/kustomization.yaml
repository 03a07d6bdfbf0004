# A patch that adds the MessagingInbox health check to Argo CD's ConfigMap:
#
#   kubectl -n argocd patch configmap argocd-cm --patch "$(kubectl kustomize config/argocd)"
#
# Do not apply it: even a server-side apply can erase the ConfigMap's other keys.
# If other manifests manage argocd-cm, copy the key into them instead.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
generatorOptions:
  disableNameSuffixHash: true
configMapGenerator:
- name: argocd-cm
  files:
  - resource.customizations.health.messaginginbox.dev_MessagingInbox=health.lua
