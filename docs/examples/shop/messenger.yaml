# The Messenger configuration of the shop in the tutorial.
messenger:
  identity_stamps: true
  failure_transport: failed
  transports:
    async:
      dsn: 'doctrine://default?queue_name=async'
      inbox: true
      retry_strategy: {max_retries: 5, delay: 60000}
    failed: 'doctrine://default?queue_name=failed'
  buses:
    messenger.bus.default:
      middleware: [{inbox_transaction: [async]}]

services:
  inbox_transaction:
    class: App\Messenger\InboxTransactionMiddleware
    abstract: true
    arguments: ['@doctrine.dbal.default_connection']
