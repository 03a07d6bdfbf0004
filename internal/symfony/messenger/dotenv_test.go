package messenger

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestDotenv_ParsesAssignments(t *testing.T) {
	dotenv := NewDotenv(map[string]string{"KNOWN": "known"})
	err := dotenv.Read(Source{Name: ".env", Content: []byte(`# comment
A=plain # comment
export B='single $A "quoted"'
C="double \"$A\" ${B} \$A \n"
D=${MISSING:-fallback}
E=${A}/x$KNOWN
F=
G="two
lines"
H='a'"b"c
KNOWN=overridden
`)})
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{
		"A": "plain", "B": `single $A "quoted"`, "C": "double \"plain\" single $A \"quoted\" $A \n",
		"D": "fallback", "E": "plain/xknown", "F": "", "G": "two\nlines", "H": "abc", "KNOWN": "known",
	}
	if got := dotenv.Variables(); !maps.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestDotenv_RejectsInvalidSyntax(t *testing.T) {
	for content, want := range map[string]string{
		"A=1\nnot an assignment": ".env:2:1: expected NAME=VALUE",
		"A='open":                ".env:1:3: unterminated quoted string",
		"A=\"open":               ".env:1:3: unterminated quoted string",
		"A=two words":            ".env:1:6: a value with spaces must be in quotes",
		"A=\x00":                 ".env: the file is not UTF-8",
	} {
		if err := NewDotenv(nil).Read(Source{Name: ".env", Content: []byte(content)}); err == nil ||
			!strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: %v, want %q", content, err, want)
		}
	}
}

func readDotenv(t *testing.T, files ...string) Options {
	t.Helper()
	dotenv := NewDotenv(map[string]string{"GIVEN": "given"})
	for _, source := range sources(files...) {
		must.Succeed(t, dotenv.Read(source))
	}
	var options Options
	dotenv.AddTo(&options)
	return options
}

func TestDotenv_ExpandsAfterAllFiles(t *testing.T) {
	for _, test := range []struct{ first, second, want string }{
		{"A=${B}\nB=line", "", "line"},
		{"B=old\nA=${B}", "B=new", "new"},
		{"C=old\nB=$C\nA=$B", "C=new", "new"},
		{"A=${B:-default}", "B=new", "new"},
		{"A=$GIVEN", "GIVEN=file", "given"},
		{"A=$B", "A=${A}_test\nB=new", "new_test"},
		{"A=${A:-default}", "", "default"},
		{`A='$B'\$B`, "B=new", "$B$B"},
		{"A=$B", "B=$A", unknownVariable("A")},
		{"B=" + strings.Repeat("x", maxText), "A=$B$B", unknownVariable("A")},
	} {
		must.Equal(t, readDotenv(t, test.first, test.second).Dotenv["A"], test.want, test.second)
	}
}

// Symfony 5.4 reads these lines differently, so the comparison with Debian's packages omits them.
func TestDotenv_FollowsSymfony81(t *testing.T) {
	got := readDotenv(t, "A=${UNSET:=default}\nB=$UNSET\n__C=5 $\nD=$__C").Dotenv
	want := map[string]string{"A": "default", "B": "default", "__C": "5 $", "D": "5 $", "GIVEN": "given"}
	if !maps.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestDotenv_BoundsExpansion(t *testing.T) {
	var chain strings.Builder
	for i := range 2 * maxDepth {
		fmt.Fprintf(&chain, "A%d=$A%d\n", i, i+1)
	}
	must.Equal(t, hasPlaceholder(readDotenv(t, chain.String()).Dotenv["A0"]), true, "a deep chain is unknown")
	copies := "B=" + strings.Repeat("x", maxText) + strings.Repeat("\nA=$B", 2*maxExpansion/maxText)
	must.Equal(t, hasPlaceholder(readDotenv(t, copies).Dotenv["A"]), true, "the last copy is unknown")
}

func TestLoad_NamesUnsetReferences(t *testing.T) {
	options := readDotenv(t, "DSN=amqp://u:pa$S3cr3t@$GIVEN/${VHOST}/${QUEUE}\nQUEUE=$PREFIX\nUNUSED=${OTHER}")
	config := must.Get(Load(sources(withTransport("'%env(DSN)%'")), options)).Or(t)
	must.EqualList(t, config.Unset, []string{"$*** in DSN", "PREFIX", "VHOST"})
}
