package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/audit"
	"github.com/messaginginbox/operator/test/support/must"
)

const listedID = "01a2a84e-7c65-79b1-8e31-5f0c2d9b7a44"

// listText returns the list of messages that have all waited for 120 days.
func listText(t *testing.T, entries ...audit.Entry) string {
	t.Helper()
	now := time.Date(2030, 1, 10, 0, 0, 0, 0, time.UTC)
	printer := newListPrinter(outputText, nil)
	for i := range entries {
		entries[i].Queued = now.AddDate(0, 0, -120)
		must.Succeed(t, printer.print(entries[i], now))
	}
	var out strings.Builder
	must.Succeed(t, printer.finish(&out))
	return out.String()
}

func failedEntry(row, class string, finding audit.Finding) audit.Entry {
	return audit.Entry{
		Row: row, Source: "public.messenger_messages", Queue: "failed", Class: class, MessageID: listedID, Finding: finding,
	}
}

func TestListPrinter_Fits100Columns(t *testing.T) {
	classes := []string{
		`App\Message\Order`,
		`Symfony\Component\Mailer\Messenger\SendEmailMessage`,
		`App\Billing\Application\Command\RecalculateSubscriptionInvoiceTotalsCommand`,
	}
	var entries []audit.Entry
	for _, verdict := range audit.Verdicts {
		for _, class := range classes {
			inTable := failedEntry("12345678", class, audit.Finding{Verdict: verdict, Reason: strings.Repeat("A long reason. ", 12)})
			inStream := inTable
			inStream.Row = "1893456000000-12"
			inStream.Source = "stream failed_high_priority at redis-master.production.svc.cluster.local:6379"
			entries = append(entries, inTable, inStream)
		}
	}

	text := listText(t, entries...)

	for line := range strings.SplitSeq(text, "\n") {
		must.Equal(t, len(line) <= 100, true, line)
	}
	must.Equal(t, strings.Count(text, listedID), len(entries), "complete ids")
	must.Contain(t, text, ` App\Message\Order `, " SendEmailMessage ", " RecalculateSubscriptionInvoice... ", "1893456000000-12 ")
	must.Contain(t, strings.Join(strings.Fields(text), " "), "no-record The inbox has no record of the message, so a retry runs "+
		"the handlers. The work may still have been done if the inbox was off or records were lost. unknown (1)")
}

func TestListPrinter_ExplainsOnlyVerdictsThatOccur(t *testing.T) {
	old := audit.Finding{Verdict: audit.Unknown, Reason: "It is old."}
	batched := audit.Finding{Verdict: audit.Unknown, Reason: "It is batched."}
	elsewhere := failedEntry("1", "Mail", old)
	elsewhere.Source = "public.parked"

	text := listText(t, failedEntry("1", "Order", old), elsewhere, failedEntry("2", "Order", batched),
		failedEntry("3", "Order", audit.Finding{Verdict: audit.Handled}))

	must.Equal(t, text, `Queue "failed" in public.messenger_messages:
ROW  AGE   CLASS  MESSAGE ID                            VERDICT
1    120d  Order  01a2a84e-7c65-79b1-8e31-5f0c2d9b7a44  unknown (1)
2    120d  Order  01a2a84e-7c65-79b1-8e31-5f0c2d9b7a44  unknown (2)
3    120d  Order  01a2a84e-7c65-79b1-8e31-5f0c2d9b7a44  handled

Queue "failed" in public.parked:
ROW  AGE   CLASS  MESSAGE ID                            VERDICT
1    120d  Mail   01a2a84e-7c65-79b1-8e31-5f0c2d9b7a44  unknown (1)

What the verdicts mean:
  handled      The inbox has a record of the message. Its work is done, so it needs no retry.
  unknown (1)  It is old. Before you retry it, check in the application's data whether its work was
               done.
  unknown (2)  It is batched. Before you retry it, check in the application's data whether its work
               was done.
`)
}
