package prunermodel

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestPolicy_KeepsRecordsThatMayBeInsideWindow(t *testing.T) {
	cases := []struct {
		name, cutoff, reading string
		expired               bool
	}{
		{"the moment before", "2026-07-01T10:00:00Z", "2026-07-01T09:59:59.999999Z", true},
		{"the cutoff itself", "2026-07-01T10:00:00Z", "2026-07-01T10:00:00Z", false},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			l := policy{cutoff: parse(t, c.cutoff)}
			must.Equal(t, l.expired(timestamp{at: parse(t, c.reading)}), c.expired, "expired")
		})
	}
	for _, m := range []timestamp{{null: true}, {before: true}, {after: true}} {
		if (policy{cutoff: time.Now()}).expired(m) {
			t.Errorf("%+v is expired", m)
		}
	}
}

func parse(t *testing.T, text string) time.Time {
	t.Helper()
	return must.Get(time.Parse(time.RFC3339, text)).Or(t)
}

func TestPolicy_SplitsExpiredRecordsByCoverage(t *testing.T) {
	cutoff := time.Date(2026, 7, 1, 10, 0, 0, 0, time.UTC)
	old, young := timestamp{at: cutoff.Add(-time.Second)}, timestamp{at: cutoff}
	covered, other, nullTransport := key{transport: "orders", id: "a"}, key{transport: "mails", id: "a"}, key{noTransport: true, id: "a"}
	nullID := key{transport: "orders", noID: true}
	all := records{covered: old, other: old, nullTransport: old, nullID: old, {transport: "orders", id: "b"}: young}
	l := policy{cutoff: cutoff, covered: []string{"orders"}}
	due, uncovered := l.split(all)
	expectKeys(t, "due", due, covered, nullID)
	expectKeys(t, "uncovered", uncovered, other, nullTransport)
}

func expectKeys(t *testing.T, what string, got records, want ...key) {
	t.Helper()
	for _, k := range want {
		if _, found := got[k]; !found {
			t.Errorf("%s lacks %+v", what, k)
		}
	}
	if len(got) != len(want) {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}
