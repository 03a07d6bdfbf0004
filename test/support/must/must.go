// Package must ends a test at an error that the test is not about, and says in which value a
// result is not what it must be.
package must

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// T is the part of testing.TB that an error needs; a property's test has it, too.
type T interface {
	Helper()
	Fatal(arguments ...any)
}

// Succeed ends the test when there is an error.
func Succeed(t T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Result is what a call returned.
type Result[V any] struct {
	value V
	err   error
}

// Get takes what a call returned: must.Get(url.Parse(text)).Or(t).
func Get[V any](value V, err error) Result[V] { return Result[V]{value, err} }

// Or is the value. It ends the test when there is an error instead.
func (r Result[V]) Or(t T) V {
	t.Helper()
	if r.err != nil {
		t.Fatal(r.err)
	}
	return r.value
}

// Fails is Fail for what a call returned: must.Get(url.Parse(text)).Fails(t, "missing protocol scheme").
func (r Result[V]) Fails(t testing.TB, says ...string) {
	t.Helper()
	Fail(t, r.err, says...)
}

// Fail fails the test, and goes on, unless there is an error that says all of the parts.
func Fail(t testing.TB, err error, says ...string) {
	t.Helper()
	if err == nil {
		t.Errorf("there is no error; want one that says %q", says)
		return
	}
	Say(t, err.Error(), says...)
}

// End calls a function at the end of the test, such as the Stop of a server, and fails the test when it does.
func End(t testing.TB, end func() error) {
	t.Helper()
	t.Cleanup(func() {
		if err := end(); err != nil {
			t.Error(err)
		}
	})
}

// Say fails the test, and goes on, for each of the parts that a text lacks.
func Say(t testing.TB, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not in: %s", part, text)
		}
	}
}

// Equal fails the test, and goes on, when a value is not the one that is wanted. What the value is
// stands in the message, as fmt.Sprintln writes it: must.Equal(t, len(jobs), 1, "Jobs of", name).
func Equal[V comparable](t testing.TB, got, want V, what ...any) {
	t.Helper()
	if got != want {
		t.Error(difference(got, want, what))
	}
}

// EqualList is Equal for a list. An empty list and none are equal.
func EqualList[V comparable](t testing.TB, got, want []V, what ...any) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Error(difference(got, want, what))
	}
}

func difference(got, want any, what []any) string {
	return fmt.Sprintf("%sgot  %s\nwant %s", fmt.Sprintln(what...), text(got), text(want))
}

// text quotes what could hide a space or be empty, unless it has several lines.
func text(value any) string {
	switch value := value.(type) {
	case string:
		if !strings.Contains(value, "\n") {
			return fmt.Sprintf("%q", value)
		}
	case []string:
		return fmt.Sprintf("%q", value)
	}
	return fmt.Sprintf("%+v", value)
}
