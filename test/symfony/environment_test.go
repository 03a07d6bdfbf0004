package symfony

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

type environmentInput struct {
	Expression string            `json:"expression"`
	Variables  map[string]string `json:"variables"`
	Parameters map[string]any    `json:"parameters"`
}

// environmentValues lists the variable values to test.
var environmentValues = []string{
	"", " ", "0", "1", "-1", "+1", "007", "1.5", ".5", "1.", "1e3", "0x1F", "abc", "true", "off", "yes", "No", " 1 ",
	"1_0", "inf", "NaN", "0.0", "é", " a b ", "%p%", "%%", "50%%%p%", "%env(B)%x", "a,b,c", `"a b",c`, `a,"b""c", d`, ",", `"a"b,c`,
	`{"a":1,"b":[true,null,"x"],"c":{"d":1.5}}`, "[]", "{}", "[1,2]", "null", "1", `"x"`, "{", `{"a":1}x`, `{"a":1,"a":2}`,
	"amqp://user:p%40ss@rabbit:5672/vhost/orders?heartbeat=60&x=1#f", "amqp://h", "redis://h:6379", "redis://h/",
	"https://h?a", "//h/x", "mailto:x", "http://[::1]:80/x", "HTTP://Host/a%20b",
	"a=1&b[]=2&b[]=3&c[d]=4&e.f=5&g", "a=%20+x", "?a=1", "x?a=1#b", "YWJj", "YWI=", "YW-_", "!!", "YQ", "a\tb", "1 2",
}

var environmentProcessors = []string{
	"string", "trim", "int", "float", "bool", "not", "base64", "json", "csv", "query_string", "url", "resolve",
	"default:", "default:p", "default:list", "key:a", "key:host", "key:0", "key:user", "key:query",
}

func TestLoad_ProcessorsMatchSymfony(t *testing.T) {
	var inputs []environmentInput
	random := rand.New(rand.NewPCG(14, 3)) // #nosec G404 -- reproducible on purpose
	addInput := func(value string, processors ...string) {
		inputs = append(inputs, environmentInput{
			Expression: strings.Join(append(processors, "A"), ":"),
			Variables:  map[string]string{"A": value, "B": "b"},
			Parameters: map[string]any{"p": "parameter", "list": []string{"x"}, "env(C)": "default"},
		})
	}
	for _, value := range environmentValues {
		addInput(value)
		for _, processor := range environmentProcessors {
			addInput(value, processor)
		}
	}
	for range 6000 {
		var processors []string
		for range 2 + random.IntN(3) {
			processors = append(processors, environmentProcessors[random.IntN(len(environmentProcessors))])
		}
		addInput(environmentValues[random.IntN(len(environmentValues))], processors...)
	}
	var different, accepted int
	for i, result := range runPHP[yamlResult](t, "environment.php", inputs) {
		input := inputs[i]
		var want any = "refused"
		if result.Refused == nil {
			want = normalizeTree(result.Tree)
			accepted++
		}
		got := evaluated(input)
		if got == "refused" && strings.Contains(input.Expression, "base64:") {
			continue // the loader treats binary data as unknown
		}
		if newerProcessor(t, input) || sortedJSON(t, got) == sortedJSON(t, want) {
			continue
		}
		if different++; different > 20 {
			t.Fatal("too many differences")
		}
		t.Errorf("%s of %q\n   ours %s\nSymfony %s", input.Expression, input.Variables["A"], encodedJSON(t, got), encodedJSON(t, want))
	}
	if accepted < len(inputs)/4 {
		t.Errorf("Symfony accepts %d of %d", accepted, len(inputs))
	}
}

// newerProcessor reports whether the input applies csv: to an empty string. That yields [] since
// Symfony 6.3, but [null] in the installed version. This is not confirmed against the Symfony 8
// sources.
func newerProcessor(t *testing.T, input environmentInput) bool {
	t.Helper()
	_, inner, of := strings.Cut(input.Expression, "csv:")
	if !of {
		return false
	}
	input.Expression = inner
	switch encodedJSON(t, evaluated(input)) {
	case `["text","\"\""]`, `["bool","false"]`:
		return true
	}
	return newerProcessor(t, input)
}

// evaluated returns our result for the input's %env(...)% expression.
func evaluated(input environmentInput) any {
	configuration, err := messenger.Load([]messenger.Source{{
		Name: "m.yaml",
		Content: fmt.Appendf(nil,
			"parameters: { p: parameter, list: [x], env(C): default }\nframework: { messenger: { transports: { t: "+
				"{ options: { x: '%%env(%s)%%' } } } } }", input.Expression),
	}}, messenger.Options{Variables: input.Variables})
	if err != nil {
		return "refused"
	}
	option, set := configuration.Transport("t").Option("x")
	if !set {
		return []any{"null"}
	}
	return optionTree(option.Nested)
}

// sortedJSON encodes tree with sorted map keys, because the order of a URL's parts is irrelevant.
func sortedJSON(t *testing.T, tree any) string {
	t.Helper()
	if parts, ok := tree.([]any); ok && len(parts) == 2 && parts[0] == "map" {
		if pairs, ok := parts[1].([]any); ok {
			var lines []string
			for _, pair := range pairs {
				both, _ := pair.([]any)
				lines = append(lines, fmt.Sprint(both[0])+sortedJSON(t, both[1]))
			}
			slices.Sort(lines)
			return fmt.Sprint(lines)
		}
	}
	return encodedJSON(t, tree)
}

func optionTree(value *messenger.Value) any {
	text, known := value.Text.Known()
	if !known || value.Kind == messenger.Opaque {
		return "refused"
	}
	switch value.Kind {
	case messenger.Null:
		return []any{"null"}
	case messenger.Bool:
		return []any{"bool", text}
	case messenger.Number:
		return []any{"float", floatText(text)}
	case messenger.Text:
		return []any{"text", strconv.QuoteToASCII(text)}
	}
	pairs := []any{}
	for i, item := range value.Items {
		pairs = append(pairs, []any{strconv.QuoteToASCII(strconv.Itoa(i)), optionTree(item)})
	}
	for _, entry := range value.Entries {
		pairs = append(pairs, []any{strconv.QuoteToASCII(entry.Key), optionTree(entry.Value)})
	}
	return []any{"map", pairs}
}
