# .github/workflows/inbox.yaml
name: inbox
on:
  pull_request:
    paths: ['config/**', '.env*', deploy/inbox.yaml]
permissions:
  contents: read
  security-events: write # for the findings
jobs:
  inbox:
    runs-on: ubuntu-latest
    steps:
    - uses: actions/checkout@v4
    - uses: actions/setup-go@v5
      with: {go-version: stable}
    - name: Install inbox # no version is published yet: until then, put a bin/inbox of "make build" there instead
      run: go install github.com/messaginginbox/operator/cmd/inbox@latest
    - name: Mistakes that make an inbox useless
      run: inbox lint --project . -f deploy/inbox.yaml --output sarif > inbox.sarif
    - name: Show them in the pull request
      if: always()
      uses: github/codeql-action/upload-sarif@v3
      with: {sarif_file: inbox.sarif}
    - name: Does the manifest still agree with messenger.yaml?
      run: inbox diff --project . -f deploy/inbox.yaml
    - name: Would the resource be Ready?
      run: inbox check -f deploy/inbox.yaml
