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

// awaitSeries waits until the team's metrics contain each wanted line.
func (app team) awaitSeries(t *testing.T, wanted ...string) {
	t.Helper()
	var text string
	if !wait.Within(timeout, time.Second, func() bool {
		text = app.scrape(t)
		return !slices.ContainsFunc(wanted, func(line string) bool { return !strings.Contains(text, line) })
	}) {
		t.Fatalf("want metrics:\n%s\ngot:\n%s", strings.Join(wanted, "\n"), text)
	}
}

// scrape returns the series of this team's resource.
func (app team) scrape(t *testing.T) string {
	t.Helper()
	text := scrape(t)
	var own []string
	for _, line := range strings.Split(text, "\n") {
		if strings.HasPrefix(line, "messaginginbox_") && strings.Contains(line, fmt.Sprintf(`namespace=%q`, app.namespace)) {
			own = append(own, line)
		}
	}
	return strings.Join(own, "\n")
}

var metricsToken = sync.OnceValues(func() (string, error) { return env.AllowMetrics(context.Background()) })

// scrape reads the metrics with an authorized token.
func scrape(t *testing.T) string {
	t.Helper()
	status, body := metricsFor(t, must.Get(metricsToken()).Or(t))
	if status != http.StatusOK {
		t.Fatalf("status %d: %s", status, body)
	}
	return body
}

// metricsFor returns the leader's response to a token. It retries while there is no leader.
func metricsFor(t *testing.T, token string) (status int, body string) {
	t.Helper()
	var err error
	if !wait.Within(timeout, time.Second, func() bool {
		status, body, err = env.Metrics(t.Context(), token)
		return err == nil
	}) {
		t.Fatal(err)
	}
	return status, body
}

func TestMetrics_RequireAuthorization(t *testing.T) {
	t.Parallel()
	app := newTeam(t)
	stranger := must.Get(env.Token(t.Context(), app.namespace, "default")).Or(t)
	for caller, token := range map[string]string{"an anonymous client": "", "a team's own ServiceAccount": stranger} {
		want := http.StatusForbidden
		if token == "" {
			want = http.StatusUnauthorized
		}
		if status, body := metricsFor(t, token); status != want || strings.Contains(body, "controller_runtime") {
			t.Errorf("%s gets status %d, want %d without a metric:\n%.200s", caller, status, want, body)
		}
	}
	if metrics := scrape(t); !strings.Contains(metrics, "controller_runtime_reconcile_total") {
		t.Errorf("the metrics lack controller_runtime_reconcile_total:\n%.500s", metrics)
	}
}

func TestMetrics_CountOnlyPrunedRows(t *testing.T) {
	t.Parallel()
	app := newTeam(t)
	app.apply(t, safe+everyMinute)
	app.awaitReady(t)
	app.execute(t, "INSERT INTO messenger_inbox SELECT 'orders', 'old-' || n, now() - interval '400 days' FROM generate_series(1, 40) n")
	of := func(metric string, value int) string {
		return fmt.Sprintf(`messaginginbox_%s{name="orders",namespace=%q} %d`, metric, app.namespace, value)
	}
	app.awaitSeries(t, of("pruned_rows_total", 40),
		fmt.Sprintf(`messaginginbox_condition_status{condition="Ready",name="orders",namespace=%q} 1`, app.namespace))
	app.execute(t, "INSERT INTO messenger_inbox SELECT 'orders', 'new-' || n, now() FROM generate_series(1, 9) n")
	app.execute(t, "DELETE FROM messenger_inbox WHERE message_id IN ('new-1', 'new-2', 'new-3')")
	app.awaitSeries(t, of("pruned_rows_total", 40), of("table_rows", 7)) // with the lease row
	kubectl(t, "-n", app.namespace, "delete", "inbox", "orders", "--wait=true")
	if !wait.Within(timeout, time.Second, func() bool { return app.scrape(t) == "" }) {
		t.Fatalf("the deleted resource still has series:\n%s", app.scrape(t))
	}
}
