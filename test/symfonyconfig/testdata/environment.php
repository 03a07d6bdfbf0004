<?php

// Reads {"expression", "variables", "parameters"} as JSON lines. Writes Symfony's result for
// %env(expression)%.

use Symfony\Component\DependencyInjection\ContainerBuilder;
use Symfony\Component\DependencyInjection\EnvVarProcessor;

require_once __DIR__.'/../../symfony/testdata/autoload.php';
error_reporting(E_ALL & ~E_USER_DEPRECATED & ~E_DEPRECATED);

require __DIR__.'/flatten.php';

while (($line = fgets(STDIN)) !== false) {
    $question = json_decode($line, true);
    $container = new ContainerBuilder();
    foreach ($question['parameters'] ?? [] as $name => $parameter) {
        $container->setParameter($name, $parameter);
    }
    foreach ($question['variables'] ?? [] as $name => $variable) {
        $_ENV[$name] = $variable;
    }
    $processor = new EnvVarProcessor($container);
    $get = static function (string $expression) use (&$get, $processor): mixed {
        [$prefix, $name] = str_contains($expression, ':') ? explode(':', $expression, 2) : ['string', $expression];

        return $processor->getEnv($prefix, $name, $get);
    };
    try {
        $answer = ['leaves' => flatten($get($question['expression']))];
    } catch (Throwable $refused) {
        $answer = ['refused' => $refused->getMessage()];
    }
    foreach ($question['variables'] ?? [] as $name => $variable) {
        unset($_ENV[$name]);
    }
    echo json_encode($answer, JSON_THROW_ON_ERROR | JSON_INVALID_UTF8_SUBSTITUTE), "\n";
}
