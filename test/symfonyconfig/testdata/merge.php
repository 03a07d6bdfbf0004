<?php

// Reads {"sources", "variables"} as JSON lines. Writes framework.messenger after FrameworkBundle has
// merged it and applied defaults and variables.

use Symfony\Component\Config\Definition\Builder\TreeBuilder;
use Symfony\Component\Config\Definition\ConfigurationInterface;
use Symfony\Component\Config\Definition\NodeInterface;
use Symfony\Component\DependencyInjection\Compiler\MergeExtensionConfigurationPass;
use Symfony\Component\DependencyInjection\Compiler\RegisterEnvVarProcessorsPass;
use Symfony\Component\DependencyInjection\Compiler\ValidateEnvPlaceholdersPass;
use Symfony\Component\DependencyInjection\ContainerBuilder;
use Symfony\Component\DependencyInjection\Exception\EnvNotFoundException;
use Symfony\Component\DependencyInjection\Extension\Extension;
use Symfony\Component\Yaml\Yaml;

require __DIR__.'/messenger.php';

/** Wraps a tree in the builder that Extension requires. */
final class Tree extends TreeBuilder implements ConfigurationInterface
{
    public function __construct()
    {
        parent::__construct('framework');
    }

    public function getConfigTreeBuilder(): TreeBuilder
    {
        return $this;
    }

    public function buildTree(): NodeInterface
    {
        return messengerTree();
    }
}

/** Captures the processed configuration. */
final class Framework extends Extension
{
    public array $processed = [];

    public function getAlias(): string
    {
        return 'framework';
    }

    public function getConfiguration(array $config, ContainerBuilder $container): Tree
    {
        static $tree;

        return $tree ??= new Tree();
    }

    public function load(array $configs, ContainerBuilder $container): void
    {
        $this->processed = $this->processConfiguration($this->getConfiguration([], $container), $configs)['messenger'];
    }
}

require __DIR__.'/flatten.php';

function value(mixed $value, ContainerBuilder $container): mixed
{
    if (is_array($value)) {
        $read = [];
        foreach ($value as $key => $item) {
            $read[is_string($key) ? value($key, $container) : $key] = value($item, $container);
        }

        return $read;
    }
    if (!is_string($value)) {
        return $value;
    }
    $value = $container->getParameterBag()->unescapeValue($value);
    foreach ($container->getParameterBag()->getEnvPlaceholders() as $env => $placeholders) {
        foreach ($placeholders as $placeholder) {
            if (!str_contains($value, $placeholder)) {
                continue;
            }
            try {
                $found = $container->getParameterBag()->unescapeValue($container->resolveEnvPlaceholders($placeholder, true));
            } catch (EnvNotFoundException) {
                $found = "%env($env)%";
            }
            if ($value === $placeholder) {
                return $found;
            }
            $value = str_replace($placeholder, (string) $found, $value);
        }
    }

    return $value;
}

function process(array $question): array
{
    $container = new ContainerBuilder();
    $container->registerExtension($framework = new Framework());
    foreach ($question['sources'] as $source) {
        $root = Yaml::parse($source);
        $container->getParameterBag()->add($root['parameters'] ?? []);
        $container->loadFromExtension('framework', $root['framework'] ?? []);
    }
    foreach ([new MergeExtensionConfigurationPass(), new RegisterEnvVarProcessorsPass(), new ValidateEnvPlaceholdersPass()] as $pass) {
        $pass->process($container);
    }
    $container->getParameterBag()->resolve();

    return ['leaves' => flatten(value($framework->processed, $container))];
}

while (($line = fgets(STDIN)) !== false) {
    $question = json_decode($line, true);
    foreach ($question['variables'] ?? [] as $name => $variable) {
        $_ENV[$name] = $variable;
    }
    try {
        $answer = process($question);
    } catch (Throwable $refused) {
        $answer = ['refused' => $refused->getMessage()];
    }
    foreach ($question['variables'] ?? [] as $name => $variable) {
        unset($_ENV[$name]);
    }
    echo json_encode($answer, JSON_THROW_ON_ERROR | JSON_INVALID_UTF8_SUBSTITUTE), "\n";
}
