<?php

/** Returns each scalar of a value as {path, text}. Empty arrays, objects and null have no text. */
function flatten(mixed $value, array $path = []): array
{
    if (!is_array($value) || !$value) {
        return [['path' => $path, 'text' => is_bool($value) ? json_encode($value) : (is_scalar($value) ? (string) $value : '')]];
    }

    return array_merge(...array_map(static fn ($key) => flatten($value[$key], [...$path, (string) $key]), array_keys($value)));
}
