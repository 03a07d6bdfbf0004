<?php

// Reads {"given": {NAME: value}, "files": [text]} as JSON lines. Writes the variables that
// Symfony's Dotenv component loads from the files.

use Symfony\Component\Dotenv\Dotenv;

require_once __DIR__.'/../../symfony/testdata/autoload.php';

while (($line = fgets(STDIN)) !== false) {
    $question = json_decode($line, true);
    [$_ENV, $_SERVER] = [$question['given'] ?? [], []];
    // PHP deletes each temporary file when its handle is released.
    $handles = [];
    $paths = [];
    foreach ($question['files'] as $text) {
        $handle = tmpfile();
        fwrite($handle, $text);
        $handles[] = $handle;
        $paths[] = stream_get_meta_data($handle)['uri'];
    }
    try {
        (new Dotenv())->load(...$paths);
        unset($_ENV['SYMFONY_DOTENV_VARS']);
        $answer = ['variables' => (object) $_ENV];
    } catch (Throwable $refused) {
        $answer = ['refused' => $refused->getMessage()];
    }
    echo json_encode($answer, JSON_THROW_ON_ERROR | JSON_INVALID_UTF8_SUBSTITUTE), "\n";
}
