package symfony

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// newerKeys lists the Symfony 8.2 keys that the installed version lacks. They are stripped before
// PHP loads a corpus file. The installed version must reject each snippet, and the corpus must use
// each key.
var newerKeys = []struct{ path, refused, why string }{
	{"identity_stamps", "identity_stamps: true", "8.2 added message ids for the inbox"},
	{"deduplication", "deduplication: {lock_factory: f}", "8.2 names the factory of the locks"},
	{"reject_redelivered_messages", "reject_redelivered_messages: false", "8.2 made the middleware an option"},
	{"stop_worker_on_signals", "stop_worker_on_signals: [15]", "6.3 made the signals an option"},
	{"transports.*.inbox", "transports: {a: {dsn: x, inbox: true}}", "8.2 added the inbox"},
	{"transports.*.outbox", "transports: {a: {dsn: x, outbox: b}}", "8.2 added the outbox"},
	{"transports.*.claim_check", "transports: {a: {dsn: x, claim_check: {cache_pool: p, max_size: 1}}}", "8.2 added the claim check"},
	{"transports.*.cooldown_strategy", "transports: {a: {dsn: x, cooldown_strategy: true}}", "8.2 stops workers after failures"},
	{"transports.*.sign", "transports: {a: {dsn: x, sign: true}}", "8.1 added signed messages"},
	{"transports.*.priority", "transports: {a: {dsn: x, priority: 5}}", "8.2 orders the transports of messenger:consume --all"},
	{"transports.*.rate_limiter", "transports: {a: {dsn: x, rate_limiter: r}}", "6.2 added the rate limiter"},
	{"transports.*.retry_strategy.jitter", "transports: {a: {retry_strategy: {jitter: 0.1}}}", "7.1 added the jitter"},
	{"buses.*.messages", "buses: {a: {messages: [App\\A]}}", "8.2 lists the messages of a bus"},
	{"buses.*.unwrap_exceptions", "buses: {a: {unwrap_exceptions: true}}", "8.2 unwraps the exception of a handler"},
}

// newerShapes lists the Symfony 8.2 syntax that processed.php rewrites for the installed version.
var newerShapes = map[string]string{
	"messenger as a root key":     "8.2 has a bundle of its own for Messenger",
	"default_middleware as a map": "6.3 added its options; 8.2 prints it so",
}

// incompleteCorpus lists the configurations that PHP cannot load in this test, with the reason.
var incompleteCorpus = map[string]string{
	"constants-as-keys":    "PHP does not have the application's constants here",
	"options-as-parameter": "a parameter is defined in a missing file",
	"php-constants":        "PHP does not have the application's constants here",
	"whole-framework-file": "PHP does not have the application's constants here",
}

type application struct {
	Sources     []string          `json:"sources"`
	Environment string            `json:"environment"`
	Variables   map[string]string `json:"variables"`
	Strip       []string          `json:"strip"`
}

type processedResult struct {
	Tree     any
	Stripped []string
	Refused  *string
}

func TestLoad_CorpusMatchesSymfony(t *testing.T) {
	var names []string
	var inputs []application
	var ours []map[string]string
	for name, archive := range corpus(t) {
		input, configuration := readApplication(t, archive)
		for _, key := range newerKeys {
			input.Strip = append(input.Strip, key.path)
		}
		names, inputs, ours = append(names, name), append(inputs, input), append(ours, processed(configuration))
	}
	stripped := map[string]bool{}
	for i, symfony := range runPHP[processedResult](t, "processed.php", inputs) {
		for _, key := range symfony.Stripped {
			stripped[key] = true
		}
		why, newer := incompleteCorpus[names[i]]
		switch {
		case symfony.Refused == nil && newer:
			t.Errorf("%s: the expected difference is gone: %s", names[i], why)
		case symfony.Refused == nil:
			compareProcessed(t, names[i], ours[i], flatten(symfony.Tree))
		case !newer:
			t.Errorf("%s: Symfony refuses it: %s", names[i], *symfony.Refused)
		}
	}
	for _, key := range newerKeys {
		if !stripped[key.path] {
			t.Errorf("no configuration of the corpus has %s: %s", key.path, key.why)
		}
	}
	for shape, why := range newerShapes {
		if !stripped[shape] {
			t.Errorf("no configuration of the corpus has %s: %s", shape, why)
		}
		delete(stripped, shape)
	}
	for _, key := range newerKeys {
		delete(stripped, key.path)
	}
	if len(stripped) > 0 {
		t.Errorf("rewritten but not in newerKeys or newerShapes: %v", slices.Sorted(maps.Keys(stripped)))
	}
}

func TestInstalledSymfony_RejectsNewerKeys(t *testing.T) {
	var inputs []application
	for _, key := range newerKeys {
		inputs = append(inputs, application{Sources: []string{underMessenger(key.refused)}, Environment: "prod", Strip: []string{}})
	}
	for i, symfony := range runPHP[processedResult](t, "processed.php", inputs) {
		if symfony.Refused == nil {
			t.Errorf("%s is accepted: the expected difference is gone: %s", newerKeys[i].path, newerKeys[i].why)
		}
	}
}

// compareProcessed reports differences as test errors and returns true if there are none.
func compareProcessed(t *testing.T, name string, ours, symfony map[string]string) bool {
	t.Helper()
	same := true
	for _, path := range slices.Sorted(maps.Keys(symfony)) {
		if isIgnored(path) {
			continue
		}
		want := symfony[path]
		if strings.HasSuffix(path, ".default_middleware") && want == `"allow_no_handlers"` {
			want = "true" // the loader only tracks whether it is disabled
		}
		if ours[path] != want {
			same = false
			t.Errorf("%s: %s\n   ours %s\nSymfony %s", name, path, ours[path], want)
		}
	}
	for path, value := range ours {
		if _, known := symfony[path]; !known {
			same = false
			t.Errorf("%s: %s is %s, and Symfony has no such value", name, path, value)
		}
	}
	return same
}

// isIgnored reports whether the loader discards the value at path.
func isIgnored(path string) bool {
	return strings.HasPrefix(path, "serializer.") || path == "reset_on_message"
}

// underMessenger nests content under framework.messenger.
func underMessenger(content string) string {
	lines := strings.Split(content, "\n")
	for i := range lines {
		lines[i] = "    " + lines[i]
	}
	return "framework:\n  messenger:\n" + strings.Join(lines, "\n")
}

// flatten converts a tree from PHP to a map from paths to values.
func flatten(tree any) map[string]string {
	values := map[string]string{}
	flattenInto(values, "", tree)
	return values
}

func flattenInto(values map[string]string, path string, tree any) {
	parts, ok := tree.([]any)
	if !ok {
		values[path] = "?"
		return
	}
	switch parts[0] {
	case "null":
		values[path] = "null"
	case "bool":
		values[path] = fmt.Sprint(parts[1])
	case "float":
		values[path] = floatText(fmt.Sprint(parts[1]))
	case "text":
		values[path] = decodedBase64(parts[1])
	case "map":
		pairs, _ := parts[1].([]any)
		if len(pairs) == 0 {
			values[path] = "{}"
		}
		for _, pair := range pairs {
			both, _ := pair.([]any)
			key, err := strconv.Unquote(decodedBase64(both[0]))
			if err != nil {
				key = err.Error()
			}
			flattenInto(values, strings.TrimPrefix(path+"."+key, "."), both[1])
		}
	default:
		values[path] = "object"
	}
}
