package docs

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

// clusterOnly lists the files or functions whose text may name kubectl, a Secret, a Job or the
// schedule, because inbox check and inbox prune do not print it without a cluster.
var clusterOnly = []string{
	// They have another text for the CLI.
	"credentials.go wrap", "tlscert.go settingNames", "pruning.go pruningHealthy", "warnings.go acknowledgeCommand",
	// They describe Jobs, or connections that the CLI does not check.
	"pruning.go afterRun", "renewal.go lastScan", "runs.go", "runconfig/config.go", "preconditions.go", "samedatabase/verdict.go",
	// They describe a migration, or the network policy of pods.
	"apply.go", "privileges.go requireSchemaAccess", "config.go refuseLocalFiles",
	// They reject a schedule that the manifest itself sets.
	"schedule.go",
}

// The test reads the source, because no scenario reaches every message.
func TestMessages_NeedNoCluster(t *testing.T) {
	t.Parallel()
	const internal = "github.com/messaginginbox/operator/internal/"
	clusterTerm := regexp.MustCompile(`kubectl|\bSecret|[sS]ecretRef|\b[Ss]chedule\b[^:]|\bJob\b`)
	paths := []string{"internal/cli/check.go", "internal/cli/prune.go"}
	packages := must.Get(exec.CommandContext(t.Context(), "go", "list", "-deps", internal+"standalone").Output()).Or(t)
	for _, path := range files(t, "internal", ".go") {
		imported := strings.Contains(string(packages), internal+strings.TrimPrefix(filepath.Dir(path), "internal/")+"\n")
		if imported && !strings.HasSuffix(path, "_test.go") {
			paths = append(paths, path)
		}
	}
	must.Equal(t, slices.Contains(paths, "internal/policy/warnings.go"), true, "the policy is inspected")
	for _, path := range paths {
		for _, declaration := range must.Get(parser.ParseFile(token.NewFileSet(), path, read(t, path), 0)).Or(t).Decls {
			place := path + " "
			if function, ok := declaration.(*ast.FuncDecl); ok {
				place += function.Name.Name + " "
			}
			for _, text := range messages(declaration) {
				if clusterTerm.MatchString(text) &&
					!slices.ContainsFunc(clusterOnly, func(allowed string) bool { return strings.Contains(place, "/"+allowed+" ") }) {
					t.Errorf("%shas the text %s: reword it for users without a cluster, or add it to clusterOnly", place, text)
				}
			}
		}
	}
}

// messages returns the interpreted string literals. Raw ones hold help texts, SQL and struct tags.
func messages(node ast.Node) (texts []string) {
	for n := range ast.Preorder(node) {
		if literal, ok := n.(*ast.BasicLit); ok && strings.HasPrefix(literal.Value, `"`) {
			texts = append(texts, literal.Value)
		}
	}
	return texts
}
