# .github/workflows/inbox.yaml
name: inbox
on:
  pull_request:
    paths: ['config/**', '**.php', '.env*', 'composer.*', deploy/inbox.yaml]
permissions:
  contents: read
jobs:
  inbox:
    runs-on: ubuntu-latest
    steps:
    - uses: actions/checkout@v5
    - uses: actions/setup-go@v6
      with: {go-version: stable}
    - name: Install inbox # until a version is published, use the binary from "make build" instead
      run: go install github.com/messaginginbox/operator/cmd/inbox@latest
    - name: Lint the configuration and compare it with the manifest
      # Add --console in a job that has PHP and has run composer install.
      run: inbox lint -f deploy/inbox.yaml --strict
    - name: Check that the resource would be Ready
      run: inbox check -f deploy/inbox.yaml
