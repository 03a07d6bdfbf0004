package corpus

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestPipelines_FailOnDrift(t *testing.T) {
	examples := must.Get(filepath.Glob("../../docs/examples/pipelines/*.yaml")).Or(t)
	if len(examples) < 3 {
		t.Fatalf("only %q are there", examples)
	}
	for _, example := range examples {
		commands := commandsOf(t, example)
		for i, each := range []string{"inbox lint", "inbox check"} {
			if len(commands) != 2 || !strings.HasPrefix(commands[i], each) {
				t.Fatalf("%s runs %q", example, commands)
			}
		}
		application := newApplication(t)
		for _, command := range commands {
			if output, err := bash(t, application, command); err != nil {
				t.Errorf("%s: %s: %v\n%s", example, command, err, output)
			}
		}
		write(t, application, "config/packages/messenger.yaml", strings.Replace(configuration, "max_retries: 3", "max_retries: 30", 1))
		if _, err := bash(t, application, strings.Join(commands, " && ")); err == nil {
			t.Errorf("%s does not notice that the retries changed", example)
		}
	}
}

const configuration = `framework:
    messenger:
        identity_stamps: true
        failure_transport: failed
        transports:
            orders:
                dsn: '%env(MESSENGER_TRANSPORT_DSN)%'
                inbox: true
                retry_strategy: { max_retries: 3, delay: 60000 }
            failed: 'doctrine://default?queue_name=failed'
        buses:
            messenger.bus.default: { middleware: [doctrine_transaction] }
`

// newApplication returns a directory with a configuration and its imported manifest.
func newApplication(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	write(t, dir, "config/packages/messenger.yaml", configuration)
	write(t, dir, ".env", "MESSENGER_TRANSPORT_DSN=doctrine://default?queue_name=orders\n")
	write(t, dir, "src/Kernel.php", "<?php\n")
	write(t, dir, "deploy/inbox.yaml", "")
	output, err := bash(t, dir, "inbox import --name orders > deploy/inbox.yaml")
	if err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	return dir
}

func write(t *testing.T, dir, name, content string) {
	t.Helper()
	path := filepath.Join(dir, name)
	must.Succeed(t, os.MkdirAll(filepath.Dir(path), 0o750))
	must.Succeed(t, os.WriteFile(path, []byte(content), 0o600))
}

func bash(t *testing.T, dir, command string) (string, error) {
	t.Helper()
	process := exec.CommandContext(t.Context(), "bash", "-c", command)
	process.Dir = dir
	output, err := process.CombinedOutput()
	return string(output), err
}

// commandsOf returns the inbox commands anywhere in an example.
func commandsOf(t *testing.T, example string) []string {
	t.Helper()
	var document yaml.Node
	must.Succeed(t, yaml.Unmarshal(must.Get(os.ReadFile(example)).Or(t), &document))
	var commands []string
	var visit func(*yaml.Node)
	visit = func(node *yaml.Node) {
		if strings.HasPrefix(node.Value, "inbox ") {
			commands = append(commands, node.Value)
		}
		for _, child := range node.Content {
			visit(child)
		}
	}
	visit(&document)
	return commands
}
