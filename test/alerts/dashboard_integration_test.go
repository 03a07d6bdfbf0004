//go:build integration

package alerts

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/util/teststorage"
)

const dashboardFile = "../../config/grafana/inbox.json"

type panel struct {
	Title   string `json:"title"`
	Type    string `json:"type"`
	Targets []struct {
		Expr string `json:"expr"`
	} `json:"targets"`
	Panels []panel `json:"panels"`
}

type dashboard struct {
	Title      string  `json:"title"`
	UID        string  `json:"uid"`
	Panels     []panel `json:"panels"`
	Templating struct {
		List []struct {
			Name  string `json:"name"`
			Query any    `json:"query"`
			Type  string `json:"type"`
			Regex string `json:"regex"`
		} `json:"list"`
	} `json:"templating"`
}

func inboxDashboard(t *testing.T) dashboard {
	t.Helper()
	content, err := os.ReadFile(dashboardFile)
	if err != nil {
		t.Fatal(err)
	}
	var board dashboard
	if err := json.Unmarshal(content, &board); err != nil {
		t.Fatal(err)
	}
	return board
}

// queries returns the queries of each panel, with every variable set to "All".
func (d dashboard) queries(namespaceLabel string) map[string][]string {
	variables := strings.NewReplacer("$namespace_label", namespaceLabel, "$namespace", ".*", "$name", ".*",
		"$__rate_interval", "5m", "$__range", "1h")
	found := map[string][]string{}
	var collect func([]panel)
	collect = func(panels []panel) {
		for _, p := range panels {
			for _, target := range p.Targets {
				found[p.Title] = append(found[p.Title], variables.Replace(target.Expr))
			}
			collect(p.Panels)
		}
	}
	collect(d.Panels)
	return found
}

// The other tests iterate over queries, so they would overlook a panel without one.
func TestDashboard_EveryPanelHasQuery(t *testing.T) {
	var check func([]panel)
	check = func(panels []panel) {
		for _, p := range panels {
			showsData := p.Type != "row" && p.Type != "text"
			if showsData && len(p.Targets) == 0 {
				t.Errorf("%s has no query", p.Title)
			}
			check(p.Panels)
		}
	}
	check(inboxDashboard(t).Panels)
}

func TestDashboard_UsesKnownMetrics(t *testing.T) {
	board := inboxDashboard(t)
	queries := board.queries("namespace")
	if len(queries) < 10 {
		t.Fatalf("the dashboard has only %d panels with queries", len(queries))
	}
	for title, list := range queries {
		for _, query := range list {
			requireKnownMetrics(t, title, query)
		}
	}
	for _, variable := range board.Templating.List {
		if variable.Type != "query" {
			continue
		}
		text, err := json.Marshal(variable.Query)
		if err != nil {
			t.Fatal(err)
		}
		_, name, labelValues := strings.Cut(string(text), "label_values(")
		if !labelValues {
			continue // tested through namespaceLabel
		}
		name = name[:strings.IndexAny(name, "{,")]
		if len(labelsOf(t, name)) == 0 {
			t.Errorf("variable %s uses a metric that does not exist: %s", variable.Name, name)
		}
	}
}

// Without honorLabels, Prometheus renames the resource's namespace label to exported_namespace.
func TestDashboard_EveryPanelHasData(t *testing.T) {
	for label, honored := range map[string]bool{"namespace": true, "exported_namespace": false} {
		t.Run(label, func(t *testing.T) {
			prometheus := hourOfScrapes(t, time.Now().Truncate(time.Second), honored, "a")
			board := inboxDashboard(t)
			if got := board.namespaceLabel(t, prometheus); got != label {
				t.Fatalf("the dashboard takes the inbox's namespace from %q", got)
			}
			for title, list := range board.queries(label) {
				for _, query := range list {
					if len(prometheus.query(t, query)) == 0 {
						t.Errorf("%s: %s returned no data", title, query)
					}
				}
			}
		})
	}
}

