//go:build integration && extended

package symfonyconfig

import (
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

type dotenvInput struct {
	Given map[string]string `json:"given"`
	Files []string          `json:"files"`
}

type dotenvResult struct {
	Refused   *string
	Variables map[string]string
}

// dotenvFiles holds handwritten cases. Random cases are built from dotenvPieces.
var dotenvFiles = [][]string{
	{"A=1\nB=$A\nC=${A}x\nexport D='$A'\n"},
	{"A=1 # comment\nB=a#b\nC=\"a # b\"\nD='a' # b\nE=#x\nF= # x\n"},
	{"MESSENGER_TRANSPORT_DSN=amqp://guest:guest@localhost:5672/%2f/messages\n"},
	{"A=\"${G:-x}\"\nB=${M:=y}\nC=$M\n"},
	{"A=one\nB=b", "A=${A}two\nC=$A", "D=$A$B"},
	{"A=one", "A=${A}two"},
	{"URL=redis://${HOST}/orders\nHOST=localhost", "HOST=redis"},
	{"M=\nA=${M:=y}\nB=$M"},
	{"PASSWORD=pa$$word"},
	{"G=file\nA=$G", "B=$G"},
	{"A= 1"}, {"A =1"}, {"export A"}, {"A"}, {"1A=1"}, {"A=a b"}, {"A=\"a"}, {"A='a"}, {"A=${B"}, {"A=${B-x}"},
	{"A='a''b'\"c\"d\n"}, {"A=\"a\\\"b\\nc\\\\d\\$G\"\n"}, {"A=a\\ b\n"}, {"A=\\$G\\\\$G\n"},
	{"A=\"x\ny\"\r\nB=1\r\n"}, {"_A=1\n__A=2\n"},
	{"A=$G}\nB=$}\nC=${}\nD=$:-x\nE=$X:-y\n"}, {"\n\n# c\n   A=1\n"}, {"A=1   \nB='x'   \n"}, {"A=a'b c'd # e\n"},
	{"A=\\$(x)\nB=\"\\$(x)\"\n"},
}

var dotenvPieces = []string{
	"A=", "B=", "export C=", "G=", "_D=", "\n", "\n", "\n", "a", "1", " ", "#", "'", "\"", "$A", "${A}", "${G:-d}",
	"${M:-d}", "${M:=e}", "$", "{", "}", "\\", "\\\\", "\\n", ":-", "=", "%2f", "é", "\t", "\r\n",
}

func dotenvInputs() (inputs []dotenvInput) {
	for _, files := range dotenvFiles {
		inputs = append(inputs, dotenvInput{Given: map[string]string{"G": "given"}, Files: files})
	}
	random := rand.New(rand.NewPCG(14, 13)) // #nosec G404 -- reproducible on purpose
	for range 10000 {
		var text strings.Builder
		text.WriteString("A=")
		for range 1 + random.IntN(9) {
			text.WriteString(dotenvPieces[random.IntN(len(dotenvPieces))])
		}
		inputs = append(inputs, dotenvInput{Given: map[string]string{"G": "given"}, Files: []string{"A=first\n", text.String()}})
	}
	return inputs
}

// oldDotenvDifferences names the kinds of input that Symfony 5.4 reads differently from 8.1. We follow 8.1.
var oldDotenvDifferences = map[string]func(text string) bool{
	"a reference to a later line":            refersAhead,
	"a default that is assigned with :=":     matches(`\$\{?\w*:=`),
	"a name that starts with __":             matches(`__`),
	"unquoted spaces and a double backslash": hasUnquotedSpacesAnd(`\\\\`),
	"unquoted spaces and a literal $":        hasUnquotedSpacesAnd(`\$([^{A-Za-z]|\{[^A-Za-z]|\{?$)`),
}

// dotenvLimits names the kinds of input on which we follow Symfony 5.4 instead of 8.1. Symfony 8.1
// removes the quotes first, and then expands all values repeatedly. docs/guides/import.md lists these limits.
var dotenvLimits = map[string]func(text string) bool{
	"a reference directly after $ or ${":                         matches(`\$\{?\$[{A-Z_]`),
	"a name that touches a quote":                                matches(`\$\{?\w*['"]+[\w{$:]`),
	"a self-reference to a variable that another line also uses": sharesSelfReference,
}

func matches(pattern string) func(string) bool { return regexp.MustCompile(pattern).MatchString }

// hasUnquotedSpacesAnd matches a line such as A=a b, but not A="a b", if the line also matches pattern.
func hasUnquotedSpacesAnd(pattern string) func(string) bool {
	hasSpaces := matches(`^([^'"]|\\['"]|'[^']*'|"[^"]*")*[ \t]\S`)
	hasPattern := matches(pattern)
	return func(text string) bool {
		return slices.ContainsFunc(strings.Split(text, "\n"), func(line string) bool { return hasSpaces(line) && hasPattern(line) })
	}
}

var (
	selfReference = regexp.MustCompile(`(?m)^\s*A=.*\$\{?A\b`)
	lineWithA     = regexp.MustCompile(`(?m)^(\s*A=|.*\$\{?A\b)`)
)

// sharesSelfReference reports whether A refers to itself, and occurs in more lines than that one and its
// first assignment. No other variable of the inputs refers to itself.
func sharesSelfReference(text string) bool {
	return selfReference.MatchString(text) && len(lineWithA.FindAllString(text, -1)) > 2
}

// expandsAfterLoading reports whether the installed Symfony resolves a reference to a later line.
func expandsAfterLoading(t *testing.T) bool {
	t.Helper()
	results := runPHP[dotenvResult](t, "dotenv.php", []dotenvInput{{Files: []string{"A=$B\nB=later"}}})
	return results[0].Variables["A"] == "later"
}

func TestDotenv_MatchesSymfony(t *testing.T) {
	excluded := oldDotenvDifferences
	if expandsAfterLoading(t) {
		excluded = dotenvLimits
	}
	inputs := dotenvInputs()
	for _, isOfKind := range excluded {
		inputs = slices.DeleteFunc(inputs, func(input dotenvInput) bool { return isOfKind(strings.Join(input.Files, "\n")) })
	}
	t.Logf("comparing %d inputs", len(inputs))
	var accepted, different int
	for i, symfony := range runPHP[dotenvResult](t, "dotenv.php", inputs) {
		input := inputs[i]
		variables, err := readDotenv(input)
		if symfony.Refused == nil {
			accepted++
		}
		if symfony.Refused != nil && strings.Contains(*symfony.Refused, "in the default value") {
			continue // The default is needed only at expansion, which makes the variable unknown.
		}
		if (err == nil) == (symfony.Refused == nil) && (err != nil || maps.Equal(variables, symfony.Variables)) {
			continue
		}
		if different++; different <= 10 {
			reason := ""
			if symfony.Refused != nil {
				reason = *symfony.Refused
			}
			t.Errorf("%q: %q, %v\nSymfony: %q %s", input.Files, variables, err, symfony.Variables, reason)
		}
	}
	if different > 0 || accepted < 1000 {
		t.Errorf("%d of %d differ; Symfony accepted %d", different, len(inputs), accepted)
	}
}

var dotenvReference = regexp.MustCompile(`\$\{?(\w+)`)

// refersAhead reports whether a later line may assign a referenced variable.
func refersAhead(text string) bool {
	return slices.ContainsFunc(dotenvReference.FindAllStringSubmatchIndex(text, -1), func(match []int) bool {
		_, later, _ := strings.Cut(text[match[1]:], "\n")
		return strings.Contains(later, text[match[2]:match[3]]+"=")
	})
}

func readDotenv(input dotenvInput) (map[string]string, error) {
	dotenv := messenger.NewDotenv(input.Given)
	for _, file := range input.Files {
		if err := dotenv.Read(messenger.Source{Name: ".env", Content: []byte(file)}); err != nil {
			return nil, err
		}
	}
	return dotenv.Variables(), nil
}
