<?php

namespace App;

use Doctrine\DBAL\Connection;
use Doctrine\DBAL\Exception\UniqueConstraintViolationException;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Middleware\MiddlewareInterface;
use Symfony\Component\Messenger\Middleware\StackInterface;
use Symfony\Component\Messenger\Stamp\FlushBatchHandlersStamp;
use Symfony\Component\Messenger\Stamp\MessageIdStamp;
use Symfony\Component\Messenger\Stamp\NoAutoAckStamp;
use Symfony\Component\Messenger\Stamp\ReceivedStamp;
use Symfony\Component\Messenger\Stamp\SentToFailureTransportStamp;

/** Runs the statements of Symfony 8.2's inbox for one transport, on an older Symfony. It requires an open transaction. */
final class StandInInboxMiddleware implements MiddlewareInterface
{
    public function __construct(private Connection $db, private string $transport, private int $retentionSeconds)
    {
    }

    public static function createTable(Connection $db): void
    {
        $db->executeStatement('CREATE TABLE messenger_inbox (
            consumer varchar(190) NOT NULL,
            message_id varchar(190) NOT NULL,
            handled_at timestamp(0) NOT NULL,
            PRIMARY KEY (consumer, message_id)
        )');
        $db->executeStatement('CREATE INDEX ON messenger_inbox (consumer, handled_at)');
    }

    public function handle(Envelope $envelope, StackInterface $stack): Envelope
    {
        $consumer = $envelope->last(SentToFailureTransportStamp::class)?->getOriginalReceiverName()
            ?? $envelope->last(ReceivedStamp::class)?->getTransportName();
        if ($consumer !== $this->transport || $envelope->last(FlushBatchHandlersStamp::class)) {
            return $stack->next()->handle($envelope, $stack);
        }
        $id = $envelope->last(MessageIdStamp::class)->getId();
        if (!$this->record($consumer, $id)) {
            return $envelope;
        }
        $handled = $stack->next()->handle($envelope, $stack);
        $waitsInBatch = null !== $handled->last(NoAutoAckStamp::class);
        if ($waitsInBatch) {
            $this->db->delete('messenger_inbox', ['consumer' => $consumer, 'message_id' => $id]);
        }

        return $handled;
    }

    /** Returns whether the message is new. */
    private function record(string $consumer, string $id): bool
    {
        if (!$this->db->isTransactionActive()) {
            throw new \LogicException('The inbox needs a database transaction.');
        }
        $now = time();
        $this->db->createSavepoint('inbox');
        try {
            $this->db->insert('messenger_inbox', [
                'consumer' => $consumer,
                'message_id' => $id,
                'handled_at' => gmdate('Y-m-d H:i:s', $now),
            ]);
        } catch (UniqueConstraintViolationException) {
            $this->db->rollbackSavepoint('inbox');

            return false;
        }
        $this->db->releaseSavepoint('inbox');
        $this->db->executeStatement(
            'DELETE FROM messenger_inbox WHERE consumer = ? AND handled_at < ?',
            [$consumer, gmdate('Y-m-d H:i:s', $now - $this->retentionSeconds)],
        );

        return true;
    }
}
