//go:build integration && extended

package symfonyconfig

import (
	"testing"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// harmlessDifferences lists the snippets that the parsers read differently, and why that is safe.
var harmlessDifferences = map[string]string{
	"0x1F: a":       "the key is unknown, which Load refuses",
	"2001-01-01: a": "the key is unknown, which Load refuses",
	"{? a: b}":      "no setting is named ?",
	"[?a]":          "no middleware or import starts with ?",
}

// versionDifferences lists the snippets on which Symfony's versions disagree, and why either reading is safe.
var versionDifferences = map[string]string{
	"\ufeffa: b":   "6.4.50 skips a byte order mark, as we do; 5.4 keeps it in the root key, which the kernel refuses",
	"--- a":        "5.4 reads another scalar than 8.1, but a scalar is not a configuration",
	"'<<': {a: b}": "5.4 merges a quoted << and 8.1 does not, but no setting is named <<",
}

func TestParseYAML_NeverContradictsSymfony(t *testing.T) {
	compared := 0
	for i, symfony := range runPHP[phpValue](t, "yaml.php", yamlSnippets) {
		ours, err := messenger.ParseYAML(source(yamlSnippets[i]))
		if err != nil || symfony.Refused != nil || versionDifferences[yamlSnippets[i]] != "" {
			continue
		}
		compared++
		for _, want := range symfony.Leaves {
			if want.contradicts(ours) != (harmlessDifferences[yamlSnippets[i]] != "") {
				t.Errorf("%q: %q = %q, want %q", yamlSnippets[i], want.Path, ours.Get(want.Path...).Text(), want.Text)
			}
		}
	}
	if compared < len(yamlSnippets)/2 {
		t.Errorf("only %d of %d snippets were compared", compared, len(yamlSnippets))
	}
}

// yamlSnippets covers typical configuration and the differences between Symfony's parser and YAML 1.2.
var yamlSnippets = []string{
	"{ dsn: doctrine://default?queue_name=orders }", "{ path: ^/x(/.*)?$ }", "a: { dsn: 'x', b: http://h:1/?a=b&c }",
	"{a: b:c}", "{a:1}", "{a}", "[a: b, c]", "[a: b: c]",
	"{ a: [b, {c: d}], e: ~ }", "{a: b, a: c}", "a: 1\na: 2", "a: ~\na: 3", "{a: ~, a: 3}", "a: 1\n'a': 2", "~: a",
	"null: a", "true: a", "1.5: a", "1: a", "0x1F: a", "'': a", "{~: a}", "{1: a}", "{true: a}",
	"a: ~", "a:", "a: null", "a: NULL", "a: yes", "a: no", "a: on", "a: True", "a: FALSE", "a: y",
	"a: 0o17", "a: 017", "a: -017", "a: 0_17", "a: 089", "a: 1_000", "a: 1__0", "a: 1_000.5", "a: +1", "a: -1",
	"a: -0", "a: 0", "a: 00", "a: 1e3", "a: 1e4", "a: 1.0", "a: 1.", "a: .5", "a: .5.5", "a: 0x1f", "a: 0X1f", "a: 0x",
	"a: 99999999999999999999", "a: 0xffffffffffffffffff", "a: 1:30", "a: 12e03", "a: 1e400",
	"a: .inf", "a: -.inf", "a: +.inf", "a: .nan", "a: .NaN", "a: .Inf",
	"a: 2001-01-01", "a: 2001-1-1", "a: 2001-13-01", "a: 2001-02-30", "a: 2001-12-14t21:59:43.10-05:00",
	"a: 2001-12-14 21:59:43", "a: 2001-12-14 21:59", "a: 2001-12-14 21:59:43 +01:30", "a: 2001-12-14 21:59:43Z",
	"2001-01-01: a", "a: 2001-01-01 00:00:60", "a: 2001-01-01 24:00:00",
	"a: !!binary aGVsbG8=", "a: !!binary |\n  aGVs\n  bG8=", "a: !!binary x", "a: !!binary 'aGVsbG8='", "a: !!float 1",
	"a: !!float x", "a: !!str 1", "a: !!str 'x y'", "a: !!int 1", "a: !!map {}", "a: !!set\n  b: ~", "a: ! 12", "a: !",
	"a: !php/object 'O:8'", "a: !php/object", "a: !php/const", "a: !php/enum App\\A::B",
	"a: !tagged_iterator app.handler", "a: !tagged_iterator { tag: app.handler, index_by: k }",
	"a: !service\n  class: X", "- !t\n  a: b", "- !t a", "- !t {a: b}", "!t\na: b", "!t {a: b}", "a: !env X",
	"a: [!t x, !t [y]]", "a: {b: !t x}", "a: !service_locator\n    b: '@c'", "a: !abstract\nb: c", "a: !iterator [x]", "a: !closure '@b'",
	"a: %b%", "a: '%b%'", "a: @b", "a: '@b'", "a: `b`", "a: b%c%", "a: b@c", "[%a%]", "[a%b%]", "{a: %b%}", "a: '@?b'",
	"a: @?b", "%a%: b", "@a: b",
	"a:\tb", "a: \tb", "\ta: b", "a:\n\tb: 1", "a:\n  b:\t1", "- \ta", "-\ta", "a: b\t# c", "a: {\tb: c}",
	"a: [b,\tc]", "a: b\tc", " \t a: b", "a: b\n\t\nc: d",
	"a: &x {b: 1}\nc: {<<: *x, d: 2}", "a: &x {b: 1}\nc:\n  <<: *x\n  b: 2", "a: &x {b: 1}\nc:\n  b: 2\n  <<: *x",
	"x: &x {a: 1}\ny: &y {a: 2, b: 2}\nz:\n  <<: [*x, *y]", "x: &x {a: 1}\ny: &y {a: 2, b: 2}\nz: {<<: [*x, *y]}",
	"x: &x {a: 1}\ny: &y {a: 2}\nz:\n  <<: *x\n  <<: *y", "z: {<<: {a: inline}}", "a:\n  <<: text", "a: {<<: text}",
	"a:\n  <<:\n    b: c\n  d: e",
	"x: &x [1, 2]\ny:\n  <<: *x", "x: &x [1, 2]\ny: {<<: *x}", "x: &x {a: 1}\ny:\n  <<: *x\n  b: 1\n  b: 2",
	"x: &x {z: 1}\ny:\n  b: 1\n  b: 2\n  <<: *x", "x: &x\ny: *x", "a:\n  <<: &d\n    b: c\n  e: f\ng: *d",
	"a: &a\n  <<: *a", "a: &a\n  b: *a", "'<<': {a: b}", "x: &x ~\ny: {<<: *x}", "a:\n  <<: [{b: 1}, {b: 2, c: 3}]",
	"a:\n  <<: [1]", "a:\n  <<: []", "a:\n  <<:\n    - {b: 1}\n    - {c: 1}",
	"a: 1\n---\nb: 2", "---\na: 1", "--- # c\na: 1\n...", "---\na: 1\n...\n", "---\n- a\n---\n- b",
	"%YAML 1.2\n---\na: 1", "a: 1\n...", "---", "--- a", "a: ---", "# c\n---\na: b", "--- \n# c\na: b\n...\n\n",
	"a: b\n  c\n  d", "a: b\n\n  c", "a: b\nc", "a:\n  b\n  c", "a:\n  b c\n  d: e", "b\nc", "a: 'b\n  c'",
	"a: \"b\n  c\"", "a: \"b\\\n  c\"", "a: \"b\n\n  c\"", "'a\n b'", "a: 'b' c", "a: 'b' # c", "a: 'b'# c", "'a' b",
	"a: \"b\" 0", "a: 'b", "a: b: c", "a: b:c", "a: 'b: c'", "- a: b: c", "- b: c",
	"a: |\n  b\n  c\n", "a: |\n  b\n\n", "a: |-\n  b\n", "a: |+\n  b\n\n", "a: >\n  b\n  c\n\n  d\n",
	"a: >-\n  b\n    c\n  d", "a: |2\n    b\n", "a: |\n b\n  c\nd: e", "a: |\nb: c", "a: | # c\n  b", "- |\n  a\n- b",
	"a: |\n\n  b\n", "a:\n  b: |\n    c\nd: |\n  e", "# c\na:\n  b: |\n    x\nc: 1", "# c\na:\n  b: |\n    x",
	"a: >+\n  b\n\n\nc: d", "a: |\n  # no comment\n  b", "a: !t |\n  b", "a: |x\n  b", "a: >\n\n\n  b\n   c\n  d",
	"# c\na: b", "a: b # c", "a: b#c", "a: # c\n  b: c", "a:\n  # c\n  b: c\n# d\n  e: f", "a:\n# c\n  b: c",
	"a: [b, # c\n  d]", "a: {b: c, # d\n  e: f}", "a: '#'", "- # c\n  a: b", "a #b: c", "'a #b': c",
	"a: &x b\nc: *x", "a: *x", "[&x a, *x]", "{a: &x b, c: *x}", "a: &x\n  b: c\nd: *x", "- &x a\n- *x",
	"- &x\n  a: b\n- *x", "a: &x !t b\nc: *x", "*x: a", "a: *", "a: **", "a: *x # c", "a: &x [b]\nc: *x # d",
	"a: [*x]", "a: &x 5\nb: *x", "[&x 5, *x]", "a: & b", "&x a: b", "- &x - a\n- *x",
	"a:\n- b\n- c", "a:\n  - b\n  - c\nd: e", "a:\n- b\nc: d", "- a\n- b", "-\n  a: b", "-\n- a", "- - a\n  - b\n- c",
	"- - - a", "- a: b\n  c: d", "- a:\n    b: c\n  d: e", "- a:\n  - b", "- - a: b\n    c: d", "a:\n  -\n    b: c",
	"a:\n  -\n  - b", "- 'a': b\n  c: d", "- {a: b}", "- [a]\n- {b: c}", "- a\nb: c", "a: b\n- c",
	"a:\n    b: c\n  d: e", "a:\n  b: c\n    d: e", "a:\n  b: c\n d: e", "  a: b\n  c: d", "  a: b\nc: d", " a", "-a",
	"- -5", "-", "- ", "- !t\n", "a: -", "a: - b",
	"? a\n: b", "a: ? b", "{? a: b}", "- ? a", "a: b?", "?a: b", "a?b: c", "[?a]", "[a?]", "{a: ?}", "{a: b?c}",
	"{a: b} c", "{a: b}\nc: d", "[a] b", "a: {b: c} d", "a: [b] c", "a: [b", "a: {b: c", "[a, b,]", "[a,,b]", "[,a]",
	"[]", "{}", "a: []", "a: {}", "{a: , b: 1}", "{a:, b: 1}", "{a: }", "{a: [}", "{'a': 1}", "{'a':1}",
	"{\"a\": 'b'}", "{a b: c}", "{a : b}", "{: a}", "{a: b\n, c: d}", "a: {\n  b: c,\n  d: e\n}",
	"a: {\n b: c,\n d: e\n }\nf: g", "[a\n, b]", "[\n  a,\n  b\n]", "a: [\n  b,\n  c,\n]", "{a: {b: {c: d}}}",
	"{a: 'b' c}", "['a' b]", "{a: {b: c} d: e}", "[a]0", "{a: b, # c\n}", "{\na: b }", "a: [ 'b', \"c\" ]",
	"{a: [b, c], a: d}", "{a: {b: 1}, a: 2}", "{ a:\n  b }", "{a: 1,b: 2}", "{a: b}}", "[[a], [b, [c]]]", "{<<: *x}",
	"{a: >b}", "[|a]", "{a: 'x'', b: c}", "{ a: '\\', b: c }",
	"a: \"\\x41\\u00e9\\U0001F600\"", "a: \"\\q\"", "a: '\\n'", "a: \"\\n\\t\\\\\\\"\\/\\e\\0\"", "a: 'it''s'",
	"a: \"it\\'s\"", "'a': b", "\"a\\n\": b", "'it''s': b", "'a' : b", "\"a: b\": c", "'a':b", "a : b", "a  :  b  ",
	"a:b", "a:b: c", "http://x: y", "a::b: c", "App\\A: b", "'App\\A': b", "\"App\\A\": b", "Ns\\*: a", "'*': a", "*: a",
	"", "\n", "# c", "a", "5", "'a'", "\"a\"", "true", "a: b\r\nc: d\r\n", "a: b\rc: d", "\xc3\xa9: \xc3\xbc",
	"a: \u00a0b", "\ufeffa: b", "a: '\xf0\x9f\x98\x80'", "a:\n\n\n  b: c", "a:  \n  b: c", "a: b   ",
	"a: b\n   \nc: d", "a: ''", "a: \"\"", "a: ' '", "a: >", "a: |", "a: |\n", "a: |\n\n",
	"when@prod:\n  a: b", "a@b: c", "a%b: c", "env(X): y", "a[]: b", "a{: b", "a: b]", "a: b}", "a: b, c", "a: (b)",
	"a: $b", "a: =b", "=: b", "a: \\b", "a: !b", "a: b!c", "a: -b", "a: --b", "a: ~b", "a: .b", "a: /b", "a: ,b",
	"a: :b", "a: 'b'\n  'c'", "a: b\n  - c", "a: b\n  c: d", "a: 1 2", "a: 1, 2", "a: 1_", "a: _1",
}
