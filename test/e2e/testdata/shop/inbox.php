<?php

// Selects Symfony's own inbox if it has one, and otherwise our stand-in.

namespace App;

use Doctrine\DBAL\Connection;
use Symfony\Component\DependencyInjection\ServiceLocator;
use Symfony\Component\HttpKernel\Kernel;
use Symfony\Component\Messenger\Bridge\Doctrine\Inbox\DoctrineInbox;
use Symfony\Component\Messenger\Middleware\InboxMiddleware;
use Symfony\Component\Messenger\Middleware\MiddlewareInterface;
use Symfony\Component\Messenger\Stamp\MessageIdStamp;

const FIRST_VERSION_WITH_INBOX = 80200;
const INBOX_CLASSES = [DoctrineInbox::class, InboxMiddleware::class, MessageIdStamp::class];

/** @throws \LogicException if Symfony is 8.2 or newer and lacks a class of its inbox */
function symfonyHasInbox(): bool
{
    $missing = array_filter(INBOX_CLASSES, fn (string $class) => !class_exists($class));
    if ($missing && Kernel::VERSION_ID >= FIRST_VERSION_WITH_INBOX) {
        throw new \LogicException(sprintf(
            'Symfony %s must be tested with its own inbox, but lacks %s. Update the class names in %s.',
            Kernel::VERSION, implode(', ', $missing), __FILE__,
        ));
    }

    return !$missing;
}

function createInboxTable(Connection $db): void
{
    if (symfonyHasInbox()) {
        (new DoctrineInbox($db))->setup();
    } else {
        StandInInboxMiddleware::createTable($db);
    }
}

/** Both inboxes collect garbage for every new message instead of one in 1000. */
function inboxMiddleware(Connection $db, string $transport, int $retentionSeconds): MiddlewareInterface
{
    if (!symfonyHasInbox()) {
        return new StandInInboxMiddleware($db, $transport, $retentionSeconds);
    }
    $inbox = new DoctrineInbox($db, retention: $retentionSeconds, gcProbability: 1.0);

    return new InboxMiddleware(new ServiceLocator([$transport => fn () => $inbox]), failureTransportNames: ['failed']);
}

if (!symfonyHasInbox()) {
    require_once __DIR__.'/MessageIdStamp.php';
    require_once __DIR__.'/StandInInboxMiddleware.php';
}
