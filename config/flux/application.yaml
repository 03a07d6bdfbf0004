apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: shop-database
  namespace: flux-system
spec:
  sourceRef: {kind: GitRepository, name: flux-system}
  path: ./apps/shop/database
  interval: 10m
  retryInterval: 1m
  timeout: 5m
  prune: true
  wait: true
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: shop-inbox
  namespace: flux-system
spec:
  dependsOn:
  - name: messaging-inbox-operator
  - name: shop-database
  sourceRef: {kind: GitRepository, name: flux-system}
  path: ./apps/shop/inbox
  interval: 10m
  retryInterval: 1m
  timeout: 5m
  prune: true
  wait: true
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: shop-workers
  namespace: flux-system
spec:
  dependsOn:
  - name: shop-inbox
  sourceRef: {kind: GitRepository, name: flux-system}
  path: ./apps/shop/workers
  interval: 10m
  retryInterval: 1m
  timeout: 5m
  prune: true
  wait: true
