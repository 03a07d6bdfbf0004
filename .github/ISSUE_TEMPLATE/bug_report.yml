name: Bug report
description: Report a fault in the operator, the CLI or the documentation.
labels: [bug]
body:
- type: markdown
  attributes:
    value: >
      **This report is public, so do not paste credentials.** Leave out Secrets, `DATABASE_URL` and transport DSNs.
      Output can name your hosts, databases and queues; replace any name that is private.
- type: markdown
  attributes:
    value: >
      **Do not report a vulnerability here.** Follow
      [SECURITY.md](https://github.com/messaginginbox/operator/blob/main/SECURITY.md) to report it privately.
- type: textarea
  id: problem
  attributes:
    label: What happened?
    description: Say what you did, what you expected, and what happened instead.
  validations:
    required: true
- type: input
  id: version
  attributes:
    label: Version
    description: Paste the output of `inbox version`. If you run the operator, add the tag of its image.
  validations:
    required: true
- type: textarea
  id: status
  attributes:
    label: Status
    description: |
      Paste the output of the command for your setup. If you have no manifest yet, write "none".

      - With the operator: `kubectl inbox status NAME -n NAMESPACE -o wide`
      - With the operator, but without the plugin: `kubectl get inbox NAME -n NAMESPACE -o yaml`
      - From cron: `inbox check -f inbox.yaml`, with the same environment variables as the cron job
    render: text
  validations:
    required: true
- type: textarea
  id: logs
  attributes:
    label: Manifest and logs
    description: If they help, paste your MessagingInbox manifest and the log of the manager, the Job or `inbox prune`.
    render: text
- type: textarea
  id: environment
  attributes:
    label: Environment
    description: Give the versions of Symfony, PostgreSQL and Kubernetes. Name your brokers and any connection pooler.
