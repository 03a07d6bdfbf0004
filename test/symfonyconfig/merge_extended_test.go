//go:build integration && extended

package symfonyconfig

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// blockParameters starts every generated configuration.
const blockParameters = "parameters: { number: 5, text: t, list: [a, b], map: { k: v }, fraction: 1.5, env(GIVEN): default }\n"

// blockValues lists candidate values per key.
var blockValues = map[string][]string{
	"dsn": {
		"'amqp://h'", "~", "5", "true", "[a]", "{}", "'%env(UNSET)%'", "'%env(GIVEN)%/x'", "'%text%://h/%%2f'",
		"'%env(json:UNSET)%'", "'%env(default:text:UNSET)%'", "'%env(string:UNSET)%'", "'%map%'", "''",
	},
	"serializer":        {"s", "~", "[a]", "'%env(UNSET)%'", "5"},
	"failure_transport": {"b", "~", "{a: b}", "'%text%'", "'%env(UNSET)%'", "false"},
	"options": {
		"~", "{}", "{x: 1}", "{x: {y: 1, z: [1, 2]}, y: ~}", "{x: ~}", "{x: {w: 2}}", "{a-b: 1, a_b: 2}", "'%map%'",
		"'%list%'", "'%env(json:UNSET)%'", "[1, 2]", "text", "{x: '%env(int:UNSET)%', y: '%number%'}", "false", "true", "5",
	},
	"option": {
		"{key: x, value: 1}", "[{key: x, value: 1}, {key: y, z: 2}]", "{x: 1}", "[1, 2]", "text", "~", "{}", "5",
		"'%env(UNSET)%'", "'%map%'", "'%list%'", "{0: {key: x}, 1: 2}",
	},
	"one transport": {
		"{name: c, dsn: 'amqp://h'}", "[{name: c, value: 'amqp://h'}, {name: b, serializer: s}]", "{c: 'amqp://h'}",
		"'amqp://h'", "~", "[]", "true", "'%env(UNSET)%'", "'%list%'", "[{name: c}, {name: c}]",
	},
	"one bus": {
		"{name: one, middleware: m}", "[{name: one}, {name: two, middleware: [{id: m, argument: x}]}]", "{one: ~}",
		"one", "[{name: one, middleware: [{id: m, argument: {y: z}}]}]", "[{name: one, middleware: [{id: m, argument: ~}]}]",
	},
	"max_retries": {
		"0", "5", "'5'", "-1", "1.0", "~", "'%number%'", "'%fraction%'", "'%env(int:UNSET)%'", "'%env(UNSET)%'",
		"'%env(GIVEN)%'", "'%env(float:UNSET)%'", "'%env(default:number:UNSET)%'", "true", "[]",
	},
	"delay": {"500", "'%env(int:UNSET)%'", "1e3", "'%text%'"},
	"multiplier": {
		"1", "1.5", "0.5", "'2'", "'%env(float:UNSET)%'", "'%env(int:UNSET)%'", "'%env(UNSET)%'", "'%fraction%'", "'%number%'",
	},
	"max_delay":          {"0", "60000", "-5"},
	"service":            {"s", "~", "'%env(UNSET)%'", "''"},
	"retry_strategy":     {"~", "{}", "[]", "true", "false", "'%map%'", "5"},
	"transport":          {"~", "'amqp://h'", "'%env(UNSET)%'", "'%text%'", "'%map%'", "true", "[]", "5", "false"},
	"default_middleware": {"true", "false", "allow_no_handlers"},
	"middleware": {
		"m", "[m, n]", "[{m: [1, x]}]", "{m: [1]}", "[{id: m, arguments: [1]}]", "[{m: ~}]", "[{m: 1}]",
		"[{a: 1, b: 2}]", "'%text%'", "'%env(UNSET)%'", "'%list%'", "['%text%']", "~", "true", "false",
	},
	"bus": {"~", "{}", "[]", "true", "false", "text", "5"},
	"sender": {
		"a", "[a, b]", "[a]", "[]", "{senders: [a, b]}", "{senders: a}", "{senders: []}", "{x: a, y: b}", "'%text%'",
		"'%env(UNSET)%'", "[[a]]", "'%list%'",
	},
	"default_bus": {"one", "two", "~", "[a]", "'%text%'"},
	"enabled":     {"true", "false", "~", "1", "'%env(UNSET)%'"},
	"messenger":   {"~", "true", "false", "[]", "{}", "5", "text", "'%map%'"},
	"transports":  {"~", "[]", "{}", "'%map%'", "text", "true"},
	"buses":       {"{}", "[]"},
	"routing":     {"~", "{}", "[]"},
}

