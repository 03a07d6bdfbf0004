# .pre-commit-config.yaml; inbox must be on PATH
repos:
- repo: local
  hooks:
  - id: inbox-lint
    name: lint the Messenger configuration
    entry: inbox lint -f deploy/inbox.yaml
    language: system
    pass_filenames: false
    verbose: true # shows warnings, which do not fail the hook
    files: ^(config/|.*\.php$|\.env|composer\.json|deploy/inbox\.yaml)
  - id: inbox-check
    name: the resource would be Ready
    entry: inbox check -f deploy/inbox.yaml
    language: system
    pass_filenames: false
    files: ^deploy/inbox\.yaml
