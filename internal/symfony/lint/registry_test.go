package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

// declaredRules are the ids of all Rule literals in the package's product files.
func declaredRules(t *testing.T) []string {
	t.Helper()
	files := must.Get(filepath.Glob("*.go")).Or(t)
	var ids []string
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		parsed := must.Get(parser.ParseFile(token.NewFileSet(), file, nil, 0)).Or(t)
		ast.Inspect(parsed, func(node ast.Node) bool {
			if literal, isLiteral := node.(*ast.CompositeLit); isLiteral && isRule(literal.Type) {
				ids = append(ids, idOf(literal))
			}
			return true
		})
	}
	return ids
}

func isRule(of ast.Expr) bool {
	name, isName := of.(*ast.Ident)
	return isName && name.Name == "Rule"
}

// idOf is "" when the literal has no id that is written out.
func idOf(rule *ast.CompositeLit) string {
	for _, element := range rule.Elts {
		field, isField := element.(*ast.KeyValueExpr)
		if !isField {
			continue
		}
		key, isName := field.Key.(*ast.Ident)
		value, isLiteral := field.Value.(*ast.BasicLit)
		if isName && isLiteral && key.Name == "ID" {
			return strings.Trim(value.Value, `"`)
		}
	}
	return ""
}

// A rule that is declared beside its check but missing in the list would never run.
func TestRules_ListsEveryRule(t *testing.T) {
	listed := map[string]int{}
	for _, rule := range Rules() {
		listed[rule.ID]++
	}
	declared := declaredRules(t)
	for _, id := range declared {
		if listed[id] != 1 {
			t.Errorf("rule %q is declared and stands %d times in the list of rules.go; it must stand there once", id, listed[id])
		}
	}
	if len(declared) != len(Rules()) {
		t.Errorf("%d rules are declared, %d are listed", len(declared), len(Rules()))
	}
}
