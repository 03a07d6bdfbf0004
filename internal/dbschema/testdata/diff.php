<?php
// Prints the SQL that migrates a database to Symfony 8.2's inbox table, as migrations:diff would.
// The table name is the argument, and the database URL is read from standard input.

require_once __DIR__.'/../../../test/symfony/testdata/autoload.php';

use Doctrine\DBAL\DriverManager;
use Doctrine\DBAL\Schema\Schema;
use Doctrine\DBAL\Tools\DsnParser;

$parser = new DsnParser(['postgres' => 'pdo_pgsql', 'postgresql' => 'pdo_pgsql']);
$connection = DriverManager::getConnection($parser->parse(stream_get_contents(STDIN)));
$platform = $connection->getDatabasePlatform();
$manager = $connection->createSchemaManager();

$wanted = new Schema([], [], $manager->createSchemaConfig());
$inbox = $wanted->createTable($argv[1]);
$key = ['consumer', 'message_id'];
foreach ($key as $column) {
    $inbox->addColumn($column, 'string')->setLength(190);
}
// Symfony 8.2 uses datetime_immutable on DBAL 4. DBAL 3 adds a DC2Type comment to that type, which
// DBAL 4 does not. The type datetime gives DBAL 4's column in both versions.
$inbox->addColumn('handled_at', 'datetime');
$inbox->setPrimaryKey($key)->addIndex(['consumer', 'handled_at']);

$diff = $manager->createComparator()->compareSchemas($manager->introspectSchema(), $wanted);
foreach ($platform->getAlterSchemaSQL($diff) as $statement) {
    echo $statement, ";\n";
}
