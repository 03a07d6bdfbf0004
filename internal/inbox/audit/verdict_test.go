package audit

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/symfony"
)

func TestEvaluate_RequiresEvidence(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	now := time.Date(2030, 1, 10, 0, 0, 0, 0, time.UTC)
	sent := now.Add(-2 * day)
	id := symfony.UUIDv7(sent)
	type input struct {
		queuescan.Message
		evidence
	}
	for name, test := range map[string]struct {
		change func(*input)
		want   Verdict
		reason string
	}{
		"all evidence":         {func(*input) {}, NotHandled, ""},
		"no row time":          {func(i *input) { i.Created = time.Time{} }, NotHandled, ""},
		"unlimited retention":  {func(i *input) { i.retention = math.MaxInt64 }, NotHandled, ""},
		"record":               {func(i *input) { i.record = sent }, Handled, ""},
		"record, random id":    {func(i *input) { i.record, i.ID = sent, "42" }, Handled, ""},
		"record, no stamp":     {func(i *input) { i.record, i.FailedIn = sent, "" }, Unknown, "failure stamp"},
		"record, no inbox":     {func(i *input) { i.record, i.disabled = sent, true }, Unknown, "no inbox"},
		"two transports":       {func(i *input) { i.FailedElsewhere = true }, Unknown, "another transport"},
		"record, two stamps":   {func(i *input) { i.record, i.FailedElsewhere = sent, true }, Handled, ""},
		"batch handlers":       {func(i *input) { i.batched = true }, Unknown, "batch handlers"},
		"unreadable":           {func(i *input) { i.Unreadable = true }, Unreadable, ""},
		"no id":                {func(i *input) { i.ID, i.IDs = "", nil }, NoID, ""},
		"only candidates":      {func(i *input) { i.ID = "" }, Unknown, "several ids"},
		"random id like a v7":  {func(i *input) { i.ID = strings.ReplaceAll(id, "-", "") }, Unknown, "first sent"},
		"UUIDv4":               {func(i *input) { i.ID = id[:14] + "4" + id[15:] }, Unknown, "first sent"},
		"other UUID variant":   {func(i *input) { i.ID = id[:19] + "c" + id[20:] }, Unknown, "first sent"},
		"id younger than row":  {func(i *input) { i.Created = sent.Add(-time.Hour) }, Unknown, "first sent"},
		"id from the future":   {func(i *input) { i.now = sent.Add(-time.Hour) }, Unknown, "first sent"},
		"old, retried today":   {func(i *input) { i.ID = symfony.UUIDv7(now.Add(-8 * day)) }, Unknown, "older than 168h"},
		"declared retention":   {func(i *input) { i.retention, i.ID = 30*day, symfony.UUIDv7(now.Add(-20*day)) }, Unknown, "older than 168h"},
		"about to expire":      {func(i *input) { i.retention = 2*day + time.Minute }, Unknown, "older than 48h1m"},
		"transport unrecorded": {func(i *input) { i.oldest = time.Time{} }, Unknown, "off or emptied"},
		"emptied since":        {func(i *input) { i.oldest = sent.Add(time.Hour) }, Unknown, "off or emptied"},
		"complete":             {func(i *input) { i.completeSince = sent.Add(-time.Hour) }, NotHandled, ""},
		"restored since":       {func(i *input) { i.completeSince = sent.Add(time.Hour) }, Unknown, "a loss or a restore"},
		"idle for a week":      {func(i *input) { i.renewed, i.completeSince = true, sent }, Unknown, "an idle transport"},
		"complete within skew": {func(i *input) { i.completeSince = sent.Add(-time.Minute) }, Unknown, "a loss or a restore"},
		"old, renewed":         {func(i *input) { i.renewed, i.retention, i.oldest = true, day, now }, NotHandled, ""},
		"renewed, emptied":     {func(i *input) { i.renewed, i.oldest = true, time.Time{} }, Unknown, "off or emptied"},
		"renewed, restored":    {func(i *input) { i.renewed, i.completeSince = true, now }, Unknown, "a loss or a restore"},
		"renewed, random id":   {func(i *input) { i.renewed, i.ID = true, "42" }, Unknown, "first sent"},
		"off since last scan":  {func(i *input) { i.renewed, i.lastScan, i.oldest = true, sent.Add(-day), now }, Unknown, "idle"},
		"on since last scan":   {func(i *input) { i.renewed, i.lastScan = true, sent.Add(-day) }, NotHandled, ""},
		"oldest within skew":   {func(i *input) { i.oldest = sent.Add(-time.Minute) }, Unknown, "off or emptied"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in := input{
				queuescan.Message{ID: id, IDs: []string{id}, FailedIn: "async", Created: now},
				evidence{now: now, retention: 7 * day, oldest: now.Add(-6 * day), lastScan: now},
			}
			test.change(&in)
			got := evaluate(in.Message, in.evidence)
			must.Equal(t, got.Verdict, test.want)
			must.Contain(t, got.Reason, test.reason)
			must.Equal(t, got.RecordExpires.Equal(sent.Add(7*day)), test.want == Handled, "has the record's expiry")
		})
	}
}
