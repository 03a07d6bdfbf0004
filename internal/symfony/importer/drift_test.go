package importer

import (
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestLengthens_AcceptsOnlySafeOverrides(t *testing.T) {
	for name, test := range map[string]struct {
		path, configured, declared string
		want                       bool
	}{
		"a longer timeout":             {"redelivery.redeliverTimeout", "1h", "2h", true},
		"a shorter timeout":            {"redelivery.redeliverTimeout", "1h", "59m", false},
		"more retries":                 {"redelivery.retryStrategy.maxRetries", "3", "5", true},
		"fewer retries":                {"redelivery.retryStrategy.maxRetries", "3", "0", false},
		"a larger jitter in thousands": {"redelivery.retryStrategy.jitter", "0.1", "200m", true},
		"a smaller multiplier":         {"redelivery.retryStrategy.multiplier", "2", "1500m", false},
		"no limit of a delay":          {"redelivery.retryStrategy.maxDelay", "1h", "0s", true},
		"a limit where there is none":  {"redelivery.retryStrategy.maxDelay", "0s", "1h", false},
		"a higher limit":               {"redelivery.retryStrategy.maxDelay", "1h", "2h", true},
		"a longer heartbeat":           {"redelivery.heartbeat", "1m", "2m", true},
		"a heartbeat where none is":    {"redelivery.heartbeat", "0s", "2m", false},
		"no heartbeat":                 {"redelivery.heartbeat", "1m", "0s", false},
		"a rejection where none is":    {"redelivery.rejectRedeliveredMessages", "false", "true", true},
		"no rejection":                 {"redelivery.rejectRedeliveredMessages", "true", "false", false},
		"sync that retries":            {"redelivery.sync.retry", "false", "true", true},
		"sync that retries no more":    {"redelivery.sync.retry", "true", "false", false},
		"another failure transport":    {"failureTransport", "failed", "dead", false},
		"another type":                 {"type", "amqp", "redis", false},
		"another service":              {"redelivery.retryStrategy.service", "1", "2", false},
	} {
		must.Equal(t, lengthens(test.path, test.configured, test.declared), test.want, name)
	}
}

func compareText(t *testing.T, manifest, configuration string) []string {
	t.Helper()
	opened := must.Get(OpenManifest("inbox.yaml", []byte(manifest), "")).Or(t)
	read, declarations, options := importText(t, configuration, nil)
	table := must.Get(DeclareTable(read, options)).Or(t)
	differences := must.Get(Compare(table, declarations, "inbox.yaml", opened)).Or(t)
	var lines []string
	for _, difference := range differences {
		by := "import"
		if difference.Manual {
			by = "hand"
		}
		kept := difference.Kept
		if difference.Unknown {
			kept += "?"
		}
		lines = append(lines, strings.TrimSuffix(difference.Path()+" by "+by+": "+kept, ": "))
	}
	return lines
}

func TestCompare_SeparatesEditsFromDrift(t *testing.T) {
	replace := func(from, to string) func(string) string {
		return func(text string) string { return strings.Replace(text, from, to, 1) }
	}
	same := func(text string) string { return text }
	for name, test := range map[string]struct {
		edit, change func(string) string
		want         string
	}{
		"nobody":                                {same, same, ""},
		"the application, to a longer timeout":  {same, replace("600", "900"), "orders/redelivery.redeliverTimeout by import"},
		"the application, to a shorter timeout": {same, replace("600", "300"), "orders/redelivery.redeliverTimeout by import"},
		"the user, to a longer one":             {replace("redeliverTimeout: 10m", "redeliverTimeout: 20m"), same, "orders/redelivery.redeliverTimeout by hand: " + KeptLonger},
		"the user, to a shorter one":            {replace("redeliverTimeout: 10m", "redeliverTimeout: 5m"), same, "orders/redelivery.redeliverTimeout by hand"},
		"the user, who deleted it":              {replace("redeliverTimeout: 10m", "maxAge: 1h"), same, "orders/redelivery.redeliverTimeout by hand: " + KeptLonger},
		"both, and the user is safe":            {replace("redeliverTimeout: 10m", "redeliverTimeout: 20m"), replace("600", "900"), "orders/redelivery.redeliverTimeout by hand: " + KeptLonger},
		"both, and the application is longer":   {replace("redeliverTimeout: 10m", "redeliverTimeout: 20m"), replace("600", "1800"), "orders/redelivery.redeliverTimeout by hand"},
		"the user, who takes an inbox away":     {replace("inbox: true", "inbox: false"), same, "orders/inbox by hand"},
		"the user, who accepts it": {func(text string) string {
			return replace("annotations:\n", "annotations:\n    "+KeepAnnotation+": mail,orders/inbox\n")(replace("inbox: true", "inbox: false")(text))
		}, same, "orders/inbox by hand: " + KeptAccepted},
		"nobody knows the present timeout":      {same, replace("redeliver_timeout: 600", "redeliver_timeout: '%env(int:RT)%'"), "orders/redelivery.redeliverTimeout by import: ?"},
		"nor who takes failed messages":         {same, replace("failure_transport: failed", "failure_transport: '%env(FAILED)%'"), "orders/failureTransport by import: ?\nmail/failureTransport by import: ?\nfailed/failureTransport by import: ?"},
		"the application, with a new transport": {same, replace("            failed: '", "            more: 'amqp://h'\n            failed: '"), "more by import"},
		"the user, with a new transport": {func(text string) string {
			return strings.TrimSuffix(text, "\n") + "\n    - name: more\n      type: amqp\n"
		}, same, "more by hand: " + KeptAdded},
		"the application, which drops one": {same, replace("            mail: ", "            # mail: "), "mail by import"},
	} {
		t.Run(name, func(t *testing.T) {
			must.Equal(t, strings.Join(compareText(t, test.edit(firstImport(t)), test.change(before)), "\n"), test.want)
		})
	}
}

func TestCompare_RejectsInvalidAnnotation(t *testing.T) {
	broken := strings.Replace(firstImport(t), Annotation+": '{", Annotation+": '", 1)
	opened := must.Get(OpenManifest("inbox.yaml", []byte(broken), "")).Or(t)
	must.Get(Compare(Declaration{}, nil, "inbox.yaml", opened)).Fails(t, Annotation+" is not what import wrote")
}
