name: test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    name: ${{ matrix.name }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        include:
        # The parts of "make test-all".
        - {name: test, targets: test}
        - {name: extended, targets: dependencies test-extended test-symfony}
        - {name: static, targets: dependencies fmt-check check-generated lint coverage test-tools test-site}
        - {name: race, targets: dependencies test-race}
        - {name: faults, targets: dependencies test-model test-faults}
        - {name: versions, targets: dependencies test-versions}
        - {name: chart, targets: test-chart}
        - {name: alerts, targets: test-alerts}
        - {name: node, targets: dependencies test-node}
        - {name: e2e, targets: dependencies test-e2e}
        # Only on GitHub.
        - {name: docker, targets: docker-image}
        - {name: flux, targets: test-gitops}
        - {name: kind, targets: dependencies test-e2e, context: kind-kind}
    steps:
    - uses: actions/checkout@v5
      with:
        persist-credentials: false
    - uses: actions/setup-go@v6
      with:
        go-version: 1.26.x
        check-latest: true
        cache-dependency-path: "**/go.sum"
    # The tests use micromamba to install prebuilt servers and tools.
    - uses: mamba-org/setup-micromamba@v2
    - if: matrix.name == 'kind'
      uses: helm/kind-action@v1
      with:
        cluster_name: kind
    - run: hack/run-parts ${{ matrix.targets }}
      env:
        INBOX_TEST_CONTEXT: ${{ matrix.context }}
