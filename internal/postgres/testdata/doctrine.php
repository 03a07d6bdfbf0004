<?php
// Reads one DATABASE_URL per line and prints Doctrine's connection parameters as JSON.

require_once __DIR__.'/../../../test/symfony/testdata/autoload.php';

use Doctrine\DBAL\Exception\MalformedDsnException;
use Doctrine\DBAL\Tools\DsnParser;
use Symfony\Component\DependencyInjection\Container;
use Symfony\Component\DependencyInjection\EnvVarProcessor;
use Symfony\Component\DependencyInjection\Exception\ParameterNotFoundException;

$processor = new EnvVarProcessor(new Container());
while (false !== $line = fgets(STDIN)) {
    $url = rtrim($line, "\n");
    try {
        $url = $processor->getEnv('resolve', 'DATABASE_URL', fn () => $url);
    } catch (ParameterNotFoundException) {
        // The URL only works without resolve:. In that case %% is ambiguous, and is not compared.
        if (str_contains($url, '%%')) {
            echo "null\n";
            continue;
        }
    }
    try {
        $parameters = array_filter((new DsnParser())->parse($url), 'is_scalar');
        echo json_encode(array_map('base64_encode', $parameters)), "\n";
    } catch (MalformedDsnException) {
        echo "null\n";
    }
}
