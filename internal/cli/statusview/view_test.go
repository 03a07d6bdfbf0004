package statusview

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/test/support/must"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// now is the time of the golden files.
var now = time.Date(2026, 11, 30, 12, 0, 0, 0, time.UTC)

func read(t *testing.T) *v1alpha1.MessagingInbox {
	t.Helper()
	document := must.Get(os.ReadFile(filepath.Join("testdata", "ready.yaml"))).Or(t)
	inbox := &v1alpha1.MessagingInbox{}
	must.Succeed(t, yaml.UnmarshalStrict(document, inbox))
	return inbox
}

func compare(t *testing.T, name, got string) {
	t.Helper()
	file := filepath.Join("testdata", name+".txt")
	if *update {
		must.Succeed(t, os.WriteFile(file, []byte(got), 0o600))
	}
	want := must.Get(os.ReadFile(file)).Or(t)
	if got != string(want) {
		t.Errorf("got\n%s\nwant (%s; -update rewrites it)\n%s", got, file, want)
	}
}

func TestShow_MatchesGoldenFile(t *testing.T) {
	compare(t, "ready", Show(read(t), Options{Now: now}))
}

func TestShow_PrintsEachWarningOnce(t *testing.T) {
	inbox := read(t)
	inbox.Status.Warnings = []v1alpha1.Warning{
		{
			Reason: v1alpha1.ReasonRecordsLost, Message: "Records are gone.", Critical: true,
			Until: new(metav1.NewTime(now.Add(47 * time.Hour))),
		},
		{Reason: v1alpha1.ReasonUnreadableMessages, Message: "A message has no readable id."},
	}
	inbox.Status.Conditions = append(inbox.Status.Conditions, policy.RecordsProtected(inbox.Status.Warnings))
	compare(t, "warnings", Show(inbox, Options{Now: now}))
}

func TestShow_NamesDatabaseOnceAfterLoss(t *testing.T) {
	const connection = "db:5432/staging as app"
	for name, test := range map[string]struct {
		warning   string
		reachable metav1.ConditionStatus
		wide      bool
		want      int
	}{
		"loss":              {v1alpha1.ReasonRecordsLost, metav1.ConditionTrue, false, 1},
		"loss, wide":        {v1alpha1.ReasonRecordsLost, metav1.ConditionTrue, true, 1},
		"loss, unreachable": {v1alpha1.ReasonRecordsLost, metav1.ConditionFalse, false, 1},
		"another warning":   {v1alpha1.ReasonUnreadableMessages, metav1.ConditionTrue, false, 0},
	} {
		inbox := read(t)
		inbox.Status.Warnings = []v1alpha1.Warning{{Reason: test.warning}}
		meta.SetStatusCondition(&inbox.Status.Conditions, metav1.Condition{
			Type: v1alpha1.ConditionDatabaseReachable, Status: test.reachable, Message: connection,
		})
		must.Equal(t, strings.Count(Show(inbox, Options{Now: now, Wide: test.wide}), connection), test.want, name)
	}
}

// On a first installation, no record can be lost.
func TestShow_NamesDatabaseIfSchemaIsNotReady(t *testing.T) {
	const connection = "db:5432/staging as app"
	inbox := read(t)
	meta.SetStatusCondition(&inbox.Status.Conditions, metav1.Condition{
		Type: v1alpha1.ConditionDatabaseReachable, Status: metav1.ConditionTrue, Message: connection,
	})
	meta.SetStatusCondition(&inbox.Status.Conditions, metav1.Condition{Type: v1alpha1.ConditionSchemaReady, Status: metav1.ConditionFalse})
	must.Contain(t, Show(inbox, Options{Now: now}), connection)
}

func TestShow_GivesAgeOfLastRecordFromOneHour(t *testing.T) {
	for age, want := range map[time.Duration]string{
		-time.Minute:            "within 1h",
		time.Hour - time.Second: "within 1h",
		time.Hour:               "60m ago",
	} {
		inbox := read(t)
		inbox.Status.Transports[0].LastRecord = new(metav1.NewTime(now.Add(-age)))
		must.Contain(t, Show(inbox, Options{Now: now}), "4d2h46m43s  "+want+"\n")
	}
}

