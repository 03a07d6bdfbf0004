package symfonyyaml

import (
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestFindKey(t *testing.T) {
	for text, want := range map[string]string{
		"a: b":                    "a|b",
		"a:":                      "a|",
		"a  :  b c":               "a|b c",
		"a:b":                     "none",
		"a:b: c":                  "a:b|c",
		"http://h: x":             "http://h|x",
		"'a: b': c":               "'a: b'|c",
		"'it''s': c":              "'it''s'|c",
		`"a\": b": c`:             `"a\": b"|c`,
		"'a' b: c":                "none",
		"{a: b}":                  "none",
		"!t a: b":                 "!t a|b",
		"!t \t[a: b":              "!t \t[a|b",
		"!t: b":                   "none",
		"!php/const App\\A::B: c": "!php/const App\\A::B|c",
		":: a":                    ":|a",
		": a":                     "none",
		"":                        "none",
	} {
		got := "none"
		if span, found := findKey(text); found {
			got = text[:span.end] + "|"
			if span.value >= 0 {
				got += text[span.value:]
			}
		}
		must.Equal(t, got, want, text)
	}
}

func TestCompactValue(t *testing.T) {
	for text, want := range map[string]string{
		"a: b ": "b", "a:": "", "a: >-": ">-", "'a: b': c": "c", "a:b": "none", "[a: b": "none", "'a' b: c": "none",
		"!t: b": "b", "": "none",
	} {
		value, isMap := compactValue(text)
		if !isMap {
			value = "none"
		}
		must.Equal(t, value, want, text)
	}
}
