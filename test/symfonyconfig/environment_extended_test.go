//go:build integration && extended

package symfonyconfig

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
	"github.com/messaginginbox/operator/test/support/must"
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
	"string", "trim", "int", "float", "bool", "resolve", "default:", "default:p", "default:list", "json", "not",
}

func TestLoad_ProcessorsMatchSymfony(t *testing.T) {
	var inputs []environmentInput
	random := rand.New(rand.NewPCG(14, 3)) // #nosec G404 -- reproducible on purpose
	addInput := func(value string, processors ...string) {
		inputs = append(inputs, environmentInput{
			Expression: strings.Join(append(processors, "A"), ":"),
			Variables:  map[string]string{"A": value, "B": "b"},
			Parameters: map[string]any{"p": "parameter", "list": []string{"x"}},
		})
	}
	for _, value := range environmentValues {
		addInput(value)
		for _, processor := range environmentProcessors {
			addInput(value, processor)
		}
	}
	for range 2000 {
		var processors []string
		for range 2 + random.IntN(3) {
			processors = append(processors, environmentProcessors[random.IntN(len(environmentProcessors))])
		}
		addInput(environmentValues[random.IntN(len(environmentValues))], processors...)
	}
	compared := 0
	for i, symfony := range runPHP[phpValue](t, "environment.php", inputs) {
		input := inputs[i]
		config := must.Get(messenger.Load([]messenger.Source{source("parameters: {p: parameter, list: [x]}\n" +
			"messenger: {transports: {t: {options: {x: '%env(" + input.Expression + ")%'}}}}")},
			messenger.Options{Variables: input.Variables})).Or(t)
		ours := config.Transports[0].Option("x")
		if symfony.Refused == nil && !ours.IsUnknown() {
			compared++
		}
		for _, want := range symfony.Leaves {
			if want.contradicts(ours) {
				t.Errorf("%s of %q = %q, want %+v", input.Expression, input.Variables["A"], ours.Text(), want)
			}
		}
	}
	if compared < len(inputs)/8 {
		t.Errorf("only %d of %d inputs were compared", compared, len(inputs))
	}
}
