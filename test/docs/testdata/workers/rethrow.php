<?php

// Lets a BatchItem fail behind InboxTransactionMiddleware, and prints the message and the stamps of the
// rethrown envelope. The environment provides DATABASE_URL. The argument is one of these scenarios:
//
// batch   A batch handler buffers the message, and another handler throws.
// nested  A later middleware dispatches another message, whose second handler throws.
// stale   Like nested, but the incoming envelope already has a NoAutoAckStamp.

namespace App;

use App\Messenger\InboxTransactionMiddleware;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Exception\HandlerFailedException;
use Symfony\Component\Messenger\Handler\HandlerDescriptor;
use Symfony\Component\Messenger\Handler\HandlersLocator;
use Symfony\Component\Messenger\MessageBus;
use Symfony\Component\Messenger\Middleware\HandleMessageMiddleware;
use Symfony\Component\Messenger\Middleware\MiddlewareInterface;
use Symfony\Component\Messenger\Middleware\StackInterface;
use Symfony\Component\Messenger\Stamp\AckStamp;
use Symfony\Component\Messenger\Stamp\BusNameStamp;
use Symfony\Component\Messenger\Stamp\NoAutoAckStamp;
use Symfony\Component\Messenger\Stamp\ReceivedStamp;

require_once __DIR__.'/../../../symfony/testdata/autoload.php';
require_once __DIR__.'/../../../../docs/examples/InboxTransactionMiddleware.php';
require_once __DIR__.'/doctrine.php';
require_once __DIR__.'/handlers.php';

final class NestedDispatch implements MiddlewareInterface
{
    public function __construct(private MessageBus $bus)
    {
    }

    public function handle(Envelope $envelope, StackInterface $stack): Envelope
    {
        $this->bus->dispatch(new PlaceOrder(), [new BusNameStamp('nested')]);

        return $stack->next()->handle($envelope, $stack);
    }
}

function shortName(object $object): string
{
    return (new \ReflectionClass($object))->getShortName();
}

$scenario = $argv[1];
$db = connect();
$batch = new BatchHandler($db);
$succeeds = new HandlerDescriptor(fn () => null, ['alias' => 'succeeds']);
$throws = new HandlerDescriptor(fn () => throw new \RuntimeException('The handler failed.'), ['alias' => 'throws']);
$handlers = new HandleMessageMiddleware(new HandlersLocator([
    BatchItem::class => [$batch, $throws],
    PlaceOrder::class => [$succeeds, $throws],
]));
$inner = 'batch' === $scenario ? $handlers : new NestedDispatch(new MessageBus([$handlers]));
$bus = new MessageBus([new InboxTransactionMiddleware($db, 'async'), $inner]);

$stamps = [new ReceivedStamp('async'), new AckStamp(fn () => null)];
if ('stale' === $scenario) {
    $stamps[] = new NoAutoAckStamp(new HandlerDescriptor($batch));
}
try {
    $bus->dispatch(new BatchItem(), $stamps);
} catch (HandlerFailedException $error) {
    $rethrown = $error->getEnvelope();
    $names = array_map(shortName(...), array_merge(...array_values($rethrown->all())));
    sort($names);
    echo shortName($rethrown->getMessage()), ': ', implode(' ', $names);
}
$batch->flush(true); // Symfony throws if a buffered message is never acknowledged.
