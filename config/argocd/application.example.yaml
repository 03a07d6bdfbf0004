apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: shop
  namespace: argocd
spec:
  project: default
  source:
    repoURL: https://git.example.com/platform.git
    targetRevision: main
    path: apps/shop
    directory: {recurse: true}
  destination:
    server: https://kubernetes.default.svc
    namespace: shop
  syncPolicy:
    automated: {prune: true, selfHeal: true}
    syncOptions: [CreateNamespace=true, ServerSideApply=true]
    # Retry until the inbox is Ready, each time with the newest commit. refresh needs Argo CD 3.2.
    retry:
      limit: -1
      refresh: true
      backoff: {duration: 10s, factor: 2, maxDuration: 1m}
