# A job of .gitlab-ci.yml
inbox:
  stage: test
  image: golang:1.26
  rules:
  - changes: ['config/**/*', '**/*.php', '.env*', 'composer.*', deploy/inbox.yaml]
  before_script: # until a version is published, use the binary from "make build" instead
  - go install github.com/messaginginbox/operator/cmd/inbox@latest
  script:
  # Add --console in a job that has PHP and has run composer install.
  - inbox lint -f deploy/inbox.yaml --strict
  - inbox check -f deploy/inbox.yaml