func TestShow_WideAddsHealthyMessages(t *testing.T) {
	must.Contain(t, Show(read(t), Options{Now: now, Wide: true}), "RetentionSafe: The retention is sufficient.")
}

func TestShow_SaysThatSymfonyDeletesBeforePeriod(t *testing.T) {
	inbox := read(t)
	must.Succeed(t, yaml.Unmarshal([]byte("{applicationPeriod: 7d, period: 30d}"), &inbox.Spec.Retention))
	must.Contain(t, Show(inbox, Options{Now: now}), "Symfony deletes records after 7d on at least one transport.")

	inbox.Spec.Retention.ApplicationPeriod = v1alpha1.NewDuration(30 * 24 * time.Hour)
	compare(t, "ready", Show(inbox, Options{Now: now}))
}

func TestShowAndList_ReportReadiness(t *testing.T) {
	type inbox = v1alpha1.MessagingInbox
	ago := func(minutes time.Duration) *metav1.Time { return &metav1.Time{Time: now.Add(-minutes * time.Minute)} }
	for want, edit := range map[string]func(*inbox){
		"  Ready\n":                 func(i *inbox) { i.Status.Pruning.NextRun = ago(4) },
		"Ready, suspended":          func(i *inbox) { i.Spec.Suspend = true },
		"Ready, pruning suspended":  func(i *inbox) { i.Spec.Pruning.Suspend = true },
		"Not ready":                 func(i *inbox) { i.Status.Conditions[0].Status = metav1.ConditionFalse },
		"warning (RunFailed)":       func(i *inbox) { i.Status = read(t).Status },
		"Not reconciled":            func(i *inbox) { i.Status = v1alpha1.MessagingInboxStatus{} },
		"the spec has changed":      func(i *inbox) { i.Generation++ },
		"an update was due 30m ago": func(i *inbox) { i.Status.Pruning.NextRun = ago(30) },
		"Ready, but Symfony has recorded nothing yet": func(i *inbox) {
			i.Status.Table = &v1alpha1.TableStatus{}
			i.Status.Transports[0].LastRecord = nil
		},
	} {
		edited := read(t)
		edited.Status.Conditions = edited.Status.Conditions[:2] // without the warning
		edit(edited)
		must.Contain(t, Show(edited, Options{Now: now}), want)
		list := List([]inbox{*edited}, Options{Now: now})
		must.Contain(t, list, "shop", "orders", want)
	}
}

func TestShowAndList_ReportOverdueOutbox(t *testing.T) {
	inbox := read(t)
	meta.RemoveStatusCondition(&inbox.Status.Conditions, v1alpha1.ConditionPruningHealthy)
	inbox.Status.Renewal.Outboxes = []v1alpha1.ScannedOutbox{
		{Transport: "events", Waiting: 1200, Overdue: *v1alpha1.NewCompactDuration(29 * time.Minute)},
		{Transport: "mail"},
	}
	must.Contain(t, Show(inbox, Options{Now: now}), "  Ready\n",
		"Outbox:     events, 1,200 due at the last scan, oldest 29m overdue\n",
		"Outbox:     mail, 0 due at the last scan\n")

	inbox.Status.Renewal.Outboxes[0].Overdue.Duration = 30 * time.Minute
	const stuck = `Ready, but outbox "events" was 30m overdue at the last scan. Check that its relay is running.`
	must.Contain(t, Show(inbox, Options{Now: now}), stuck)
	must.Contain(t, List([]v1alpha1.MessagingInbox{*inbox}, Options{Now: now}), stuck)
}

func TestList_ShowsEachResource(t *testing.T) {
	ready, unreconciled := read(t), read(t)
	unreconciled.Name = "new"
	unreconciled.Status = v1alpha1.MessagingInboxStatus{}
	list := List([]v1alpha1.MessagingInbox{*ready, *unreconciled}, Options{Now: now})
	must.Contain(t, list,
		"NAMESPACE  NAME    STATUS\n",
		"shop       orders  Ready",
		"shop       new     Not reconciled")
}

