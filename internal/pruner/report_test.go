package pruner

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestReportJSON_FitsTerminationMessage(t *testing.T) {
	for name, message := range map[string]string{"control characters": strings.Repeat("\x01", 5000),
		"text": strings.Repeat("žluťoučký ", 1000), "short": "fine"} {
		t.Run(name, func(t *testing.T) {
			encoded := must.Get(Report{Result: ResultDone, Message: message}.JSON()).Or(t)
			var back Report
			must.Succeed(t, json.Unmarshal(encoded, &back))
			if len(encoded) >= 4096 || !utf8.Valid(encoded) || back.Result != ResultDone {
				t.Errorf("%d bytes: %.80s", len(encoded), encoded)
			}
			if name == "short" && back.Message != message {
				t.Errorf("a short message became %q", back.Message)
			}
			if name != "short" && len(encoded) < 4000 {
				t.Errorf("cut to %d bytes, which is more than needed", len(encoded))
			}
		})
	}
}

func TestReportNote_WritesWholeSentences(t *testing.T) {
	var report Report
	report.note("the table is locked.")
	report.note("kept %s", expiredRecords(1, false))
	report.note("run: ANALYZE;")
	must.Equal(t, report.Message, "The table is locked. Kept 1 expired record. Run: ANALYZE;")
}
