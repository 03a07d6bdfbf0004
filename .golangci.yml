version: "2"

run:
  timeout: 10m
  allow-serial-runners: true # a second run waits for the first
  build-tags: [integration, e2e, bench]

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
      # Imports run downwards only: internal/cli, internal/operator, controllers, internal/assessment,
      # then what decides about PostgreSQL, then internal/database.
      rules:
        no-kubernetes:
          list-mode: lax
          files:
            - "**/internal/boundary/**"
            - "**/internal/database/**"
            - "**/internal/broker/**"
            - "**/internal/audit/**"
            - "**/internal/businesskeys/**"
            - "**/internal/collation/**"
            - "**/internal/dbschema/**"
            - "**/internal/metrics/**"
            - "**/internal/lease/**"
            - "**/internal/pace/**"
            - "**/internal/lint/**"
            - "**/internal/messenger/**"
            - "**/internal/drill/**"
            - "**/internal/probe/**"
            - "**/internal/project/**"
            - "**/internal/pruner/**"
            - "**/internal/redelivery/**"
            - "**/internal/samedatabase/**"
            - "**/internal/schedule/**"
            - "**/internal/simulation/**"
            - "**/internal/symfonyyaml/**"
            - "**/internal/tablestats/**"
            - "**/internal/tracing/**"
            - "**/internal/waiting/**"
            - "**/internal/writerclock/**"
          deny:
            - {pkg: k8s.io, desc: this package knows nothing of Kubernetes}
            - {pkg: sigs.k8s.io, desc: this package knows nothing of Kubernetes}
            - {pkg: github.com/messaginginbox/operator/api, desc: this package knows nothing of Kubernetes}
        database:
          list-mode: lax
          files: ["**/internal/database/**"]
          deny:
            - {pkg: github.com/messaginginbox/operator, desc: internal/database is above internal/boundary only}
          allow:
            - github.com/messaginginbox/operator/internal/boundary
            - github.com/messaginginbox/operator/internal/database
            - github.com/messaginginbox/operator/test/beside
            - github.com/messaginginbox/operator/test/certificates
            - github.com/messaginginbox/operator/test/connect
            - github.com/messaginginbox/operator/test/hostile
            - github.com/messaginginbox/operator/test/must
            - github.com/messaginginbox/operator/test/pgbouncer
            - github.com/messaginginbox/operator/test/postgres
            - github.com/messaginginbox/operator/test/wait
        boundary:
          list-mode: lax
          files: ["**/internal/boundary/**"]
          deny:
            - {pkg: github.com/messaginginbox/operator, desc: internal/boundary is below internal/database}
          allow:
            - github.com/messaginginbox/operator/test/must
        below-assessment:
          list-mode: lax
          files:
            - "**/internal/broker/**"
            - "**/internal/audit/**"
            - "**/internal/businesskeys/**"
            - "**/internal/collation/**"
            - "**/internal/dbschema/**"
            - "**/internal/importer/**"
            - "**/internal/lint/**"
            - "**/internal/drill/**"
            - "**/internal/manifest/**"
            - "**/internal/metrics/**"
            - "**/internal/messenger/**"
            - "**/internal/lease/**"
            - "**/internal/pace/**"
            - "**/internal/pruner/**"
            - "**/internal/redelivery/**"
            - "**/internal/samedatabase/**"
            - "**/internal/schedule/**"
            - "**/internal/simulation/**"
            - "**/internal/symfonyyaml/**"
            - "**/internal/tablestats/**"
            - "**/internal/tracing/**"
            - "**/internal/writerclock/**"
          deny:
            - {pkg: github.com/messaginginbox/operator/internal/assessment, desc: imports run downwards only}
            - {pkg: github.com/messaginginbox/operator/internal/cli, desc: imports run downwards only}
            - {pkg: github.com/messaginginbox/operator/controllers, desc: imports run downwards only}
        assessment:
          list-mode: lax
          files: ["**/internal/assessment/**", "**/internal/check/**", "**/internal/jobconfig/**", "**/internal/jobrun/**"]
          deny:
            - {pkg: github.com/messaginginbox/operator/internal/cli, desc: imports run downwards only}
            - {pkg: github.com/messaginginbox/operator/controllers, desc: imports run downwards only}
        controllers:
          list-mode: lax
          files: ["**/controllers/**"]
          deny:
            - {pkg: github.com/messaginginbox/operator/internal/cli, desc: imports run downwards only}
        api:
          list-mode: lax
          files: ["**/api/**"]
          deny:
            - {pkg: github.com/messaginginbox/operator/internal, desc: others import the API without the operator}
            - {pkg: github.com/messaginginbox/operator/controllers, desc: others import the API without the operator}
    errcheck:
      check-type-assertions: true
    gocognit:
      min-complexity: 20
    gocritic:
      enabled-tags: [diagnostic]
      disabled-checks:
        - sloppyReassign # asks for what govet's shadow forbids
        - uncheckedInlineErr # does not know client.IgnoreNotFound(err) != nil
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
      # Tests run programs, read files, know passwords that they have just made and pick moments at random.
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
