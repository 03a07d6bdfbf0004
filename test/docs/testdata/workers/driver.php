<?php

// Lets a test start the application's code. Each failure is printed on a line that starts with "Failure: ".

namespace App;

use Psr\Container\ContainerInterface;
use Symfony\Component\Console\Attribute\AsCommand;
use Symfony\Component\Console\Command\Command;
use Symfony\Component\Console\Input\InputInterface;
use Symfony\Component\Console\Output\OutputInterface;
use Symfony\Component\EventDispatcher\EventSubscriberInterface;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Event\WorkerMessageFailedEvent;
use Symfony\Component\Messenger\Event\WorkerRunningEvent;
use Symfony\Component\Messenger\MessageBusInterface;
use Symfony\Component\Messenger\Stamp\MessageIdStamp;

/**
 * app call METHOD            calls a method of Handlers outside the bus, as a web request does
 * app dispatch METHOD        dispatches a Task, which has no route
 * app send METHOD TRANSPORT  sends a Task whose message id is METHOD
 * app send-batch TRANSPORT   sends ten BatchItems
 */
#[AsCommand('app')]
final class DriverCommand extends Command
{
    public function __construct(private Handlers $handlers, private MessageBusInterface $bus, private ContainerInterface $transports)
    {
        parent::__construct();
        $this->addArgument('action')->addArgument('first')->addArgument('second');
    }

    protected function execute(InputInterface $input, OutputInterface $output): int
    {
        ['action' => $action, 'first' => $first, 'second' => $second] = $input->getArguments();
        try {
            match ($action) {
                'call' => $this->handlers->runTask(new Task($first)),
                'dispatch' => $this->bus->dispatch(new Task($first)),
                'send' => $this->send(new Task($first), id: $first, transport: $second),
                'send-batch' => $this->sendBatch($first),
            };
        } catch (\RuntimeException $error) {
            printFailure($error);
        }

        return self::SUCCESS;
    }

    private function sendBatch(string $transport): void
    {
        foreach (range(1, 10) as $number) {
            $this->send(new BatchItem(), "item-$number", $transport);
        }
    }

    private function send(object $message, string $id, string $transport): void
    {
        $this->transports->get($transport)->send(new Envelope($message, [new MessageIdStamp($id)]));
    }
}

final class WorkerListener implements EventSubscriberInterface
{
    public static function getSubscribedEvents(): array
    {
        return [WorkerMessageFailedEvent::class => 'report', WorkerRunningEvent::class => 'stopIfIdle'];
    }

    public function report(WorkerMessageFailedEvent $event): void
    {
        printFailure($event->getThrowable());
    }

    public function stopIfIdle(WorkerRunningEvent $event): void
    {
        if ($event->isWorkerIdle()) {
            $event->getWorker()->stop();
        }
    }
}

function printFailure(\Throwable $error): void
{
    echo "\nFailure: {$error->getMessage()}\n";
}