func TestLoad_MergesLikeSymfony(t *testing.T) {
	type input struct {
		Sources   []string          `json:"sources"`
		Variables map[string]string `json:"variables"`
	}
	random := rand.New(rand.NewPCG(14, 19)) // #nosec G404 -- reproducible on purpose
	variables := map[string]string{"GIVEN": "given"}
	var inputs []input
	for range 2000 {
		first, second := "framework:\n"+generateMessenger(random), "framework:\n"+generateMessenger(random)
		inputs = append(inputs, input{[]string{blockParameters + first, second}, variables})
	}
	compared := 0
	for i, symfony := range runPHP[phpValue](t, "merge.php", inputs) {
		files := inputs[i].Sources
		config, err := messenger.Load([]messenger.Source{source(files[0]), source(files[1])}, messenger.Options{Variables: variables})
		if err != nil || symfony.Refused != nil {
			continue
		}
		compared++
		for _, want := range symfony.Leaves {
			if differs(config, want) {
				t.Fatalf("Symfony reads %+v from\n%s", want, strings.Join(files, "---\n"))
			}
		}
	}
	if compared < 50 {
		t.Errorf("only %d inputs were compared", compared)
	}
}

// transportDefaults holds the values that Symfony gives to unset keys, by the last key of their path.
var transportDefaults = map[string]string{
	"max_retries": "3", "delay": "1000", "multiplier": "2", "max_delay": "0", "jitter": "0.1",
	// Symfony 8.2 adds these.
	"sign": "false", "priority": "0", "enabled": "false", "table_name": "messenger_inbox", "retention": "604800",
}

// differs compares the values that the commands use.
func differs(config *messenger.Configuration, want leaf) bool {
	switch key := want.Path[len(want.Path)-1]; want.Path[0] {
	case "transports", "failure_transport", "default_bus":
		isDefault := !config.Get(want.Path...).IsSet() && want.Text == transportDefaults[key]
		return !isDefault && want.contradicts(config.Value)
	case "buses":
		return key == "id" && !slices.ContainsFunc(config.Buses, func(bus messenger.Bus) bool {
			return bus.Name == want.Path[1] && bus.Index(want.Text) >= 0
		})
	}
	return false
}

// generateMessenger returns a random, mostly valid messenger block.
func generateMessenger(random *rand.Rand) string {
	one := func(key string) string {
		values := blockValues[key]
		if random.IntN(3) > 0 { // prefer the first two values, which are typical
			values = values[:min(2, len(values))]
		}
		return values[random.IntN(len(values))]
	}
	if random.IntN(12) == 0 {
		return "  messenger: " + one("messenger") + "\n"
	}
	var text strings.Builder
	text.WriteString("  messenger:\n    failure_transport: " + one("failure_transport") + "\n")
	if random.IntN(6) == 0 {
		text.WriteString("    enabled: " + one("enabled") + "\n")
	}
	if random.IntN(6) == 0 {
		text.WriteString("    transport: " + one("one transport") + "\n")
	}
	if random.IntN(5) == 0 {
		text.WriteString("    transports: " + one("transports") + "\n")
	} else if random.IntN(6) > 0 {
		text.WriteString("    transports:\n")
		for _, name := range []string{"a", "b"} {
			generateTransport(random, &text, name, one)
		}
	}
	if random.IntN(3) == 0 {
		text.WriteString("    routing:\n      A: " + one("sender") + "\n      B: " + one("sender") + "\n")
	} else if random.IntN(4) == 0 {
		text.WriteString("    routing: " + one("routing") + "\n")
	}
	switch random.IntN(4) {
	case 0:
		text.WriteString("    default_bus: " + one("default_bus") + "\n    buses:\n      one: " + one("bus") + "\n      two:\n")
		text.WriteString("        middleware: " + one("middleware") + "\n        default_middleware: " + one("default_middleware") + "\n")
	case 1:
		text.WriteString("    buses: " + one("buses") + "\n")
	case 2:
		text.WriteString("    default_bus: " + one("default_bus") + "\n    bus: " + one("one bus") + "\n")
	}
	return text.String()
}

func generateTransport(random *rand.Rand, text *strings.Builder, name string, one func(string) string) {
	if random.IntN(4) == 0 {
		text.WriteString("      " + name + ": " + one("transport") + "\n")
		return
	}
	text.WriteString("      " + name + ":\n        dsn: " + one("dsn") + "\n")
	for _, key := range []string{"serializer", "failure_transport", "options", "option"} {
		if random.IntN(3) == 0 {
			text.WriteString("        " + key + ": " + one(key) + "\n")
		}
	}
	switch random.IntN(4) {
	case 0:
		text.WriteString("        retry_strategy: " + one("retry_strategy") + "\n")
	case 1:
		text.WriteString("        retry_strategy:\n          delay: 100\n")
		for _, key := range []string{"max_retries", "multiplier", "max_delay", "service"} {
			if random.IntN(3) == 0 {
				text.WriteString("          " + key + ": " + one(key) + "\n")
			}
		}
	}
}
