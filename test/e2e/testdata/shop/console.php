<?php

// A Symfony Messenger application with the Doctrine transports "orders" and "failed".
//
//     console.php setup              create the tables of the transports and the handler
//     console.php send ID            send an order with this message id
//     console.php consume TRANSPORT  run a worker until the transport is empty
//
// With --fail-after-commit, the worker fails each message after its transaction has committed.
// The environment provides DATABASE_URL and INBOX_RETENTION (in seconds).

namespace App;

use Doctrine\DBAL\DriverManager;
use Doctrine\DBAL\Tools\DsnParser;
use Symfony\Component\DependencyInjection\ServiceLocator;
use Symfony\Component\EventDispatcher\EventDispatcher;
use Symfony\Component\Messenger\Bridge\Doctrine\Transport\Connection;
use Symfony\Component\Messenger\Bridge\Doctrine\Transport\DoctrineTransport;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Event\WorkerMessageFailedEvent;
use Symfony\Component\Messenger\Event\WorkerRunningEvent;
use Symfony\Component\Messenger\EventListener\AddErrorDetailsStampListener;
use Symfony\Component\Messenger\EventListener\SendFailedMessageToFailureTransportListener;
use Symfony\Component\Messenger\Handler\HandlersLocator;
use Symfony\Component\Messenger\MessageBus;
use Symfony\Component\Messenger\Middleware\HandleMessageMiddleware;
use Symfony\Component\Messenger\Middleware\MiddlewareInterface;
use Symfony\Component\Messenger\Middleware\StackInterface;
use Symfony\Component\Messenger\Stamp\MessageIdStamp;
use Symfony\Component\Messenger\Transport\Serialization\PhpSerializer;
use Symfony\Component\Messenger\Worker;

require_once __DIR__.'/../../../symfony/testdata/autoload.php';
require_once __DIR__.'/MessageIdStamp.php';
require_once __DIR__.'/InboxMiddleware.php';

final class ShipOrder
{
    public function __construct(public string $number)
    {
    }
}

final class LostCommitReply extends \RuntimeException
{
}

final class FailAfterCommitMiddleware implements MiddlewareInterface
{
    public function handle(Envelope $envelope, StackInterface $stack): Envelope
    {
        $stack->next()->handle($envelope, $stack);

        throw new LostCommitReply('The reply to COMMIT was lost.');
    }
}

date_default_timezone_set('UTC');
$dsn = new DsnParser(['postgres' => 'pdo_pgsql', 'postgresql' => 'pdo_pgsql']);
$db = DriverManager::getConnection($dsn->parse(getenv('DATABASE_URL')));
$transport = fn (string $name) => new DoctrineTransport(
    new Connection(['queue_name' => $name, 'auto_setup' => false], $db),
    new PhpSerializer(),
);

$bus = new MessageBus([
    ...\in_array('--fail-after-commit', $argv, true) ? [new FailAfterCommitMiddleware()] : [],
    new InboxMiddleware($db, (int) getenv('INBOX_RETENTION')),
    new HandleMessageMiddleware(new HandlersLocator([
        ShipOrder::class => [fn (ShipOrder $order) => $db->insert('shipments', ['order_number' => $order->number])],
    ])),
]);

$events = new EventDispatcher();
$events->addSubscriber(new AddErrorDetailsStampListener());
$events->addSubscriber(new SendFailedMessageToFailureTransportListener(
    new ServiceLocator(['orders' => fn () => $transport('failed')]),
));
// An unexpected failure ends the process, so that a test cannot mistake it for a skipped duplicate.
$events->addListener(WorkerMessageFailedEvent::class, function (WorkerMessageFailedEvent $event) {
    if (!$event->getThrowable() instanceof LostCommitReply) {
        throw $event->getThrowable();
    }
});
$events->addListener(WorkerRunningEvent::class, function (WorkerRunningEvent $event) {
    if ($event->isWorkerIdle()) {
        $event->getWorker()->stop();
    }
});

switch ($argv[1]) {
    case 'setup':
        $transport('orders')->setup();
        $db->executeStatement('CREATE TABLE shipments (order_number text NOT NULL)');
        break;
    case 'send':
        $transport('orders')->send(new Envelope(new ShipOrder($argv[2]), [new MessageIdStamp($argv[2])]));
        break;
    case 'consume':
        (new Worker([$argv[2] => $transport($argv[2])], $bus, $events))->run(['sleep' => 0]);
        break;
    default:
        throw new \InvalidArgumentException("Unknown command $argv[1].");
}
