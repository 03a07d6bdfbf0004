package symfony

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// newerTree lists the expected differences from the installed Symfony version: either 8.2 behaves
// differently, or we are deliberately stricter.
var newerTree = map[string]string{
	"transports: {a: {retry_strategy: foo}}": "8.2 takes it for a service",
	"routing: foo":                           "silently ignored by the installed version, refused by 8.2",
	"routing: {A: ~}":                        "accepted by the tree, refused when the container is built: no transport has this name",
	"routing: {A: 5}":                        "accepted by the tree, refused when the container is built: no transport has this name",
	"routing: {A: true}":                     "accepted by the tree, refused when the container is built: no transport has this name",
	"buses: {a: {middleware: {}}}":           "8.2 takes an empty list, which debug:config prints as {}",
	"buses: {a: {middleware: []}}":           "8.2 takes an empty list",
	"buses: {a: {default_middleware: ~}}":    "a map with defaults since 6.3",
	"buses: {a: {default_middleware: foo}}":  "a string since 6.3, and off unless it is allow_no_handlers",
	"buses: {a: {middleware: [5]}}":          "8.2 wraps only strings",
}

var treeSnippets = []string{
	"transports: ['amqp://a', 'amqp://b']",
	"transports: [{name: a, dsn: 'x'}]",
	"transports: [{dsn: 'x'}]",
	"transports: 5",
	"transports: ''",
	"transports: ~",
	"transports: {a: 5}",
	"transports: {a: true}",
	"transports: {a: []}",
	"transports: {a: {dsn: 5}}",
	"transports: {a: {dsn: []}}",
	"transports: {a: {dsn: ~}}",
	"transports: {a: {retry_strategy: {max_retries: '5'}}}",
	"transports: {a: {retry_strategy: {max_retries: 5.0}}}",
	"transports: {a: {retry_strategy: {delay: 1e4}}}",
	"transports: {a: {retry_strategy: {delay: 5s}}}",
	"transports: {a: {retry_strategy: {multiplier: '2'}}}",
	"transports: {a: {retry_strategy: {multiplier: 2}}}",
	"transports: {a: {retry_strategy: {max_retries: ~}}}",
	"transports: {a: {retry_strategy: foo}}",
	"transports: {a: {retry_strategy: 5}}",
	"transports: {a: {retry_strategy: ~}}",
	"transports: {a: {retry_strategy: true}}",
	"transports: {a: {retry_strategy: []}}",
	"transports: {a: {retry_strategy: {service: 5}}}",
	"transports: {a: {retry_strategy: {max_retries: true}}}",
	"transports: {a: {options: foo}}",
	"transports: {a: {options: ~}}",
	"transports: {a: {options: [1,2]}}",
	"transports: {a: {options: 5}}",
	"transports: {a: {failure_transport: [x]}}",
	"transports: {a: {failure_transport: 5}}",
	"transports: {a: !t x}",
	"transports: {a: {dsn: !t x}}",
	"transports: {a: {options: {b: !t x}}}",
	"routing: foo",
	"routing: [a]",
	"routing: {A: x}",
	"routing: {A: [x, y]}",
	"routing: {A: []}",
	"routing: {A: ~}",
	"routing: {A: {senders: []}}",
	"routing: {A: {senders: x}}",
	"routing: {A: {senders: [x]}}",
	"routing: {A: {foo: x}}",
	"routing: {A: [[x]]}",
	"routing: {A: 5}",
	"routing: {A: true}",
	"failure_transport: [a]",
	"failure_transport: 5",
	"default_bus: 5",
	"buses: foo",
	"buses: [a]",
	"buses: {a: ~}",
	"buses: {a: foo}",
	"buses: {a: true}",
	"buses: {a: {middleware: foo}}",
	"buses: {a: {middleware: [foo, {bar: [1]}]}}",
	"buses: {a: {middleware: {bar: [1]}}}",
	"buses: {a: {middleware: [{bar: [1], baz: 2}]}}",
	"buses: {a: {middleware: [{bar: 1}]}}",
	"buses: {a: {middleware: [{bar: ~}]}}",
	"buses: {a: {middleware: {0: foo, 1: {bar: [1]}}}}",
	"buses: {a: {middleware: {1: foo}}}",
	"buses: {a: {middleware: {bar: [1], 1: foo}}}",
	"buses: {a: {middleware: [5]}}",
	"buses: {a: {middleware: ['']}}",
	"buses: {a: {middleware: [~]}}",
	"buses: {a: {middleware: 5}}",
	"buses: {a: {middleware: ~}}",
	"buses: {a: {middleware: [{id: x, arguments: y}]}}",
	"buses: {a: {middleware: [[x]]}}",
	"buses: {a: {middleware: {}}}",
	"buses: {a: {middleware: []}}",
	"buses: {a: {default_middleware: foo}}",
	"buses: {a: {default_middleware: ~}}",
	"buses: {a: {default_middleware: allow_no_handlers}}",
	"enabled: 1",
	"enabled: ~",
	"reset_on_message: 'true'",
	"serializer: foo",
	"serializer: {default_serializer: [a]}",
	"transport: {name: a, dsn: x}",
	"transport: [{name: a, dsn: x}, {name: b, value: x}]",
	"transport: [{name: a, dsn: x}, {name: a, dsn: y}]",
	"transport: {a: x}",
	"transport: {0: x, 1: y}",
	"transport: x",
	"transport: ~",
	"transport: 5",
	"transport: true",
	"transport: []",
	"transport: x\ntransports: {a: x}",
	"transport: x\ntransports: ~",
	"transport: x\ntransports: true",
	"transports: {a: {option: {key: x, value: 1}}}",
	"transports: {a: {option: [{key: x, value: 1}, {key: y, value: [2]}]}}",
	"transports: {a: {option: {x: 1}}}",
	"transports: {a: {option: x}}",
	"transports: {a: {option: 5}}",
	"transports: {a: {options: [[x]]}}",
	"transports: {a: {dsns: x}}",
	"bus: {name: a}",
	"bus: [{name: a, middleware: x}]",
	"bus: {a: ~}",
	"buss: {name: a}",
	"buses: {a: {middleware: [{id: x, argument: y}]}}",
	"buses: {a: {middleware: [{id: x, argument: [y, z]}]}}",
	"buses: {a: {middleware: [{id: x, argument: ~}]}}",
	"buses: {a: {middleware: [{id: x, parameter: y}]}}",
	"buses: {a: {middlewares: x}}",
	"routings: {A: x}",
	"route: {message_class: A, senders: [x]}",
	"foo: bar",
	"transports: {a: {foo: bar}}",
	"[a]",
	"foo",
	"~",
	"true",
	"5",
	"transports: {a: false}",
	"transports: {a: {name: b, dsn: x}}",
	"transports: {a: {retry_strategy: {multiplier: 0.5}}}",
	"transports: {a: {retry_strategy: {max_retries: -1}}}",
	"transports: {a: {retry_strategy: {foo: 1}}}",
	"transports: {a: {retry_strategy: {service: x, delay: 5}}}",
	"transports: {a: {retry-strategy: {max-retries: 5}}}",
	"transports: {a: {serializer: [x]}}",
	"transports: {a: {options: true}}",
	"buses: {a: ~, b: ~}",
	"buses: {a: ~, b: ~}\ndefault_bus: a",
	"buses: {a: ~}\ndefault_bus: b",
	"buses: {a: {foo: 1}}",
	"buses: [{name: a}]",
	"{}",
	"[]",
	"false",
	"enabled: false",
}