func TestList_OmitsDeclaredGaps(t *testing.T) {
	inbox := read(t)
	meta.RemoveStatusCondition(&inbox.Status.Conditions, v1alpha1.ConditionPruningHealthy)
	inbox.Status.Table.UncoveredTransports = []v1alpha1.UncoveredTransport{{Name: "mail"}}
	inbox.Status.Conditions = append(inbox.Status.Conditions, metav1.Condition{
		Type: v1alpha1.ConditionCoverageComplete, Status: metav1.ConditionFalse, Reason: v1alpha1.ReasonUncoveredRecords,
	})
	list := func() string {
		return List([]v1alpha1.MessagingInbox{*inbox}, Options{Now: now})
	}
	must.Contain(t, list(), "warning (UncoveredRecords)")

	inbox.Spec.Transports = []v1alpha1.Transport{{Name: "mail", Inbox: new(false)}}
	must.Contain(t, list(), "  Ready\n")
	must.Contain(t, Show(inbox, Options{Now: now}), "warning (UncoveredRecords)")
}

func TestShow_PutsFaultBeforeDeclaredGap(t *testing.T) {
	inbox := read(t)
	meta.SetStatusCondition(&inbox.Status.Conditions, metav1.Condition{
		Type: v1alpha1.ConditionCoverageComplete, Status: metav1.ConditionFalse, Reason: v1alpha1.ReasonUnprotectedTransports,
	})
	must.Contain(t, Show(inbox, Options{Now: now}), "Ready, with a warning (RunFailed)")
}

func TestShow_PrintsRunMessageIfExpiredRecordsRemain(t *testing.T) {
	const message = "Some expired records are on hold."
	inbox := read(t)
	run := inbox.Status.Pruning.LastRun
	run.Message = message
	must.Equal(t, strings.Contains(Show(inbox, Options{Now: now}), message), false, "the message is shown without a hold")
	must.Contain(t, Show(inbox, Options{Now: now, Wide: true}), message)

	run.HoldUntil = new(metav1.NewTime(now.Add(time.Hour)))
	must.Contain(t, Show(inbox, Options{Now: now}), "Last run:", message)

	run.HoldUntil = nil
	run.LastingHold = true
	must.Contain(t, Show(inbox, Options{Now: now}), "Last run:", message)
}

func TestShow_RemovesControlCharacters(t *testing.T) {
	inbox := read(t)
	inbox.Status.Conditions[0].Message = "an\x1b[2Jerror\r\nof \u009b31m the database \u202e"
	inbox.Status.Transports[0].Name = "orders\x1b[31m"
	if text := Show(inbox, Options{Now: now, Wide: true}); strings.ContainsAny(text, "\x1b\r\u009b\u202e") {
		t.Errorf("a control character is left in %q", text)
	}
}

func TestRunOutcome_QualifiesCount(t *testing.T) {
	scan := &v1alpha1.ScanResult{RecordsRenewed: 1}
	for want, run := range map[string]v1alpha1.PruningRun{
		"Done, 7 records deleted":                   {Result: v1alpha1.RunDone, RowsDeleted: 7},
		"Done, 1 record renewed, 7 records deleted": {Result: v1alpha1.RunDone, RowsDeleted: 7, Scan: scan},
		"Failed, at least 7 records deleted":        {Result: v1alpha1.RunFailed, RowsDeleted: 7, Uncounted: true},
		"Done, 1 record renewed, deletion skipped":  {Result: v1alpha1.RunDone, RenewOnly: true, Scan: scan},
	} {
		must.Equal(t, runOutcome(&run), want)
	}
}

func TestSize_ScalesBytes(t *testing.T) {
	for n, want := range map[int64]string{
		0: "0 B", 1023: "1023 B", 1024: "1.0 KiB", 1536: "1.5 KiB", 300 << 20: "300 MiB", 5 << 40: "5.0 TiB",
	} {
		if got := size(n); got != want {
			t.Errorf("size(%d) is %s; want %s", n, got, want)
		}
	}
}
