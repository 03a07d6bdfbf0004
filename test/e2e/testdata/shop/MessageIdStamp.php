<?php

namespace Symfony\Component\Messenger\Stamp;

/** Stands in for the stamp of Symfony 8.2, under the same name so that it serializes alike. */
final class MessageIdStamp implements StampInterface
{
    public function __construct(private string $id)
    {
    }

    public function getId(): string
    {
        return $this->id;
    }
}
