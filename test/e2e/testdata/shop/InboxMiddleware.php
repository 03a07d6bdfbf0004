<?php

namespace App;

use Doctrine\DBAL\Connection;
use Doctrine\DBAL\Exception\UniqueConstraintViolationException;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Middleware\MiddlewareInterface;
use Symfony\Component\Messenger\Middleware\StackInterface;
use Symfony\Component\Messenger\Stamp\MessageIdStamp;
use Symfony\Component\Messenger\Stamp\ReceivedStamp;
use Symfony\Component\Messenger\Stamp\SentToFailureTransportStamp;

/**
 * Runs the statements of Symfony 8.2's transaction and inbox middleware, since Debian's Symfony has
 * no inbox yet. It collects garbage for every new message instead of one in 1000.
 */
final class InboxMiddleware implements MiddlewareInterface
{
    public function __construct(private Connection $db, private int $retentionSeconds)
    {
    }

    public function handle(Envelope $envelope, StackInterface $stack): Envelope
    {
        $consumer = $envelope->last(SentToFailureTransportStamp::class)?->getOriginalReceiverName()
            ?? $envelope->last(ReceivedStamp::class)->getTransportName();
        $id = $envelope->last(MessageIdStamp::class)->getId();

        return $this->db->transactional(
            fn () => $this->record($consumer, $id) ? $stack->next()->handle($envelope, $stack) : $envelope,
        );
    }

    /** Returns whether the message is new. */
    private function record(string $consumer, string $id): bool
    {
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
