//go:build integration

package drill_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/inbox/drill"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/symfony"
)

// victimURL is the environment variable that makes the test binary run drills until it is killed.
const victimURL = "DRILL_VICTIM_URL"

func runChildDrill(url string) int {
	config, err := connect.Parse(url)
	if err != nil {
		fmt.Println(err)
		return 1
	}
	fmt.Println("started")
	report := drill.Run(context.Background(), drill.Options{Contract: contract, Inbox: config})
	if err := json.NewEncoder(os.Stdout).Encode(report); err != nil {
		return 1
	}
	return 0
}

func TestRun_TimesOutAndReportsLockHolder(t *testing.T) {
	t.Parallel()
	inbox := newInbox(t, symfony.InboxTable)
	holder := connect.Open(t, inbox+"&application_name=migration")
	tx := must.Get(holder.Begin(t.Context())).Or(t)
	must.Get(tx.Exec(t.Context(), `LOCK TABLE messenger_inbox`)).Or(t)
	report := run(t, inbox)
	wantResult(t, report, drill.ResultNotTried, errclass.ReasonLockTimeout)
	must.Contain(t, report.Message, "application migration, AccessExclusiveLock")
	must.Succeed(t, tx.Rollback(t.Context()))
	wantResult(t, run(t, inbox), drill.ResultProven, drill.ReasonProven)
}

func TestRun_ExcludesConcurrentDrills(t *testing.T) {
	t.Parallel()
	inbox := newInbox(t, symfony.InboxTable)
	const atOnce = 6
	var reports []<-chan drill.Report
	for range atOnce {
		reports = append(reports, begin(t, inbox))
	}
	results := map[string]int{}
	for _, ended := range reports {
		report := <-ended
		results[report.Result+" "+report.Reason]++
	}
	if results["Proven Proven"] == 0 || results["Proven Proven"]+results["NotTried AlreadyRunning"] != atOnce {
		t.Errorf("the results are %v", results)
	}
	wantNothingLeft(t, inbox)
}

func TestRun_CleansUpWhenCanceled(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 0))
	inbox := newInbox(t, symfony.InboxTable)
	for range 10 {
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(random.IntN(200))*time.Millisecond)
		report := drill.Run(ctx, drill.Options{Contract: contract, Inbox: connect.Config(t, inbox)})
		cancel()
		if report.Result != drill.ResultProven {
			wantResult(t, report, drill.ResultNotTried, drill.ReasonInterrupted)
		}
		wantNothingLeft(t, inbox)
	}
}
