<?php

// The application's code. It stores its results in the table "work".

namespace App;

use Doctrine\DBAL\Connection;
use Doctrine\DBAL\Exception\UniqueConstraintViolationException;
use Doctrine\ORM\EntityManagerInterface;
use Doctrine\ORM\Mapping as ORM;
use Symfony\Component\Messenger\Handler\Acknowledger;
use Symfony\Component\Messenger\Handler\BatchHandlerInterface;
use Symfony\Component\Messenger\Handler\BatchHandlerTrait;
use Symfony\Component\Messenger\MessageBusInterface;
use Symfony\Component\Messenger\Stamp\MessageIdStamp;

#[ORM\Entity, ORM\Table(name: 'work')]
class Work
{
    #[ORM\Id, ORM\Column, ORM\GeneratedValue(strategy: 'IDENTITY')]
    public int $id;

    public function __construct(#[ORM\Column] public string $result)
    {
    }
}

/** Names a method of Handlers. */
final class Task
{
    public function __construct(public string $method)
    {
    }
}

interface AsyncMessage
{
}

final class PlaceOrder implements AsyncMessage
{
}

final class BatchItem
{
}

final class DoctrineFollowUp
{
}

final class BrokerFollowUp
{
}

final class Handlers
{
    public function __construct(private Connection $db, private EntityManagerInterface $entities, private MessageBusInterface $bus)
    {
    }

    public function runTask(Task $task): void
    {
        $this->{$task->method}();
    }

    public function runSecondHandler(Task $task): void
    {
        if ('shipWithSecondHandler' !== $task->method) {
            return;
        }
        // A rollback does not reset a sequence.
        if (1 === $this->db->fetchOne("SELECT nextval('attempts')")) {
            throw new \RuntimeException('The second handler failed.');
        }
        $this->save('billed');
    }

    public function followUp(DoctrineFollowUp|BrokerFollowUp $message): void
    {
        $seesWork = $this->db->fetchOne('SELECT EXISTS (SELECT FROM work)');
        $this->save($seesWork ? 'followed up' : 'followed up too early');
    }

    public function storeOrder(PlaceOrder $order): void
    {
        $this->save('ordered');
    }

    private function placeOrder(): void
    {
        $this->bus->dispatch(new PlaceOrder(), [new MessageIdStamp('order')]);
    }

    private function ship(): void
    {
        $this->save('shipped');
    }

    private function shipWithSecondHandler(): void
    {
        $this->ship();
    }

    private function saveStatusAndThrow(): void
    {
        $this->save('status');

        throw new \RuntimeException('The warehouse is closed.');
    }

    private function changeWithoutFlushAndSend(): void
    {
        $this->save('original')->result = 'changed';
        $this->bus->dispatch(new DoctrineFollowUp());
    }

    private function sendFromPreUpdate(): void
    {
        $this->changeWithListener('preUpdate');
    }

    private function sendFromPostFlush(): void
    {
        $this->changeWithListener('postFlush');
    }

    private function followUpThroughBroker(): void
    {
        $this->shipAndFollowUp(new BrokerFollowUp(), 'broker');
    }

    private function followUpThroughDoctrine(): void
    {
        $this->shipAndFollowUp(new DoctrineFollowUp(), 'async');
    }

    private function catchDuplicateKey(): void
    {
        $this->ship();
        try {
            $this->insertDuplicateKey();
        } catch (UniqueConstraintViolationException) {
        }
    }

    private function catchDuplicateKeyOfTransactional(): void
    {
        $this->ship();
        try {
            $this->db->transactional($this->insertDuplicateKey(...));
        } catch (UniqueConstraintViolationException) {
        }
    }

    private function leaveTransactionOpen(): void
    {
        $this->db->beginTransaction();
        $this->save('unfinished');
    }

    private function leaveTransactionOpenAndThrow(): void
    {
        $this->db->beginTransaction();
        $this->saveStatusAndThrow();
    }

    private function closeConnection(): void
    {
        $this->save('unfinished');
        $this->db->close();
    }

    private function loseConnection(): void
    {
        $this->save('unfinished');
        $pid = $this->db->fetchOne('SELECT pg_backend_pid()');
        $administrator = connect();
        while ($administrator->fetchOne('SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE pid = ?', [$pid])) {
            usleep(10_000);
        }
    }

    private function loseConnectionAndThrow(): void
    {
        $this->loseConnection();

        throw new \RuntimeException('The warehouse is closed.');
    }

    private function save(string $result): Work
    {
        $work = new Work($result);
        $this->entities->persist($work);
        $this->entities->flush();

        return $work;
    }

    private function insertDuplicateKey(): void
    {
        $this->db->executeStatement('INSERT INTO work SELECT * FROM work');
    }

    private function changeWithListener(string $event): void
    {
        $this->save('original')->result = 'changed';
        $this->entities->getEventManager()->addEventListener($event, new SendingListener($this->bus));
        $this->entities->flush();
    }

    /** Lets a second worker look for the follow-up before this handler returns. */
    private function shipAndFollowUp(object $followUp, string $transport): void
    {
        $this->ship();
        $this->bus->dispatch($followUp, [new MessageIdStamp('follow-up')]);
        passthru('php '.escapeshellarg(__DIR__.'/console.php')." messenger:consume $transport --sleep=0", $exitCode);
        if (0 !== $exitCode) {
            throw new \RuntimeException('The second worker failed.');
        }
    }
}

final class SendingListener
{
    private int $calls = 0;

    public function __construct(private MessageBusInterface $bus)
    {
    }

    public function __call(string $event, array $arguments): void
    {
        if (++$this->calls > 10) {
            throw new \RuntimeException('The listener recurses.');
        }
        $this->bus->dispatch(new DoctrineFollowUp());
    }
}

/** Takes ten messages at a time. */
final class BatchHandler implements BatchHandlerInterface
{
    use BatchHandlerTrait;

    public function __construct(private Connection $db)
    {
    }

    public function __invoke(BatchItem $item, ?Acknowledger $ack = null): mixed
    {
        return $this->handle($item, $ack);
    }

    private function process(array $jobs): void
    {
        foreach ($jobs as [, $ack]) {
            $this->db->insert('work', ['result' => 'item']);
            $ack->ack();
        }
    }
}
