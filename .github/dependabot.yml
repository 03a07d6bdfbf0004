version: 2
updates:
# The modules share dependency versions, so that they also share the build cache. Each group
# therefore updates all modules in one pull request.
- package-ecosystem: gomod
  directories:
  - /
  - /hack/cluster
  - /hack/cluster/coredns
  - /hack/cluster/kubernetes
  - /hack/release
  - /test/alerts
  - /test/gitops
  schedule:
    interval: weekly
  commit-message:
    prefix: deps
  groups:
    # The Kubernetes libraries only compile at matching versions.
    kubernetes:
      patterns: ["k8s.io/*", "sigs.k8s.io/*"]
    go:
      patterns: ["*"]
      exclude-patterns: ["k8s.io/*", "sigs.k8s.io/*"]
- package-ecosystem: github-actions
  directory: /
  schedule:
    interval: weekly
  commit-message:
    prefix: ci
  groups:
    actions:
      patterns: ["*"]
