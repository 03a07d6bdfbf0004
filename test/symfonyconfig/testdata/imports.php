<?php

// Reads {"directory", "environment"} as JSON lines. Loads main.yaml from each directory with Symfony's
// loader and writes the final value of the parameter "seen".

use Symfony\Component\Config\FileLocator;
use Symfony\Component\DependencyInjection\ContainerBuilder;
use Symfony\Component\DependencyInjection\Loader\YamlFileLoader;

require_once __DIR__.'/../../symfony/testdata/autoload.php';
error_reporting(E_ALL & ~E_USER_DEPRECATED & ~E_DEPRECATED);

while (($line = fgets(STDIN)) !== false) {
    ['directory' => $directory, 'environment' => $environment] = json_decode($line, true);
    $container = new ContainerBuilder();
    $answer = ['seen' => null, 'refused' => null];
    try {
        (new YamlFileLoader($container, new FileLocator($directory), $environment))->load('main.yaml');
        $answer['seen'] = $container->hasParameter('seen') ? $container->getParameter('seen') : '';
    } catch (Throwable $refused) {
        $answer['refused'] = $refused->getMessage();
    }
    echo json_encode($answer), "\n";
}
