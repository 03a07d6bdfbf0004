<?php

// A Symfony Messenger application with the transport "orders" and the Doctrine transport "failed".
//
//     console.php about              print the version of Symfony, and which inbox is used
//     console.php setup              create the queues and the tables
//     console.php send ID            send an order with this message id
//     console.php consume TRANSPORT  run a worker until it has processed one message
//
// An optional flag after TRANSPORT injects a fault: --fail-before-commit, --fail-after-commit or
// --kill-after-commit. The environment provides DATABASE_URL, INBOX_RETENTION (in seconds),
// MAX_RETRIES and AMQP_DSN. If AMQP_DSN is empty, "orders" uses Doctrine too.

namespace App;

use App\Messenger\InboxTransactionMiddleware;
use Doctrine\DBAL\DriverManager;
use Doctrine\DBAL\Tools\DsnParser;
use Symfony\Component\DependencyInjection\ServiceLocator;
use Symfony\Component\EventDispatcher\EventDispatcher;
use Symfony\Component\HttpKernel\Kernel;
use Symfony\Component\Messenger\Bridge\Amqp\Transport\AmqpTransportFactory;
use Symfony\Component\Messenger\Bridge\Doctrine\Transport\Connection;
use Symfony\Component\Messenger\Bridge\Doctrine\Transport\DoctrineTransport;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Event\WorkerMessageFailedEvent;
use Symfony\Component\Messenger\EventListener\AddErrorDetailsStampListener;
use Symfony\Component\Messenger\EventListener\SendFailedMessageForRetryListener;
use Symfony\Component\Messenger\EventListener\SendFailedMessageToFailureTransportListener;
use Symfony\Component\Messenger\EventListener\StopWorkerOnMessageLimitListener;
use Symfony\Component\Messenger\Exception\RejectRedeliveredMessageException;
use Symfony\Component\Messenger\Handler\HandlersLocator;
use Symfony\Component\Messenger\MessageBus;
use Symfony\Component\Messenger\Middleware\HandleMessageMiddleware;
use Symfony\Component\Messenger\Middleware\MiddlewareInterface;
use Symfony\Component\Messenger\Middleware\RejectRedeliveredMessageMiddleware;
use Symfony\Component\Messenger\Middleware\StackInterface;
use Symfony\Component\Messenger\Retry\MultiplierRetryStrategy;
use Symfony\Component\Messenger\Stamp\MessageIdStamp;
use Symfony\Component\Messenger\Transport\Serialization\PhpSerializer;
use Symfony\Component\Messenger\Worker;

require_once __DIR__.'/../../../symfony/testdata/autoload.php';
require_once __DIR__.'/inbox.php';
require_once __DIR__.'/../../../../docs/examples/InboxTransactionMiddleware.php';

const SIGKILL = 9;

final class ShipOrder
{
    public function __construct(public string $number)
    {
    }
}

final class InjectedFault extends \RuntimeException
{
}

/** Calls a function after the rest of the bus has handled the message. */
final class AfterMiddleware implements MiddlewareInterface
{
    public function __construct(private \Closure $after)
    {
    }

    public function handle(Envelope $envelope, StackInterface $stack): Envelope
    {
        $handled = $stack->next()->handle($envelope, $stack);
        ($this->after)();

        return $handled;
    }
}

if ('about' === $argv[1]) {
    printf("Symfony: %s, on PHP %s\n", Kernel::VERSION, \PHP_VERSION);
    printf("Inbox:   %s\n", symfonyHasInbox() ? "Symfony's own" : 'our stand-in, because this Symfony has no inbox');
    exit;
}

date_default_timezone_set('UTC');
$dsn = new DsnParser(['postgres' => 'pdo_pgsql', 'postgresql' => 'pdo_pgsql']);
$db = DriverManager::getConnection($dsn->parse(getenv('DATABASE_URL')));
$doctrine = fn (string $name) => new DoctrineTransport(
    new Connection(['queue_name' => $name, 'auto_setup' => false], $db),
    new PhpSerializer(),
);
// Without a confirmation, a message could be lost when the process exits right after sending it.
$amqp = fn (string $dsn) => (new AmqpTransportFactory())->createTransport($dsn, ['confirm_timeout' => 60], new PhpSerializer());
$orders = getenv('AMQP_DSN') ? $amqp(getenv('AMQP_DSN')) : $doctrine('orders');
$failed = $doctrine('failed');
$transports = new ServiceLocator(['orders' => fn () => $orders, 'failed' => fn () => $failed]);

$fault = $argv[3] ?? null;
$bus = new MessageBus([
    new RejectRedeliveredMessageMiddleware(),
    new AfterMiddleware(fn () => match ($fault) {
        '--fail-after-commit' => throw new InjectedFault('The reply to COMMIT was lost.'),
        '--kill-after-commit' => posix_kill(getmypid(), SIGKILL),
        default => null,
    }),
    new InboxTransactionMiddleware($db, 'orders'),
    new AfterMiddleware(fn () => match ($fault) {
        '--fail-before-commit' => throw new InjectedFault('The warehouse is closed.'),
        default => null,
    }),
    inboxMiddleware($db, 'orders', (int) getenv('INBOX_RETENTION')),
    new HandleMessageMiddleware(new HandlersLocator([
        ShipOrder::class => [fn (ShipOrder $order) => $db->insert('shipments', ['order_number' => $order->number])],
    ])),
]);

$events = new EventDispatcher();
$events->addSubscriber(new AddErrorDetailsStampListener());
$events->addSubscriber(new SendFailedMessageForRetryListener(
    $transports,
    new ServiceLocator(['orders' => fn () => new MultiplierRetryStrategy((int) getenv('MAX_RETRIES'), delayMilliseconds: 10)]),
));
$events->addSubscriber(new SendFailedMessageToFailureTransportListener(
    new ServiceLocator(['orders' => fn () => $failed]),
));
// An unexpected failure ends the process, so that a test cannot mistake it for a skipped duplicate.
$events->addListener(WorkerMessageFailedEvent::class, function (WorkerMessageFailedEvent $event) {
    $error = $event->getThrowable();
    $expected = $error instanceof InjectedFault || $error instanceof RejectRedeliveredMessageException;
    if (!$expected) {
        throw $error;
    }
});
// An empty queue must not stop the worker, because RabbitMQ requeues a message asynchronously.
$events->addSubscriber(new StopWorkerOnMessageLimitListener(1));

switch ($argv[1]) {
    case 'setup':
        $orders->setup();
        $failed->setup();
        createInboxTable($db);
        $db->executeStatement('CREATE TABLE shipments (order_number text NOT NULL)');
        break;
    case 'send':
        $orders->send(new Envelope(new ShipOrder($argv[2]), [new MessageIdStamp($argv[2])]));
        break;
    case 'consume':
        (new Worker([$argv[2] => $transports->get($argv[2])], $bus, $events))->run(['sleep' => 10_000]);
        break;
    default:
        throw new \InvalidArgumentException("Unknown command $argv[1].");
}
