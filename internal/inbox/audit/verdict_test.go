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
		"all evidence":         {func(*input) {}, NoRecord, ""},
		"no row time":          {func(i *input) { i.Created = time.Time{} }, NoRecord, ""},
		"unlimited retention":  {func(i *input) { i.retention = math.MaxInt64 }, NoRecord, ""},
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
		"old, retried today":   {func(i *input) { i.ID = symfony.UUIDv7(now.Add(-8 * day)) }, Unknown, "older than 7d"},
		"declared retention":   {func(i *input) { i.retention, i.ID = 30*day, symfony.UUIDv7(now.Add(-20*day)) }, Unknown, "older than 7d"},
		"about to expire":      {func(i *input) { i.retention = 2*day + time.Minute }, Unknown, "older than 48h1m"},
		"transport unrecorded": {func(i *input) { i.oldest = time.Time{} }, Unknown, "off or emptied"},
		"emptied since":        {func(i *input) { i.oldest = sent.Add(time.Hour) }, Unknown, "off or emptied"},
		"quiet for months":     {func(i *input) { i.oldest = now.Add(-90 * day) }, NoRecord, ""},
		"scans began later":    {func(i *input) { i.scannedSince = now }, NoRecord, ""},
		"scanned, old":         {func(i *input) { i.scannedSince, i.retention = sent.Add(-time.Hour), day }, NoRecord, ""},
		"scanned, no records":  {func(i *input) { i.scannedSince, i.oldest = sent.Add(-time.Hour), time.Time{} }, NoRecord, ""},
		"scanned, random id":   {func(i *input) { i.scannedSince, i.ID = sent.Add(-time.Hour), "42" }, Unknown, "first sent"},
		"scanned, batched":     {func(i *input) { i.scannedSince, i.batched = sent.Add(-time.Hour), true }, Unknown, "batch handlers"},
		"scanned later, old":   {func(i *input) { i.scannedSince, i.retention = sent.Add(time.Hour), day }, Unknown, "older than 24h"},
		"scanned after a loss": {func(i *input) { i.scannedSince, i.oldest = now, now }, Unknown, "off or emptied"},
		"scanned within skew":  {func(i *input) { i.scannedSince, i.oldest = sent.Add(-time.Minute), now }, Unknown, "off or emptied"},
		"oldest within skew":   {func(i *input) { i.oldest = sent.Add(-time.Minute) }, Unknown, "off or emptied"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in := input{
				queuescan.Message{ID: id, IDs: []string{id}, FailedIn: "async", Created: now},
				evidence{now: now, retention: 7 * day, oldest: now.Add(-6 * day)},
			}
			test.change(&in)
			got := evaluate(in.Message, in.evidence)
			must.Equal(t, got.Verdict, test.want)
			must.Contain(t, got.Reason, test.reason)
			must.Equal(t, got.RecordExpires.Equal(sent.Add(7*day)), test.want == Handled, "has the record's expiry")
		})
	}
}
