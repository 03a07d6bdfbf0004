<?php

// Reads YAML documents as JSON lines. Writes the result of Symfony's parser for each, using the
// flags of the kernel's YamlFileLoader.

use Symfony\Component\Yaml\Yaml;

require_once __DIR__.'/../../symfony/testdata/autoload.php';
error_reporting(E_ALL & ~E_USER_DEPRECATED & ~E_DEPRECATED);
set_error_handler(static function (int $level, string $message): bool {
    if ($level & (E_USER_DEPRECATED | E_DEPRECATED)) {
        return true;
    }
    throw new ErrorException($message);
});

require __DIR__.'/flatten.php';

while (($line = fgets(STDIN)) !== false) {
    try {
        $answer = ['leaves' => flatten(Yaml::parse(json_decode($line), Yaml::PARSE_CONSTANT | Yaml::PARSE_CUSTOM_TAGS))];
    } catch (Throwable $refused) {
        $answer = ['refused' => $refused->getMessage()];
    }
    echo json_encode($answer, JSON_THROW_ON_ERROR | JSON_INVALID_UTF8_SUBSTITUTE), "\n";
}
