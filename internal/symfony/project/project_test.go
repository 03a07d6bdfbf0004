package project

import (
	"os"
	"testing"
	"testing/fstest"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
	"github.com/messaginginbox/operator/test/support/must"
)

func withDSN(dsn string) string { return "messenger: {transports: {a: '" + dsn + "'}}\n" }

// writeFiles creates the files in a new working directory.
func writeFiles(t *testing.T, files map[string]string) {
	t.Helper()
	t.Chdir(t.TempDir())
	tree := fstest.MapFS{}
	for name, content := range files {
		tree[name] = &fstest.MapFile{Data: []byte(content)}
	}
	must.Succeed(t, os.CopyFS(".", tree))
}

func load(t *testing.T, dir string) *messenger.Configuration {
	t.Helper()
	return must.Get(Load(t.Context(), Input{Dir: dir, Environment: "prod"})).Or(t)
}

func TestLoad_FollowsKernelOrder(t *testing.T) {
	files := map[string]string{"config/packages/dev/z.yaml": withDSN("dev")}
	for _, name := range []string{"packages/b2", "packages/b10", "packages/prod/a", "services", "services_prod"} {
		files["config/"+name+".yaml"] = withDSN(name)
		writeFiles(t, files)
		must.Equal(t, load(t, ".").Transports[0].DSN.Text(), name)
	}
}

func TestLoad_VariablePrecedence(t *testing.T) {
	writeFiles(t, map[string]string{
		"config/services.yaml": withDSN("kafka://%env(A)% %env(B)% %env(C)% %env(D)% %env(APP_ENV)%"),
		".env":                 "A=env\nB=env\nC=env\nD=env\nAPP_ENV=dev",
		".env.local":           "A=local",
		".env.prod":            "B=prod\nC=prod\nD=prod",
		"extra":                "C=file\nD=file",
	})
	input := Input{Dir: ".", Environment: "prod", EnvFiles: []string{"extra"}, Variables: []string{"D=flag"}}
	config := must.Get(Load(t.Context(), input)).Or(t)
	must.Equal(t, config.Transports[0].DSN.Text(), "kafka://env prod file flag prod")
	must.EqualList(t, config.Assumed, []string{"A", "B"})
}

func TestLoad_ExpandsReferencesAcrossEnvFiles(t *testing.T) {
	writeFiles(t, map[string]string{
		"config/services.yaml": withDSN("kafka://%env(A)% %env(C)%"),
		".env":                 "A=${B}\nB=env\nD=env",
		"extra":                "B=file\nC=${D}",
	})
	config := must.Get(Load(t.Context(), Input{Dir: ".", Environment: "prod", EnvFiles: []string{"extra"}})).Or(t)
	must.Equal(t, config.Transports[0].DSN.Text(), "kafka://file env")
	must.EqualList(t, config.Assumed, []string{"A", "C"})
}

func TestLoad_ListsUnreadFiles(t *testing.T) {
	writeFiles(t, map[string]string{
		"outside.yaml": withDSN("outside"),
		"app/config/packages/a.yaml": `imports: ['@Acme/a.yaml', '@Acme/a.yaml', ../../../outside.yaml, missing.yaml,
  {resource: optional.yaml, ignore_errors: not_found}, '../parts/*.yaml', ../parts/, a.yaml]`,
		"app/config/parts/queue.yaml":       withDSN("imported"),
		"app/config/packages/messenger.php": "<?php",
		"app/config/packages/security.yaml": "security: {path: ^/x(/.*)?$ }",
		"app/config/services.yaml":          "parameters: {path: ^/x(/.*)?$ }",
		"app/src/Kernel.php":                "<?php class Kernel { function configureContainer() {} }",
	})
	must.Succeed(t, os.Symlink("../../../outside.yaml", "app/config/packages/link.yaml"))
	config := load(t, "app")
	must.Equal(t, config.Transports[0].DSN.Text(), "imported")
	must.EqualList(t, config.Unread, []string{
		"../../../outside.yaml", "../parts/", "@Acme/a.yaml", "app/config/packages/a.yaml", "app/config/packages/link.yaml",
		"app/config/packages/messenger.php", "app/config/services.yaml", "app/src/Kernel.php", "missing.yaml",
	})
}

func TestLoad_SkipsOnlyUnrelatedPHPFiles(t *testing.T) {
	closure := func(body string) string { return "return static function (Config $c): void { " + body + " };" }
	for code, skipped := range map[string]bool{
		closure("$c->cache()->app('cache.adapter.redis')->defaultRedisProvider(env('URL'));"):   true,
		closure("$c->extension('framework', ['cache' => ['app' => Pool::class]]);"):             true,
		"declare(strict_types=1); return App::config(['twig' => ['debug' => param('debug')]]);": true,

		closure("$c->messenger()->failureTransport('failed');"): false,
		closure("$c->extension('doctrine', []);"):               false,
		closure("$c->setParameter('dsn', 'sync://');"):          false,
		closure("$c->import('queues.php');"):                    false,
		closure("$loader->load('queues.php');"):                 false,
		closure("$c->extension($name, []);"):                    false,
		closure("$c->{'mess' . 'enger'}();"):                    false,
		closure("Queues::configure($c);"):                       false,
		"return require_once 'queues.php';":                     false,
		"return App::config(Queues::ALL);":                      false,
		"return App::config(queues());":                         false,
		"return (new Queues())->all();":                         false,
	} {
		writeFiles(t, map[string]string{"config/services.yaml": withDSN("sync://"), "config/packages/cache.php": "<?php " + code})
		must.Equal(t, len(load(t, ".").Unread) == 0, skipped, code)
	}
}

// Ten files that all import each other have millions of import paths.
func TestLoad_BoundsImports(t *testing.T) {
	files := map[string]string{}
	for _, name := range "abcdefghij" {
		files["config/packages/"+string(name)+".yaml"] = withDSN("sync://") + "imports: ['*.yaml']"
	}
	writeFiles(t, files)
	must.Contain(t, load(t, ".").UnreadWarning(), "*.yaml")
}

func TestLoad_DetectsMigrations(t *testing.T) {
	for name, content := range map[string]string{
		"config/bundles.php":                      `<?php return [DoctrineMigrationsBundle::class => ['all' => true]];`,
		"config/packages/doctrine_migrations.php": "<?php",
		"config/packages/database.yaml":           "doctrine_migrations: {transactional: true}",
		"migrations/Version20260101000000.php":    "<?php",
		"migrations/.gitignore":                   "",
	} {
		writeFiles(t, map[string]string{"config/services.yaml": withDSN("sync://"), name: content})
		must.Equal(t, *load(t, ".").Doctrine.Migrations, content != "", name)
	}
}
