# Runs on a schedule, because a random seed can find a fault that the latest change did not cause.
name: soak

on:
  schedule:
  - cron: "43 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  soak:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
    - uses: actions/checkout@v5
      with:
        persist-credentials: false
    - uses: actions/setup-go@v6
      with:
        go-version: 1.26.x
        check-latest: true
        cache-dependency-path: "**/go.sum"
    # The history model uses micromamba to install a prebuilt API server.
    - uses: mamba-org/setup-micromamba@v2
    - run: hack/run-parts dependencies soak
    - if: failure()
      uses: actions/upload-artifact@v4
      with:
        name: failing-cases
        path: |
          **/testdata/rapid
          **/testdata/fuzz
