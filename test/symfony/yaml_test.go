package symfony

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/symfony/symfonyyaml"
	"github.com/messaginginbox/operator/test/support/must"
)

type yamlResult struct {
	Tree    any
	Refused *string
}

// newerYAML lists the inputs that Symfony 8 parses differently from the installed version, with the
// reason. These are not confirmed against the Symfony 8 sources.
var newerYAML = map[string]string{
	"a: ~\na: 3":             "8.0 refuses a repeated key also when its first value is null",
	"{a: ~, a: 3}":           "8.0 refuses a repeated key also when its first value is null",
	"a: 017":                 "6.0 made numbers with a leading zero strings",
	"a: -017":                "6.0 made numbers with a leading zero strings",
	"a: 0_17":                "6.0 made numbers with a leading zero strings",
	"a: 00":                  "6.0 made numbers with a leading zero strings",
	"a: !php/enum App\\A::B": "6.2 added the tag, whose value PHP alone knows",
	"a: !php/const":          "6.0 refuses the tag without a value",
}

// symfonyYAMLBugs lists inputs that we reject but Symfony truncates to their first line, because it
// mistakenly compares that line with the last value it parsed.
var symfonyYAMLBugs = map[string]bool{"h: |\n  h: |\n!!int 1": true}

func TestYAML_SnippetsMatchSymfony(t *testing.T) {
	compareYAML(t, yamlSnippets)
}

func TestYAML_RandomInputMatchesSymfony(t *testing.T) {
	const seed, count = 14, 60_000
	random := rand.New(rand.NewPCG(seed, seed)) // #nosec G404 -- reproducible on purpose
	texts := make([]string, 0, count)
	for range count {
		texts = append(texts, generateYAML(random))
	}
	accepted := compareYAML(t, texts)
	if accepted < count/5 || accepted > count*4/5 {
		t.Errorf("%d of %d generated texts are accepted: want a mix of valid and invalid input", accepted, count)
	}
}

// compareYAML compares both parsers and returns the number of documents that both accept.
func compareYAML(t *testing.T, texts []string) int {
	t.Helper()
	accepted, different := 0, 0
	for i, result := range runPHP[yamlResult](t, "yaml.php", texts) {
		why, newer := newerYAML[texts[i]]
		node, err := symfonyyaml.Parse(texts[i])
		if err != nil && symfonyYAMLBugs[texts[i]] && result.Refused == nil || errors.Is(err, symfonyyaml.ErrDuplicateNullKey) && !newer {
			continue // a known difference: see symfonyYAMLBugs and newerYAML
		}
		got, want := "refused", "refused"
		if err == nil {
			got = encodedJSON(t, treeOf(node))
		}
		if result.Refused == nil {
			want = encodedJSON(t, normalizeTree(result.Tree))
		}
		if got == want && err == nil {
			accepted++
		}
		if (got == want) != newer {
			continue
		}
		if different++; different > 20 {
			t.Fatal("too many differences")
		}
		t.Errorf("%q\n   ours %s (%v)\nSymfony %s\nnewer: %s", texts[i], got, err, want, why)
	}
	return accepted
}

func encodedJSON(t *testing.T, value any) string {
	t.Helper()
	encoded := must.Get(json.Marshal(value)).Or(t)
	return string(encoded)
}

// normalizeTree converts the numbers and strings in PHP's result to the format of treeOf.
func normalizeTree(tree any) any {
	parts, ok := tree.([]any)
	if !ok || len(parts) == 0 {
		return tree
	}
	switch parts[0] {
	case "float":
		return []any{"float", floatText(fmt.Sprint(parts[1]))}
	case "text":
		return []any{"text", decodedBase64(parts[1])}
	case "tagged":
		return []any{"tagged", decodedBase64(parts[1]), normalizeTree(parts[2])}
	case "map":
		pairs := []any{}
		all, _ := parts[1].([]any)
		for _, pair := range all {
			both, _ := pair.([]any)
			pairs = append(pairs, []any{decodedBase64(both[0]), normalizeTree(both[1])})
		}
		return []any{"map", pairs}
	}
	return tree
}

func decodedBase64(text any) string {
	decoded, err := base64.StdEncoding.DecodeString(fmt.Sprint(text))
	if err != nil {
		return err.Error()
	}
	return strconv.QuoteToASCII(string(decoded))
}

func floatText(text string) string {
	value, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return err.Error()
	}
	return strconv.FormatFloat(value, 'g', -1, 64)
}

