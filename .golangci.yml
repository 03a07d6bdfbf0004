version: "2"

run:
  allow-serial-runners: true # a second run waits for the first
  build-tags: [integration, extended, e2e, bench, site]

linters:
  default: none
  enable:
    - bodyclose
    - depguard
    - errcheck
    - errorlint
    - gocognit
    - gocritic
    - gosec
    - govet
    - ineffassign
    - misspell
    - nilerr
    - nolintlint
    - revive
    - rowserrcheck
    - sqlclosecheck
    - staticcheck
    - unconvert
    - unparam
    - unused
    - usestdlibvars
    - wastedassign
  settings:
    depguard:
      # Imports run downwards only: internal/cli or internal/operator, controllers, internal/observe,
      # internal/policy, then the domain packages, then internal/postgres.
      rules:
        # The policy and every internal package that it imports. The list is closed, so that no database
        # or broker client can come in indirectly.
        pure:
          list-mode: strict
          files:
            - "**/internal/policy/*.go"
            - "**/internal/redelivery/*.go"
            - "**/internal/schedule/*.go"
            - "**/internal/display/*.go"
            - "**/internal/errclass/*.go"
            - "**/internal/broker/queuesource/*.go"
            - "**/internal/inbox/lease/*.go"
            - "**/internal/inbox/reserved/*.go"
            - "!$test"
          allow:
            - $gostd
            - k8s.io/apimachinery/pkg
            - github.com/robfig/cron/v3
            - github.com/messaginginbox/operator/api/v1alpha1
            - github.com/messaginginbox/operator/internal/redelivery$
            - github.com/messaginginbox/operator/internal/schedule$
            - github.com/messaginginbox/operator/internal/display$
            - github.com/messaginginbox/operator/internal/errclass$
            - github.com/messaginginbox/operator/internal/broker/queuesource$
            - github.com/messaginginbox/operator/internal/inbox/lease$
            - github.com/messaginginbox/operator/internal/inbox/reserved$
          deny:
            - {pkg: net, desc: this package must not do I/O}
            - {pkg: os, desc: this package must not do I/O}
            - {pkg: database/sql, desc: this package must not do I/O}
        no-kubernetes:
          list-mode: lax
          files:
            - "**/internal/broker/**"
            - "**/internal/egress/**"
            - "**/internal/inbox/**"
            - "**/internal/schedule/**"
            - "**/internal/postgres/**"
            - "**/internal/pruner/**"
            - "**/internal/redelivery/**"
            - "**/internal/telemetry/**"
            - "**/internal/dbschema/*.go"
            - "**/internal/dbschema/businesskeys/**"
            - "**/internal/{display,errclass,tlscert}/**"
            - "**/test/simulation/**"
            - "**/internal/symfony/messenger/**"
            - "**/internal/symfony/project/**"
          deny:
            - {pkg: k8s.io, desc: this package must not depend on Kubernetes}
            - {pkg: sigs.k8s.io, desc: this package must not depend on Kubernetes}
            - {pkg: github.com/messaginginbox/operator/api, desc: this package must not depend on Kubernetes}
        postgres:
          list-mode: lax
          files:
            - "**/internal/postgres/**"
          deny:
            - {pkg: github.com/messaginginbox/operator/internal, desc: imports run downwards only}
            - {pkg: github.com/messaginginbox/operator/controllers, desc: imports run downwards only}
          allow:
            - github.com/messaginginbox/operator/internal/display
            - github.com/messaginginbox/operator/internal/egress
            - github.com/messaginginbox/operator/internal/errclass
            - github.com/messaginginbox/operator/internal/postgres
            - github.com/messaginginbox/operator/internal/tlscert
        egress:
          list-mode: lax
          files:
            - "**/internal/egress/**"
          deny:
            - {pkg: github.com/messaginginbox/operator/internal, desc: imports run downwards only}
            - {pkg: github.com/messaginginbox/operator/controllers, desc: imports run downwards only}
          allow:
            - github.com/messaginginbox/operator/internal/display
            - github.com/messaginginbox/operator/internal/egress
        below-policy:
          list-mode: lax
          files:
            - "**/internal/broker/**"
            - "**/internal/egress/**"
            - "**/internal/inbox/**"
            - "**/internal/schedule/**"
            - "**/internal/postgres/**"
            - "**/internal/pruner/**"
            - "**/internal/redelivery/**"
            - "**/internal/telemetry/**"
            - "**/internal/dbschema/*.go"
            - "**/internal/dbschema/businesskeys/**"
            - "**/internal/{display,errclass,tlscert}/**"
            - "**/test/simulation/**"
            - "**/internal/symfony/messenger/**"
            - "**/internal/symfony/project/**"
            - "**/internal/manifest/**"
          deny:
            - {pkg: github.com/messaginginbox/operator/internal/policy, desc: imports run downwards only}
            - {pkg: github.com/messaginginbox/operator/internal/cli, desc: imports run downwards only}
            - {pkg: github.com/messaginginbox/operator/controllers, desc: imports run downwards only}
        below-controllers:
          list-mode: lax
          files: ["**/internal/policy/**", "**/internal/observe/**", "**/internal/symfony/**",
                  "**/internal/standalone/**", "**/internal/run/**"]
          deny:
            - {pkg: github.com/messaginginbox/operator/internal/cli, desc: imports run downwards only}
            - {pkg: github.com/messaginginbox/operator/controllers, desc: imports run downwards only}
        controllers:
          list-mode: lax
          files: ["**/controllers/**", "**/internal/operator/**"]
          deny:
            - {pkg: github.com/messaginginbox/operator/internal/cli, desc: imports run downwards only}
        # The CLI links these packages, and either import would add hundreds of packages to its build.
        cli-build-time:
          list-mode: lax
          files: ["**/cmd/inbox/**", "**/api/**", "**/internal/**", "!**/internal/operator/**", "!$test"]
          deny:
            - {pkg: sigs.k8s.io/controller-runtime, desc: the CLI uses k8s.io/client-go/rest}
            - {pkg: k8s.io/client-go/kubernetes, desc: the CLI uses k8s.io/client-go/rest}
        api:
          list-mode: lax
          files: ["**/api/**"]
          allow: [github.com/messaginginbox/operator/internal/display] # formats durations, with the standard library alone
          deny:
            - {pkg: github.com/messaginginbox/operator/internal, desc: the API must be importable without the operator}
            - {pkg: github.com/messaginginbox/operator/controllers, desc: the API must be importable without the operator}
    errcheck:
      check-type-assertions: true
    gocognit:
      min-complexity: 20
    gocritic:
      enabled-tags: [diagnostic]
      disabled-checks:
        - sloppyReassign # conflicts with govet's shadow check
        - uncheckedInlineErr # false positive on client.IgnoreNotFound(err) != nil
      enabled-checks: [boolExprSimplify, nestingReduce, typeUnparen, unnecessaryBlock, yodaStyleExpr]
    govet:
      enable: [nilness, shadow]
    nolintlint:
      require-explanation: true
      require-specific: true
    rowserrcheck:
      packages: [github.com/jackc/pgx/v5]
    revive:
      enable-default-rules: true
      rules:
        - name: bare-return
        - name: confusing-results
        - name: datarace
        - name: deep-exit
        - name: early-return
        - name: identical-branches
        - name: import-shadowing
        - name: unconditional-recursion
        - name: unreachable-code
        - name: useless-break
  exclusions:
    rules:
      # Tests and tools run subprocesses, access files, and use throwaway passwords and weak randomness.
      - path: _test\.go$|^test/|^hack/
        linters: [gosec]
        text: G(101|204|301|302|304|306|404|702|703)

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
  uniq-by-line: false

formatters:
  enable: [gofmt, goimports]
  settings:
    goimports:
      local-prefixes: [github.com/messaginginbox/operator]
