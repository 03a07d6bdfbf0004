framework:
  messenger:
    identity_stamps: true
    failure_transport: failed
    transports:
      async:
        dsn: '%env(MESSENGER_TRANSPORT_DSN)%'
        inbox: {retention: 31536000}
      failed: 'doctrine://default?queue_name=failed'
    buses:
      messenger.bus.default:
        middleware: [{inbox_transaction: [async]}]
