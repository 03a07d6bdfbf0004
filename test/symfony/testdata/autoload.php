<?php

// Loads Symfony and Doctrine for every PHP script of the tests. SYMFONY_AUTOLOAD is the absolute path
// of an autoloader, such as Composer's vendor/autoload.php. The default is Debian's packages.

if (getenv('SYMFONY_AUTOLOAD')) {
    require_once getenv('SYMFONY_AUTOLOAD');

    return;
}

require_once __DIR__.'/InstalledVersions.php';
require_once 'Doctrine/DBAL/autoload.php';
require_once 'Doctrine/ORM/autoload.php';
require_once 'Symfony/Bridge/Doctrine/autoload.php';
require_once 'Symfony/Bundle/FrameworkBundle/autoload.php';
require_once 'Symfony/Component/Console/autoload.php';
require_once 'Symfony/Component/Dotenv/autoload.php';
require_once 'Symfony/Component/Messenger/autoload.php';
require_once 'Symfony/Component/Messenger/Bridge/Amqp/autoload.php';
require_once 'Symfony/Component/Messenger/Bridge/Doctrine/autoload.php';
require_once 'Symfony/Component/Messenger/Bridge/Redis/autoload.php';
require_once 'Symfony/Component/Yaml/autoload.php';
