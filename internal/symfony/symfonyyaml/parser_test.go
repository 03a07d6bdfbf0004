package symfonyyaml

import (
	"errors"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

// test/symfony compares parsed values with Symfony's. These tests cover positions, which Symfony
// does not report.

func TestParse_RecordsPositions(t *testing.T) {
	node, err := Parse("# c\na:\n    - { dsn: 'x', é: [1,\n        deep] }\n    - b: |\n          text\n" +
		"      c: !t v\n'k': &n\n    x: *v\n")
	if syntaxErr, ok := errors.AsType[*Error](err); !ok || syntaxErr.At != (Position{9, 8}) {
		t.Fatalf("the unknown anchor is at %+v: %v", err, node)
	}
	node = must.Get(Parse("# c\na:\n    - { dsn: 'x', é: [1,\n        deep] }\n    - b: |\n          text\n" +
		"      c: !t v\n'k': &n\n    x: y\n")).Or(t)
	list := node.Entries[0].Value
	flow, block := list.Items[0], list.Items[1]
	for name, test := range map[string]struct{ got, want Position }{
		"a key":                   {node.Entries[0].At, Position{2, 1}},
		"a quoted key":            {node.Entries[1].At, Position{8, 1}},
		"a flow map":              {flow.At, Position{3, 7}},
		"a key in it":             {flow.Entries[0].At, Position{3, 9}},
		"a quoted text in it":     {flow.Entries[0].Value.At, Position{3, 14}},
		"after a two-byte rune":   {flow.Entries[1].Value.At, Position{3, 22}},
		"on its second line":      {flow.Entries[1].Value.Items[1].At, Position{4, 9}},
		"a key after a dash":      {block.Entries[0].At, Position{5, 7}},
		"a block scalar":          {block.Entries[0].Value.At, Position{5, 10}},
		"a tagged value":          {block.Entries[1].Value.At, Position{7, 10}},
		"a value below an anchor": {node.Entries[1].Value.Entries[0].Value.At, Position{9, 8}},
	} {
		must.Equal(t, test.got, test.want, name, "is at")
	}
}

func TestParse_ReportsErrorPositions(t *testing.T) {
	for content, want := range map[string]Position{
		"a: 1\nb: {x: 1, y}":           {2, 11},
		"a: {b:1}":                     {1, 6},
		"a:\n  b: @c":                  {2, 6},
		"a: [b, `c]":                   {1, 8},
		"a: {b: 'c}":                   {1, 8},
		"a: [b,\n  {c: d]":             {2, 8},
		"a:\n  b: 1\n c: 2":            {3, 2},
		"a: \"x\\q\"":                  {1, 4},
		"a: b\n- c":                    {2, 1},
		"a: {b: 1, b: 2}":              {1, 11},
		"a: b: c":                      {1, 4},
		"a: &x\n  b: [1, *y]":          {2, 10},
		"a: !!int 1":                   {1, 4},
		"a:\n  ~: b":                   {2, 3},
		"a:\n  - b\n  c: d":            {3, 3},
		"a: 2001-13-01":                {1, 4},
		"a: b\n---\nc: d":              {2, 1},
		"é: {ü: 1, ü: 2}":              {1, 11},
		"a:\n    <<: x":                {2, 5},
		strings.Repeat("[", 200):       {1, 129},
		"a: &x [1]\n" + aliases(129):   {130, 132},
		"a:\n  - &y\n    b: {<<: *y }": {3, 13},
	} {
		_, err := Parse(content)
		syntaxErr, ok := errors.AsType[*Error](err)
		if !ok || syntaxErr.At != want {
			t.Errorf("%.60q: %+v, want %+v", content, syntaxErr, want)
		}
	}
}

func aliases(count int) string {
	var lines strings.Builder
	for i := range count {
		lines.WriteString("k")
		lines.WriteString(strings.Repeat("k", i))
		lines.WriteString(": *x\n")
	}
	return lines.String()
}

func FuzzParse(f *testing.F) {
	for _, content := range []string{
		"a: {b: [c, 'd']}\ne: &x |\n  f\ng: *x\n", "- - a: b\n  - >+2\n    c\n\n",
		"a:\n  <<: [{b: 1}]\n  c: !t \"\\x41\n  d\"", "--- # c\n!t\n- &a\n  b: *a\n...", "a: !!binary YQ==\nb: 2001-01-01", "x\n y\\\n z",
	} {
		f.Add(content)
	}
	f.Fuzz(func(t *testing.T, content string) {
		node, err := Parse(content)
		if err != nil {
			if syntaxErr, ok := errors.AsType[*Error](err); !ok || syntaxErr.Message == "" || syntaxErr.At.Line < 1 {
				t.Errorf("%+v is not an error with a position", err)
			}
			return
		}
		lines := 1 + strings.Count(content, "\n") + strings.Count(content, "\r")
		checkPositions(t, node, lines, map[*Node]bool{})
	})
}

func checkPositions(t *testing.T, node *Node, lines int, seen map[*Node]bool) {
	t.Helper()
	if seen[node] {
		return
	}
	seen[node] = true
	if node.At.Line < 1 || node.At.Line > lines || node.At.Column < 1 {
		t.Errorf("%+v has no valid position in %d lines", node, lines)
	}
	for _, child := range node.pairs() {
		checkPositions(t, child.Value, lines, seen)
	}
	if node.Kind == Tagged {
		checkPositions(t, node.Value, lines, seen)
	}
}
