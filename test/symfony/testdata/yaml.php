<?php

// Reads YAML documents as JSON lines. Writes the result of Symfony's parser for each, using the
// flags of the kernel's YamlFileLoader.

use Symfony\Component\Yaml\Tag\TaggedValue;
use Symfony\Component\Yaml\Yaml;

require '/usr/share/php/Symfony/Component/Yaml/autoload.php';
error_reporting(E_ALL & ~E_USER_DEPRECATED & ~E_DEPRECATED);
set_error_handler(static function (int $level, string $message): bool {
    if ($level & (E_USER_DEPRECATED | E_DEPRECATED)) {
        return true;
    }
    throw new ErrorException($message);
});

function tree(mixed $value): mixed
{
    return match (true) {
        $value === null => ['null'],
        is_bool($value) => ['bool', $value ? 'true' : 'false'],
        is_int($value) => ['int', (string) $value],
        is_float($value) => ['float', is_infinite($value) ? ($value > 0 ? 'INF' : '-INF') : sprintf('%.17e', $value)],
        is_string($value) => ['text', base64_encode($value)],
        $value instanceof TaggedValue => ['tagged', base64_encode($value->getTag()), tree($value->getValue())],
        default => ['map', array_map(
            static fn ($key, $item) => [base64_encode((string) $key), tree($item)],
            array_keys($value),
            array_values($value),
        )],
    };
}

while (($line = fgets(STDIN)) !== false) {
    try {
        $answer = ['tree' => tree(Yaml::parse(json_decode($line), Yaml::PARSE_CONSTANT | Yaml::PARSE_CUSTOM_TAGS))];
    } catch (Throwable $refused) {
        $answer = ['refused' => $refused->getMessage()];
    }
    echo json_encode($answer, JSON_THROW_ON_ERROR | JSON_INVALID_UTF8_SUBSTITUTE), "\n";
}
