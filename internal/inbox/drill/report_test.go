package drill

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestReport_Conclude(t *testing.T) {
	passed := slices.Repeat([]Check{{Passed: true}}, 7)
	busy := abortf(ReasonAlreadyRunning, "another drill is under way")
	for name, test := range map[string]struct {
		report         Report
		err            error
		result, reason string
		says           string
	}{
		"all passed": {
			Report{Checks: passed}, nil, ResultProven, ReasonProven, "All 7 checks passed.",
		},
		"leftovers are reported": {
			Report{Checks: passed, LeftoversRemoved: 2}, nil, ResultProven, ReasonProven, "2 records",
		},
		"aborted": {
			Report{}, busy, ResultNotTried, ReasonAlreadyRunning, "another drill is under way.",
		},
		"a failed check before an error": {
			Report{Checks: []Check{{Name: "table", Connection: "inbox", Reason: ReasonKeyDeferrable, Expected: "a",
				Happened: "b"}}}, busy, ResultBroken, ReasonKeyDeferrable, "ended early",
		},
		"unexpected error": {
			Report{Checks: passed}, errors.New("odd"), ResultFailed, "UnexpectedError", "odd",
		},
		"notes of the run": {
			Report{Checks: passed, Message: "A note."}, nil, ResultProven, ReasonProven, "A note.",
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
