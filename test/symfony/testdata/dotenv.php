<?php

// Reads {"given": {NAME: value}, "files": [text]} as JSON lines. Writes the variables that
// Symfony's Dotenv component loads from the files.

use Symfony\Component\Dotenv\Dotenv;

require_once __DIR__.'/autoload.php';

while (($line = fgets(STDIN)) !== false) {
    $question = json_decode($line, true);
    [$_ENV, $_SERVER] = [$question['given'] ?? [], []];
    try {
        foreach ($question['files'] as $file) {
            $dotenv = new Dotenv();
            $dotenv->populate($dotenv->parse($file)); // what load() does with a file
        }
        unset($_ENV['SYMFONY_DOTENV_VARS']);
        $answer = ['variables' => (object) $_ENV];
    } catch (Throwable $refused) {
        $answer = ['refused' => $refused->getMessage()];
    }
    echo json_encode($answer, JSON_THROW_ON_ERROR | JSON_INVALID_UTF8_SUBSTITUTE), "\n";
}
