<?php

// Reads YAML snippets as JSON lines. Writes whether FrameworkBundle's configuration tree accepts
// each snippet under framework.messenger.

use Symfony\Component\Config\Definition\Processor;
use Symfony\Component\Yaml\Yaml;

require __DIR__.'/messenger.php';

while (($line = fgets(STDIN)) !== false) {
    try {
        $messenger = Yaml::parse(json_decode($line), Yaml::PARSE_CONSTANT | Yaml::PARSE_CUSTOM_TAGS);
        (new Processor())->process(messengerTree(), [['messenger' => $messenger]]);
        $answer = ['accepted' => true];
    } catch (Throwable $refused) {
        $answer = ['refused' => $refused->getMessage()];
    }
    echo json_encode($answer, JSON_THROW_ON_ERROR | JSON_INVALID_UTF8_SUBSTITUTE), "\n";
}
