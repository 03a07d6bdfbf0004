package policy

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

const (
	apiFile     = "../../api/v1alpha1/conditions.go"
	runbookFile = "../../docs/guides/runbook.md"
)

// constantsIn maps value to name for a file's string constants whose names start with the prefix,
// ignoring case.
func constantsIn(t *testing.T, file, prefix string) map[string]string {
	t.Helper()
	parsed := must.Get(parser.ParseFile(token.NewFileSet(), file, nil, 0)).Or(t)
	constants := map[string]string{}
	ast.Inspect(parsed, func(node ast.Node) bool {
		spec, isValue := node.(*ast.ValueSpec)
		if !isValue || !strings.HasPrefix(strings.ToLower(spec.Names[0].Name), prefix) || len(spec.Values) != 1 {
			return true
		}
		if literal, isLiteral := spec.Values[0].(*ast.BasicLit); isLiteral {
			value := must.Get(strconv.Unquote(literal.Value)).Or(t)
			constants[value] = spec.Names[0].Name
		}
		return true
	})
	if len(constants) == 0 {
		t.Fatalf("%s has no constant whose name begins with %s", file, prefix)
	}
	return constants
}

func TestConditions_MatchAPI(t *testing.T) {
	listed := append(Checks(), v1alpha1.ConditionReady, v1alpha1.ConditionStalled, v1alpha1.ConditionReconciling)
	slices.Sort(listed)
	must.EqualList(t, listed, slices.Sorted(maps.Keys(constantsIn(t, apiFile, "condition"))))
}

// Lower-level packages do not import the API, so they duplicate the reasons that they use.
func TestReasons_IncludeFailureReasons(t *testing.T) {
	known := constantsIn(t, apiFile, "reason")
	for _, file := range []string{
		"../errclass/errclass.go", "../postgres/samedatabase/verdict.go", "../dbschema/errors.go",
	} {
		for reason, name := range constantsIn(t, file, "reason") {
			if _, exists := known[reason]; !exists {
				t.Errorf("%s: %s is %q, which the API does not have", file, name, reason)
			}
		}
	}
}

// Every gate must affect Ready. Otherwise, pruning could be blocked on a Ready resource.
func TestGates_DetermineReady(t *testing.T) {
	for _, gate := range []string{v1alpha1.ConditionDatabaseReachable, v1alpha1.ConditionSchemaReady, v1alpha1.ConditionRetentionSafe} {
		if !slices.Contains(requiredTypes, gate) {
			t.Errorf("%s is a gate and does not decide Ready", gate)
		}
	}
}

func TestRunbook_HasOneEntryPerReason(t *testing.T) {
	runbook, _, _ := strings.Cut(string(must.Get(os.ReadFile(runbookFile)).Or(t)), "\n## Alerts\n")
	var entries []string
	for line := range strings.SplitSeq(runbook, "\n") {
		if reason, found := strings.CutPrefix(line, "### "); found {
			entries = append(entries, reason)
		}
	}
	slices.Sort(entries)
	must.EqualList(t, entries, slices.Sorted(maps.Keys(constantsIn(t, apiFile, "reason"))))
	for _, conditionType := range Checks() {
		must.Contain(t, runbook, "\n| "+conditionType+" |")
	}
}

func TestCondition_SanitizesTerminalEscapes(t *testing.T) {
	must.Equal(t, isTrue("X", "Y", "The table %s is there.", "in\x1b[2Jbox\n").Message,
		"The table in [2Jbox  is there.", "the message")
}

func TestCondition_TruncatesAtRuneBoundary(t *testing.T) {
	condition := isTrue("X", "Y", "%s", strings.Repeat("ä", maxMessage))
	if len(condition.Message) > maxMessage || !utf8.ValidString(condition.Message) || !strings.HasSuffix(condition.Message, "…") {
		t.Errorf("the message has %d bytes and ends with %q", len(condition.Message), condition.Message[len(condition.Message)-8:])
	}
}

// A note can quote an error from the database.
func TestWithNotes_SanitizesMessage(t *testing.T) {
	message := withNotes(isTrue("Type", "Reason", "Safe."), "", "a\x1bb", strings.Repeat("c", maxMessage)).Message
	must.Contain(t, message, "Safe. a b c")
	must.Equal(t, len(message), maxMessage)
}

func TestDisplayText_KeepsTextOfMaximumLength(t *testing.T) {
	longest := strings.Repeat("a", maxMessage)
	must.Equal(t, displayText(longest), longest)
}

func TestJoinNames_CountsTheRest(t *testing.T) {
	must.Equal(t, joinNames(strings.Fields("a b c d e f g")), "a, b, c, d, e, and 2 more")
}
