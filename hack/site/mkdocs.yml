# Configuration of "make site". The site loads nothing from other hosts, so it sets no repo_url: the
# theme would query GitHub.
site_name: Messaging inbox operator
docs_dir: ../../dist/site-pages # README.md, docs and site.css, copied by the Makefile
site_dir: ../../dist/site
use_directory_urls: false # the pages also work without a server, except for the search
strict: true
theme:
  name: material
  font: false # do not load Google Fonts
  features: [navigation.sections, search.highlight]
  palette:
  - media: "(prefers-color-scheme: light)"
    scheme: default
    toggle: {icon: material/weather-night, name: Switch to dark mode}
  - media: "(prefers-color-scheme: dark)"
    scheme: slate
    toggle: {icon: material/weather-sunny, name: Switch to light mode}
extra_css: [site.css]
markdown_extensions:
- toc: {permalink: true}
- pymdownx.highlight
- pymdownx.superfences
nav:
- Overview: README.md
- Contents: docs/README.md
- Getting started:
  - Tutorial for Kubernetes: docs/getting-started/tutorial.md
  - Prepare your application: docs/getting-started/prepare.md
  - Install on Kubernetes: docs/getting-started/install.md
  - Run from cron: docs/guides/cron.md
  - FAQ: docs/getting-started/faq.md
- Guides:
  - Split a transport: docs/guides/split.md
  - Import an application: docs/guides/import.md
  - Lint: docs/guides/lint.md
  - Audit waiting messages: docs/guides/audit.md
  - Database: docs/guides/database.md
  - For the database administrator: docs/guides/dba.md
  - Queues and brokers: docs/guides/queues.md
  - GitOps: docs/guides/gitops.md
  - Monitoring: docs/guides/monitoring.md
  - kubectl plugin: docs/guides/kubectl-plugin.md
  - Move, restore or reset: docs/guides/move.md
  - Runbook: docs/guides/runbook.md
- Concepts:
  - Retention: docs/concepts/retention.md
  - Renewal: docs/concepts/renewal.md
  - Inbox contract: docs/concepts/contract.md
  - Security model: docs/concepts/security.md
- Reference:
  - MessagingInbox API: docs/reference/api.md
  - CLI: docs/reference/inbox.md
  - Manager flags: docs/reference/inbox-operator.md
  - Metrics: docs/reference/metrics.md
  - Lint rules: docs/reference/lint.md
  - Glossary: docs/reference/glossary.md
  - Benchmarks: docs/reference/benchmarks.md
- For contributors:
  - Architecture: docs/development/architecture.md
  - Safety case: docs/development/safety.md
  - The lease row: docs/development/leases.md
  - Testing: docs/development/testing.md
