package drill

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

func checks(passed, failed int, text string) []Check {
	var list []Check
	for i := range passed + failed {
		list = append(list, Check{Name: "two workers, first rolls back", Connection: fmt.Sprintf("handler %d", i),
			Passed: i >= failed, Expected: text, Happened: text, Seconds: 0.123456})
	}
	return list
}

func TestReport_FitsInTerminationMessage(t *testing.T) {
	for name, test := range map[string]struct {
		report Report
		keeps  int // number of checks
	}{
		"a usual report as it is": {Report{Result: ResultProven, Checks: checks(7, 0, "expected")}, 7},
		"32 connections": {
			Report{Result: ResultProven, Checks: checks(33*7, 0, strings.Repeat("x", 80))}, 30,
		},
		"one failure among many": {
			Report{Result: ResultBroken, Checks: checks(200, 1, strings.Repeat("x", 80))}, 20,
		},
		"200 failures": {
			Report{Result: ResultBroken, Checks: checks(0, 200, strings.Repeat("x", 80))}, 8,
		},
		"long texts of control characters": {
			Report{Result: ResultBroken, Message: strings.Repeat("\x01", 5000),
				Checks: checks(0, 7, strings.Repeat("\x01", 3000))}, 0,
		},
		"long multibyte texts": {
			Report{Result: ResultBroken, Message: strings.Repeat("é", 5000),
				Checks: checks(0, 3, strings.Repeat("é", 3000))}, 3,
		},
	} {
		t.Run(name, func(t *testing.T) { mustFit(t, test.report, test.keeps) })
	}
}

func mustFit(t *testing.T, report Report, keeps int) {
	t.Helper()
	before := len(report.Checks)
	encoded, err := report.JSON()
	if err != nil || len(encoded) >= 4096 {
		t.Fatalf("%d bytes, %v", len(encoded), err)
	}
	var back Report
	must.Succeed(t, json.Unmarshal(encoded, &back))
	if back.Result != report.Result || len(back.Checks)+back.ChecksOmitted != before || len(back.Checks) < keeps {
		t.Errorf("%d checks and %d omitted: %s", len(back.Checks), back.ChecksOmitted, encoded)
	}
	if strings.ContainsRune(string(encoded), '\uFFFD') {
		t.Error("a text is cut within a character")
	}
	if report.Result == ResultBroken && len(back.Checks) > 0 && back.Checks[0].Passed {
		t.Error("the failed check is gone before the passed ones")
	}
	if len(report.Checks) != before || report.Checks[0].Happened == "" {
		t.Error("the report itself was changed")
	}
}

func TestReport_Conclude(t *testing.T) {
	busy := abortf(ReasonAlreadyRunning, "another drill is under way")
	for name, test := range map[string]struct {
		report         Report
		err            error
		result, reason string
		says           string
	}{
		"all passed": {
			Report{Checks: checks(7, 0, "")}, nil, ResultProven, ReasonProven, "All 7 checks passed.",
		},
		"leftovers are reported": {
			Report{Checks: checks(7, 0, ""), LeftoversRemoved: 2}, nil, ResultProven, ReasonProven, "2 records",
		},
		"aborted": {
			Report{}, busy, ResultNotTried, ReasonAlreadyRunning, "another drill is under way.",
		},
		"a failed check before an error": {
			Report{Checks: []Check{{Name: "table", Connection: "inbox", Reason: ReasonKeyDeferrable, Expected: "a",
				Happened: "b"}}}, busy, ResultBroken, ReasonKeyDeferrable, "ended early",
		},
		"unexpected error": {
			Report{Checks: checks(7, 0, "")}, errors.New("odd"), ResultFailed, "UnexpectedError", "odd",
		},
		"notes of the run": {
			Report{Checks: checks(7, 0, ""), Message: "A note."}, nil, ResultProven, ReasonProven, "A note.",
		},
	} {
		t.Run(name, func(t *testing.T) {
			report := test.report
			report.conclude(test.err)
			if report.Result != test.result || report.Reason != test.reason ||
				!strings.Contains(report.Message, test.says) {
				t.Errorf("got %s (%s): %s", report.Result, report.Reason, report.Message)
			}
		})
	}
}

func TestEvaluateSettings_ReportsSource(t *testing.T) {
	good := []setting{{"default_transaction_isolation", "serializable", "user"}, {"fsync", "off", "command line"},
		{"session_replication_role", "origin", "default"}, {"synchronous_commit", "local", "user"}}
	if problems := evaluateSettings(good); problems != nil {
		t.Errorf("got %+v", problems)
	}
	for _, test := range []struct {
		setting
		reason, says string
	}{
		{setting{"synchronous_commit", "off", "database user"}, ReasonAsynchronousCommit, "ALTER ROLE IN DATABASE"},
		{setting{"synchronous_commit", "off", "new in PostgreSQL 30"}, ReasonAsynchronousCommit,
			"source: new in PostgreSQL 30"},
		{setting{"session_replication_role", "replica", "session"}, ReasonSessionReplicationRole, "pooler"},
	} {
		problems := evaluateSettings([]setting{test.setting})
		if len(problems) != 1 || problems[0].reason != test.reason || !strings.Contains(problems[0].happened, test.says) {
			t.Errorf("%s: got %+v", test.setting, problems)
		}
	}
}
