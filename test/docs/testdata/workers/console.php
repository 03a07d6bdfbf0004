<?php

// The console of the application in the working directory, which has followed "Prepare your application".
// This directory adds handlers, more transports, and the services of DoctrineBundle, which Debian lacks.
// The environment provides DATABASE_URL and BROKER_DSN.

namespace App;

use Symfony\Bundle\FrameworkBundle\Console\Application;
use Symfony\Bundle\FrameworkBundle\Kernel\MicroKernelTrait;
use Symfony\Component\Config\Loader\LoaderInterface;
use Symfony\Component\DependencyInjection\ContainerBuilder;
use Symfony\Component\DependencyInjection\Reference;
use Symfony\Component\HttpKernel\Kernel;
use Symfony\Component\Messenger\Middleware\MiddlewareInterface;
use Symfony\Component\Yaml\Yaml;

require_once __DIR__.'/../../../symfony/testdata/autoload.php';
require_once __DIR__.'/../../../e2e/testdata/shop/inbox.php';
require_once __DIR__.'/doctrine.php';
require_once __DIR__.'/handlers.php';
require_once __DIR__.'/driver.php';
require_once getcwd().'/src/Messenger/InboxTransactionMiddleware.php';

final class WorkerKernel extends Kernel
{
    use MicroKernelTrait;

    public function getProjectDir(): string
    {
        return getcwd();
    }

    public function registerContainerConfiguration(LoaderInterface $loader): void
    {
        $loader->load(function (ContainerBuilder $container) use ($loader) {
            $file = getcwd().'/config/packages/messenger.yaml';
            $loader->load(self::VERSION_ID >= FIRST_VERSION_WITH_INBOX ? $file : $this->backport($file, $container));
        });
        $loader->load(__DIR__.'/services.yaml');
    }

    private function getBundlesPath(): string
    {
        return __DIR__.'/bundles.php';
    }

    /** Writes a copy of the file, in which a middleware replaces the keys of Symfony 8.2, and returns its path. */
    private function backport(string $file, ContainerBuilder $container): string
    {
        $config = Yaml::parseFile($file);
        $messenger = &$config['framework']['messenger'];
        unset($messenger['identity_stamps']);
        foreach ($messenger['transports'] as $name => $transport) {
            if (!isset($transport['inbox'])) {
                continue;
            }
            unset($messenger['transports'][$name]['inbox']);
            $container->register("backported_inbox.$name", MiddlewareInterface::class)
                ->setFactory('App\inboxMiddleware')
                ->setArguments([new Reference('database_connection'), $name, $transport['inbox']['retention']]);
            $messenger['buses']['messenger.bus.default']['middleware'][] = "backported_inbox.$name";
        }
        $copy = $this->getCacheDir().'/messenger.yaml';
        file_put_contents($copy, Yaml::dump($config));

        return $copy;
    }
}

date_default_timezone_set('UTC');
(new Application(new WorkerKernel('prod', false)))->run();