func treeOf(node *symfonyyaml.Node) any {
	switch node.Kind {
	case symfonyyaml.Null:
		return []any{"null"}
	case symfonyyaml.Bool:
		return []any{"bool", node.Text}
	case symfonyyaml.Int:
		return []any{"int", node.Text}
	case symfonyyaml.Float:
		return []any{"float", floatText(node.Text)}
	case symfonyyaml.Text:
		return []any{"text", strconv.QuoteToASCII(node.Text)}
	case symfonyyaml.Tagged:
		return []any{"tagged", strconv.QuoteToASCII(node.Tag), treeOf(node.Value)}
	case symfonyyaml.Constant:
		return []any{"constant", node.Text}
	}
	pairs := []any{}
	for i, item := range node.Items {
		pairs = append(pairs, []any{strconv.QuoteToASCII(strconv.Itoa(i)), treeOf(item)})
	}
	for _, entry := range node.Entries {
		pairs = append(pairs, []any{strconv.QuoteToASCII(entry.Key), treeOf(entry.Value)})
	}
	return []any{"map", pairs}
}

// yamlPieces lists the tokens that random lines are built from.
var yamlPieces = strings.Split("a|b|c|key|a: |b: |c: |- |- |: |:|, |,|{|}|[|]|[a, b]|{a: b}|{ dsn: redis://h?x=1, "+
	"p: ^/x(/.*)?$ }|'|\"|'q'|\"q\"|''|\\|\\n|\\\"|"+
	"#| # c|&x |*x|&y |*y|<<: |<<: *x|<<: [*x, *y]|!|!t |!!str |!!binary YQ==|!!float 1|!php/object x|!!int "+
	"1|~|null|true|False|yes|8|1|42|-1|+1|1_000|0o17|0x1F|1.5|1e3|.inf|-.inf|.5|2001-01-01|2001-12-14t21:59:43-05:00|"+
	"?|? |@|`|%|%p%|---|...|\t|$|=|PIPE|PIPE-|PIPE+|>|>-|PIPE2| | |  |é", "|")

// yamlValues lists the values that follow a generated key or dash.
var yamlValues = strings.Split("b#b c#'q'#\"q\"#[a, b]#{a: b}#{a: [b, {c: d}]}#~#true#yes#1#1e3#1.5#0o17#0x1F#*x#*y#"+
	"!t b#!t {a: b}#!!str 1#|#>#|-#>-#|+##'a#b: c#[a#{a: b,#b]#b}#a: b# c#x ? y#a:b#!t#&x b#&y {a: 1, "+
	"c: 2}#&x#2001-01-01#%a%#@a#{<<: *y, a: 2}#- a#-", "#")

// generateYAML returns a random document of either key-value and list lines, or arbitrary tokens.
func generateYAML(random *rand.Rand) string {
	var text strings.Builder
	anything := random.IntN(4) == 0
	depth := 0
	for number := range 1 + random.IntN(6) {
		if anything {
			anyLine(random, &text)
			continue
		}
		text.WriteString(strings.Repeat(" ", 2*depth))
		switch random.IntN(8) {
		case 0, 1:
			text.WriteString("- ")
		case 2:
			text.WriteString("  ")
		case 3:
			text.WriteString([]string{"<<: ", "a: ", "'k': ", "- a: ", "# ", "\n"}[random.IntN(6)])
		default:
			fmt.Fprintf(&text, "k%d: ", number)
		}
		value := yamlValues[random.IntN(len(yamlValues))]
		text.WriteString(value)
		if random.IntN(8) == 0 {
			text.WriteString(" # c")
		}
		text.WriteByte('\n')
		if value == "" || strings.ContainsAny(value[:1], "|>") {
			depth++
		} else if depth > 0 && random.IntN(3) == 0 {
			depth--
		}
	}
	if random.IntN(2) == 0 {
		return strings.TrimSuffix(text.String(), "\n")
	}
	return text.String()
}

func anyLine(random *rand.Rand, text *strings.Builder) {
	text.WriteString(strings.Repeat(" ", []int{0, 0, 0, 2, 2, 4, 1}[random.IntN(7)]))
	if random.IntN(3) > 0 {
		text.WriteString([]string{
			"a: ", "b: ", "c:", "- ", "d: ", "'e': ", "f: {", "- a: ", "g: [", "-", "h: |", "i: >",
		}[random.IntN(12)])
	}
	for range random.IntN(5) {
		piece := yamlPieces[random.IntN(len(yamlPieces))]
		text.WriteString(strings.ReplaceAll(piece, "PIPE", "|"))
	}
	if random.IntN(6) == 0 {
		text.WriteString([]string{"}", "]", "'", "\""}[random.IntN(4)])
	}
	text.WriteByte('\n')
}
