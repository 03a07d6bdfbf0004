# Deploys an application with Argo CD. To start the workers after the inbox is Ready, set the
# annotation argocd.argoproj.io/sync-wave to "-3" on the Secret, "-2" on the migration's Job (a Sync
# hook) and "-1" on the MessagingInbox.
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
    # The first sync fails if another controller has not yet created the database Secret.
    retry:
      limit: 5
      backoff: {duration: 10s, factor: 2, maxDuration: 1m}