func TestLoad_ValidationMatchesSymfony(t *testing.T) {
	type result struct{ Refused *string }
	for i, symfony := range runPHP[result](t, "tree.php", treeSnippets) {
		snippet := treeSnippets[i]
		refused := loadSnippet(t, snippet)
		why, newer := newerTree[snippet]
		same := (refused == nil) == (symfony.Refused == nil)
		if same && newer {
			t.Errorf("%q: the expected difference is gone: %s", snippet, why)
		}
		if !same && !newer {
			reason := "accepted"
			if symfony.Refused != nil {
				reason = *symfony.Refused
			}
			t.Errorf("%q: %v\nSymfony: %s", snippet, refused, reason)
		}
	}
}

// loadSnippet loads content under framework.messenger. It treats an unrecognized key as an error.
func loadSnippet(t *testing.T, content string) error {
	t.Helper()
	lines := strings.Split(content, "\n")
	for i := range lines {
		lines[i] = "    " + lines[i]
	}
	sources := []messenger.Source{{Name: "m.yaml", Content: []byte("framework:\n  messenger:\n" + strings.Join(lines, "\n"))}}
	if strings.HasPrefix(content, "routing") { // routes need declared transports
		sources = append(sources, messenger.Source{Name: "t.yaml", Content: []byte("messenger: { transports: { x: ~, y: ~, a: ~ } }")})
	}
	configuration, err := messenger.Load(sources, messenger.Options{})
	if failures, ok := errors.AsType[messenger.Errors](err); ok {
		if slices.ContainsFunc(failures, func(one *messenger.Error) bool { return one.At.Line == 0 }) {
			t.Errorf("%q: no position: %v", content, err)
		}
	}
	if err == nil && len(configuration.Unrecognized) > 0 {
		return errors.New(configuration.Unrecognized[0].String())
	}
	return err
}
