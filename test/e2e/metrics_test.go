//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/wait"
)

// awaitSeries waits until the Service of config/manager serves each line for the
// resource of this team.
func (made team) awaitSeries(t *testing.T, wanted ...string) {
	t.Helper()
	var text string
	if !wait.Within(patience, time.Second, func() bool {
		text = made.scrape(t)
		return !slices.ContainsFunc(wanted, func(line string) bool { return !strings.Contains(text, line) })
	}) {
		t.Fatalf("the metrics are not\n%s\nbut\n%s", strings.Join(wanted, "\n"), text)
	}
}

// scrape returns the series of this team's resource.
func (made team) scrape(t *testing.T) string {
	t.Helper()
	text := scrape(t)
	var own []string
	for _, line := range strings.Split(text, "\n") {
		if strings.HasPrefix(line, "messaginginbox_") && strings.Contains(line, fmt.Sprintf(`namespace=%q`, made.namespace)) {
			own = append(own, line)
		}
	}
	return strings.Join(own, "\n")
}

var metricsToken = sync.OnceValues(func() (string, error) { return env.AllowMetrics(context.Background()) })

// scrape reads the metrics as a Prometheus does that may.
func scrape(t *testing.T) string {
	t.Helper()
	status, body := metricsFor(t, must.Get(metricsToken()).Or(t))
	if status != http.StatusOK {
		t.Fatalf("status %d: %s", status, body)
	}
	return body
}

// metricsFor is what the leader answers to a token. On a busy machine there may be no leader for a moment.
func metricsFor(t *testing.T, token string) (status int, body string) {
	t.Helper()
	var err error
	if !wait.Within(patience, time.Second, func() bool {
		status, body, err = env.Metrics(t.Context(), token)
		return err == nil
	}) {
		t.Fatal(err)
	}
	return status, body
}
func TestTheMetricsAreForThoseWhoMayReadThem(t *testing.T) {
	t.Parallel()
	made := newTeam(t)
	stranger := must.Get(env.Token(t.Context(), made.namespace, "default")).Or(t)
	for who, token := range map[string]string{"nobody": "", "a team's own ServiceAccount": stranger} {
		want := http.StatusForbidden
		if token == "" {
			want = http.StatusUnauthorized
		}
		if status, body := metricsFor(t, token); status != want || strings.Contains(body, "controller_runtime") {
			t.Errorf("%s gets status %d, want %d without a metric:\n%.200s", who, status, want, body)
		}
	}
	if metrics := scrape(t); !strings.Contains(metrics, "controller_runtime_reconcile_total") {
		t.Errorf("the metrics lack controller_runtime_reconcile_total:\n%.500s", metrics)
	}
}

// Real Jobs delete and report what they deleted; a session of somebody else only deletes.
func TestTheMetricsTellTheOperatorsDeletionsFromOthers(t *testing.T) {
	t.Parallel()
	made := newTeam(t)
	made.apply(t, safe+everyMinute)
	made.awaitReady(t)
	made.execute(t, "INSERT INTO messenger_inbox SELECT 'orders', 'old-' || n, now() - interval '400 days' FROM generate_series(1, 40) n")
	of := func(metric string, value int) string {
		return fmt.Sprintf(`messaginginbox_%s{name="orders",namespace=%q} %d`, metric, made.namespace, value)
	}
	made.awaitSeries(t, of("pruned_rows_total", 40), of("foreign_deleted_rows_total", 0),
		fmt.Sprintf(`messaginginbox_condition_status{condition="Ready",name="orders",namespace=%q} 1`, made.namespace))
	made.execute(t, "INSERT INTO messenger_inbox SELECT 'orders', 'new-' || n, now() FROM generate_series(1, 9) n")
	made.execute(t, "DELETE FROM messenger_inbox WHERE message_id IN ('new-1', 'new-2', 'new-3')")
	made.awaitSeries(t, of("pruned_rows_total", 40), of("foreign_deleted_rows_total", 3), of("table_rows", 6))
	kubectl(t, "-n", made.namespace, "delete", "inbox", "orders", "--wait=true")
	if !wait.Within(patience, time.Second, func() bool { return made.scrape(t) == "" }) {
		t.Fatalf("the resource is gone, its series are not:\n%s", made.scrape(t))
	}
}
