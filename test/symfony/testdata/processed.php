<?php

// Reads {"sources", "environment", "variables", "strip"} as JSON lines. Writes framework.messenger
// after FrameworkBundle has merged it and applied defaults and variables. The keys in "strip",
// which the installed version lacks, are removed first and listed in the result.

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

function tree(mixed $value): mixed
{
    return match (true) {
        $value === null => ['null'],
        is_bool($value) => ['bool', $value ? 'true' : 'false'],
        is_int($value), is_float($value) => ['float', sprintf('%.17e', $value)],
        is_string($value) => ['text', base64_encode($value)],
        is_object($value) => ['object'],
        default => ['map', array_map(
            static fn ($key, $item) => [base64_encode((string) $key), tree($item)],
            array_keys($value),
            array_values($value),
        )],
    };
}

/** Removes a path such as transports.*.inbox and returns whether it existed. Dashes match underscores. */
function strip(mixed &$block, array $path): bool
{
    if (!is_array($block)) {
        return false;
    }
    $stripped = false;
    $wanted = array_shift($path);
    foreach (array_keys($block) as $key) {
        if ($wanted !== '*' && $wanted !== str_replace('-', '_', (string) $key)) {
            continue;
        }
        if ($path) {
            $stripped = strip($block[$key], $path) || $stripped;
        } else {
            unset($block[$key]);
            $stripped = true;
        }
    }

    return $stripped;
}

/** Rewrites Symfony 8.2 bus syntax, and the empty middleware map of a dump, for the installed version. */
function rewrite(array &$block): array
{
    $rewritten = [];
    foreach (is_array($block['transports'] ?? null) ? array_keys($block['transports']) : [] as $name) {
        if (is_string($block['transports'][$name]['retry_strategy'] ?? null) && is_array($block['transports'][$name])) {
            $block['transports'][$name]['retry_strategy'] = ['service' => $block['transports'][$name]['retry_strategy']];
            $rewritten[] = 'retry_strategy as a text';
        }
    }
    foreach (is_array($block['buses'] ?? null) ? array_keys($block['buses']) : [] as $name) {
        if (!is_array($block['buses'][$name])) {
            continue;
        }
        $bus = &$block['buses'][$name];
        if (is_array($bus['default_middleware'] ?? null)) {
            $enabled = $bus['default_middleware']['enabled'] ?? true;
            $bus['default_middleware'] = $enabled && ($bus['default_middleware']['allow_no_handlers'] ?? false) ? 'allow_no_handlers' : $enabled;
            $rewritten[] = 'default_middleware as a map';
        }
        unset($bus);
    }

    return $rewritten;
}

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
    $blocks = ['framework' => [], 'messenger' => []];
    $container = new ContainerBuilder();
    $container->setParameter('kernel.environment', $question['environment']);
    foreach (['project_dir', 'secret', 'debug', 'cache_dir', 'logs_dir'] as $name) {
        $container->setParameter("kernel.$name", "%%kernel.$name%%"); // leave it unresolved
    }
    foreach ($question['sources'] as $source) {
        $root = Yaml::parse($source, Yaml::PARSE_CONSTANT | Yaml::PARSE_CUSTOM_TAGS) ?? [];
        foreach ([$root, $root['when@'.$question['environment']] ?? []] as $content) {
            foreach ($content['parameters'] ?? [] as $name => $parameter) {
                $container->setParameter($name, $parameter);
            }
            if (array_key_exists('messenger', $content['framework'] ?? [])) {
                $blocks['framework'][] = $content['framework']['messenger'];
            }
            if (array_key_exists('messenger', $content)) {
                $blocks['messenger'][] = $content['messenger'];
            }
        }
    }
    $stripped = $blocks['messenger'] && $question['strip'] ? ['messenger as a root key'] : [];
    $framework = new Framework();
    $container->registerExtension($framework);
    foreach (array_merge($blocks['framework'], $blocks['messenger']) as $block) {
        foreach ($question['strip'] as $path) {
            if (strip($block, explode('.', $path))) {
                $stripped[] = $path;
            }
        }
        if (is_array($block)) {
            $stripped = array_merge($stripped, $question['strip'] ? rewrite($block) : []);
        }
        $container->loadFromExtension('framework', ['messenger' => $block]);
    }
    $container->loadFromExtension('framework', []);
    foreach ([new MergeExtensionConfigurationPass(), new RegisterEnvVarProcessorsPass(), new ValidateEnvPlaceholdersPass()] as $pass) {
        $pass->process($container);
    }
    $container->getParameterBag()->resolve();

    return ['tree' => tree(value($framework->processed, $container)), 'stripped' => array_values(array_unique($stripped))];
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