// Two pods report a resource while a manager is replaced, or while the resource moves to another shard.
func TestDashboard_IgnoresWhichPodsReport(t *testing.T) {
	now := time.Now().Truncate(time.Second)
	before, after := hourOfScrapes(t, now, true, "a"), hourOfScrapes(t, now, true, "b", "c")
	lines := func(p prometheus, query string) []string {
		return slices.Sorted(strings.SplitSeq(p.query(t, query).String(), "\n"))
	}
	for title, list := range inboxDashboard(t).queries("namespace") {
		for _, query := range list {
			if got, want := lines(after, query), lines(before, query); !slices.Equal(got, want) {
				t.Errorf("%s: %s returned %q, want %q", title, query, got, want)
			}
		}
	}
}

func TestDashboard_ListsFalseConditions(t *testing.T) {
	scraped := hourOfScrapes(t, time.Now().Truncate(time.Second), true, "a")
	query := inboxDashboard(t).queries("namespace")["False conditions"][0]
	withoutFailure := strings.Replace(query, "Ready|", "Ready|PruningHealthy|", 1)
	for query, want := range map[string]string{query: `{condition="PruningHealthy"} => 1`, withoutFailure: `{condition="None"} => 0`} {
		if got := scraped.query(t, query); len(got) != 1 || !strings.HasPrefix(got.String(), want) {
			t.Errorf("%s returned %s, want %s", query, got, want)
		}
	}
}

func TestDashboard_DefaultsNamespaceLabelWithoutData(t *testing.T) {
	empty := prometheus{TestStorage: teststorage.New(t), now: time.Now()}
	if got := inboxDashboard(t).namespaceLabel(t, empty); got != "namespace" {
		t.Errorf("got %q", got)
	}
}

// namespaceLabel evaluates the namespace_label variable as Grafana does, by applying its regular
// expression to the first series of its query.
func (d dashboard) namespaceLabel(t *testing.T, prometheus prometheus) string {
	t.Helper()
	for _, variable := range d.Templating.List {
		if variable.Name != "namespace_label" {
			continue
		}
		query := variable.Query.(map[string]any)["query"].(string) //nolint:errcheck,forcetypeassert // a test may panic
		found := prometheus.query(t, strings.TrimSuffix(strings.TrimPrefix(query, "query_result("), ")"))
		match := regexp.MustCompile(strings.Trim(variable.Regex, "/")).FindStringSubmatch(found[0].Metric.String())
		return match[1]
	}
	t.Fatal("the dashboard has no variable namespace_label")
	return ""
}

// prometheus evaluates instant queries at a fixed time.
type prometheus struct {
	*teststorage.TestStorage
	now time.Time
}

func (p prometheus) query(t *testing.T, text string) promql.Vector {
	t.Helper()
	engine := promql.NewEngine(promql.EngineOpts{
		MaxSamples: 1_000_000, Timeout: time.Minute, EnableAtModifier: true, Parser: parser.NewParser(parser.Options{}),
	})
	query, err := engine.NewInstantQuery(t.Context(), p, nil, text, p.now)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	defer query.Close()
	vector, err := query.Exec(t.Context()).Vector()
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return slices.Clone(vector)
}

// hourOfScrapes stores a scrape of each pod every 30 seconds, with increasing counters.
func hourOfScrapes(t *testing.T, end time.Time, honorLabels bool, pods ...string) prometheus {
	t.Helper()
	storage := teststorage.New(t)
	var scrape []sample
	for _, s := range exposition(t) {
		for _, pod := range pods {
			scrape = append(scrape, sample{labels.NewBuilder(s.labels).Set("pod", pod).Set("instance", pod+":8443").Labels(), s.value})
		}
	}
	for i := range scrape {
		if own := scrape[i].labels; !honorLabels && own.Has("namespace") {
			scrape[i].labels = labels.NewBuilder(own).
				Set("exported_namespace", own.Get("namespace")).Set("namespace", "messaging-inbox-system").Labels()
		}
	}
	for ago := time.Hour; ago >= 0; ago -= 30 * time.Second {
		appender := storage.Appender(t.Context())
		for _, sample := range scrape {
			value := sample.value
			if strings.HasSuffix(sample.labels.Get("__name__"), "_total") {
				value += (time.Hour - ago).Seconds()
			}
			if _, err := appender.Append(0, sample.labels, end.Add(-ago).UnixMilli(), value); err != nil {
				t.Fatal(err)
			}
		}
		if err := appender.Commit(); err != nil {
			t.Fatal(err)
		}
	}
	return prometheus{TestStorage: storage, now: end}
}
