//go:build integration && extended

package symfonyconfig

import (
	"regexp"
	"slices"
	"testing"

	"github.com/messaginginbox/operator/internal/symfony/lint"
	"github.com/messaginginbox/operator/test/support/must"
)

var consumerRecipe = regexp.MustCompile(`consumer: '%env\((\w+)\)%', and add (\S+) to \.env`)

// A web request dispatches through the same transport as a worker, but lacks the worker's variable.
func TestConsumerFix_ResolvesInWebRequestAndWorker(t *testing.T) {
	rules := lint.Rules()
	rule := rules[slices.IndexFunc(rules, func(r *lint.Rule) bool { return r.ID == "redis-consumer-shared" })]
	recipe := consumerRecipe.FindStringSubmatch(rule.Fix)
	if recipe == nil {
		t.Fatalf("no recipe in %q", rule.Fix)
	}
	variable, dotenvLine := recipe[1], recipe[2]

	resolve := func(given map[string]string, dotenv string) phpValue {
		files := []map[string]any{{"given": given, "files": []string{dotenv}}}
		loaded := runPHP[struct{ Variables map[string]string }](t, "dotenv.php", files)[0]
		return runPHP[phpValue](t, "environment.php", []environmentInput{{Expression: variable, Variables: loaded.Variables}})[0]
	}
	for want, given := range map[string]map[string]string{"default": nil, "worker-1": {variable: "worker-1"}} {
		consumer := resolve(given, dotenvLine)
		if len(consumer.Leaves) != 1 || consumer.Leaves[0].Text != want {
			t.Errorf("with %v, the consumer is %+v, want %q", given, consumer, want)
		}
	}
	must.Equal(t, resolve(nil, "").Refused != nil, true, "a web request needs the line in .env")
}
