<?php

// Builds the services that DoctrineBundle would provide.

namespace App;

use Doctrine\DBAL\Connection;
use Doctrine\DBAL\DriverManager;
use Doctrine\DBAL\Tools\DsnParser;
use Doctrine\ORM\Configuration;
use Doctrine\ORM\EntityManager;
use Doctrine\ORM\Mapping\Driver\AttributeDriver;
use Doctrine\Persistence\Proxy;
use Symfony\Bridge\Doctrine\ManagerRegistry;
use Symfony\Component\DependencyInjection\Container;

final class Registry extends ManagerRegistry
{
    public function __construct(Container $container)
    {
        $this->container = $container;
        $connections = ['default' => 'doctrine.dbal.default_connection'];
        $managers = ['default' => 'doctrine.orm.default_entity_manager'];
        parent::__construct('ORM', $connections, $managers, 'default', 'default', Proxy::class);
    }
}

function connect(): Connection
{
    $dsn = new DsnParser(['postgres' => 'pdo_pgsql', 'postgresql' => 'pdo_pgsql']);
    $db = DriverManager::getConnection($dsn->parse(getenv('DATABASE_URL')));
    $db->setNestTransactionsWithSavepoints(true); // DBAL 4, which Symfony 8 requires, always does.

    return $db;
}

function entityManager(Connection $db): EntityManager
{
    $config = new Configuration();
    $config->setMetadataDriverImpl(new AttributeDriver([]));
    if (\PHP_VERSION_ID >= 80400 && method_exists($config, 'enableNativeLazyObjects')) {
        $config->enableNativeLazyObjects(true);
    } else {
        $config->setProxyDir(getcwd().'/var');
        $config->setProxyNamespace('Proxies');
    }

    return new EntityManager($db, $config);
}
