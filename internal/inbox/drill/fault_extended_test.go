//go:build integration && extended

package drill_test

import (
	"bufio"
	"math/rand/v2"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/inbox/drill"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
	"github.com/messaginginbox/operator/test/support/wait"
	"github.com/messaginginbox/operator/test/symfony"
)

// killAfter starts a drill in a subprocess and kills it after delay.
func killAfter(t *testing.T, url string, delay time.Duration) {
	t.Helper()
	victim := exec.CommandContext(t.Context(), os.Args[0])
	victim.Env = append(os.Environ(), victimURL+"="+url)
	output := must.Get(victim.StdoutPipe()).Or(t)
	must.Succeed(t, victim.Start())
	if line, err := bufio.NewReader(output).ReadString('\n'); err != nil || line != "started\n" {
		t.Fatalf("the victim says %q, %v", line, err)
	}
	time.Sleep(delay)
	_ = victim.Process.Kill() // it may have ended
	_ = victim.Wait()
}

func TestRun_CleansUpAfterKilledDrill(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 0))
	inbox := newInbox(t, symfony.InboxTable)
	usual := run(t, inbox)
	wantResult(t, usual, drill.ResultProven, drill.ReasonProven)
	var removed int64
	// 50 kills, and more until one hits the few milliseconds in which a record is committed.
	for kills := 0; kills < 50 || removed == 0 && kills < 500; kills++ {
		killAfter(t, inbox, time.Duration(random.Float64()*usual.DurationSeconds*float64(time.Second)))
		var next drill.Report
		wait.Until(t, "the killed drill's lock is free", func() bool {
			next = run(t, inbox)
			return next.Reason != drill.ReasonAlreadyRunning
		})
		wantResult(t, next, drill.ResultProven, drill.ReasonProven)
		removed += next.LeftoversRemoved
		wantNothingLeft(t, inbox)
	}
	if removed == 0 {
		t.Error("no kill left a record behind, so nothing was tried")
	}
	t.Logf("%d records were left behind and removed", removed)
}

func TestRun_TableLockedMidway(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 0))
	inbox := newInbox(t, symfony.InboxTable)
	holder := connect.Open(t, inbox)
	for range 5 {
		reports := begin(t, inbox)
		time.Sleep(time.Duration(random.IntN(150)) * time.Millisecond)
		tx := must.Get(holder.Begin(t.Context())).Or(t)
		must.Get(tx.Exec(t.Context(), `SET LOCAL lock_timeout = '20s'; LOCK TABLE messenger_inbox`)).Or(t)
		report := <-reports
		must.Succeed(t, tx.Rollback(t.Context()))
		if report.Result != drill.ResultProven {
			wantResult(t, report, drill.ResultNotTried, errclass.ReasonLockTimeout)
		}
		wantResult(t, run(t, inbox), drill.ResultProven, drill.ReasonProven)
		wantNothingLeft(t, inbox)
	}
}

// A drill that lost its lock may collide with another drill, and must not report that as a violation.
func TestRun_NotTriedAfterLosingLock(t *testing.T) {
	t.Parallel()
	inbox := newInbox(t, symfony.InboxTable)
	admin := connect.Open(t, inbox)
	for range 5 {
		reports := begin(t, inbox)
		wait.Until(t, "the drill's lock is taken, and its session ended", func() bool {
			select {
			case <-reports: // The drill ended between two queries.
				reports = begin(t, inbox)
			default:
			}
			tag, err := admin.Exec(t.Context(),
				`WITH holder AS MATERIALIZED (SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND classid = x'6472696c'::int
				AND granted AND database = (SELECT oid FROM pg_database WHERE datname = current_database()))
					SELECT pg_terminate_backend(pid) FROM holder`)
			if err != nil {
				t.Error(err)
			}
			return err != nil || tag.RowsAffected() == 1
		})
		rival := run(t, inbox)
		if report := <-reports; report.Result == drill.ResultBroken {
			t.Errorf("the report is %+v", report)
		}
		if rival.Result == drill.ResultBroken {
			t.Errorf("the rival's report is %+v", rival)
		}
		wantResult(t, run(t, inbox), drill.ResultProven, drill.ReasonProven)
		wantNothingLeft(t, inbox)
	}
}

func TestRun_ServerRestartsMidway(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 0))
	s := pgtest.Run(t, pgtest.Options{})
	inbox := s.URL("postgres")
	pgtest.ExecuteAt(t, inbox, symfony.InboxTable)
	usual := run(t, inbox)
	wantResult(t, usual, drill.ResultProven, drill.ReasonProven)
	interrupted := 0
	for range 5 {
		reports := begin(t, inbox)
		time.Sleep(time.Duration(random.Float64() * usual.DurationSeconds * float64(time.Second)))
		must.Succeed(t, s.Restart(t.Context()))
		if report := <-reports; report.Result != drill.ResultProven {
			wantResult(t, report, drill.ResultNotTried, errclass.ReasonUnreachable)
			interrupted++
		}
		wantResult(t, run(t, inbox), drill.ResultProven, drill.ReasonProven)
		wantNothingLeft(t, inbox)
	}
	t.Logf("%d of 5 drills were interrupted", interrupted)
}
