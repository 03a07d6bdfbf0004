framework:
  secret: test
  messenger:
    transports:
      async:
        retry_strategy: {max_retries: 0}
      plain:
        dsn: 'doctrine://default?queue_name=plain'
        retry_strategy: {max_retries: 0}
      broker: '%env(BROKER_DSN)%'
      sync: 'sync://'
    routing:
      App\DoctrineFollowUp: async
      App\BrokerFollowUp: broker

services:
  _defaults: {autowire: true, autoconfigure: true}

  # As in every application, the copied class is also registered under its own name.
  App\Messenger\:
    resource: '%kernel.project_dir%/src/Messenger/'

  App\Handlers:
    tags:
    - {name: messenger.message_handler, handles: App\Task, method: runTask, priority: 1}
    - {name: messenger.message_handler, handles: App\Task, method: runSecondHandler}
    - {name: messenger.message_handler, handles: App\DoctrineFollowUp, method: followUp}
    - {name: messenger.message_handler, handles: App\BrokerFollowUp, method: followUp}
    - {name: messenger.message_handler, handles: App\PlaceOrder, method: storeOrder}
  App\BatchHandler:
    tags: [messenger.message_handler]
  App\DriverCommand:
    arguments: {$transports: '@messenger.receiver_locator'}
  App\WorkerListener: ~

  doctrine:
    class: App\Registry
    arguments: ['@service_container']
  doctrine.dbal.default_connection:
    class: Doctrine\DBAL\Connection
    factory: App\connect
    public: true
  doctrine.orm.default_entity_manager:
    class: Doctrine\ORM\EntityManager
    factory: App\entityManager
    public: true
  database_connection: '@doctrine.dbal.default_connection' # the inbox's default connection
  Doctrine\DBAL\Connection: '@doctrine.dbal.default_connection'
  Doctrine\ORM\EntityManagerInterface: '@doctrine.orm.default_entity_manager'
  messenger.transport.doctrine.factory:
    class: Symfony\Component\Messenger\Bridge\Doctrine\Transport\DoctrineTransportFactory
    arguments: ['@doctrine']
  messenger.middleware.doctrine_transaction:
    class: Symfony\Bridge\Doctrine\Messenger\DoctrineTransactionMiddleware
    arguments: ['@doctrine']
  messenger.middleware.doctrine_ping_connection:
    class: Symfony\Bridge\Doctrine\Messenger\DoctrinePingConnectionMiddleware
    arguments: ['@doctrine']
  messenger.middleware.doctrine_close_connection:
    class: Symfony\Bridge\Doctrine\Messenger\DoctrineCloseConnectionMiddleware
    arguments: ['@doctrine']
