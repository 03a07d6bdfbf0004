package corpus

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/tools/txtar"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/internal/symfony/importer"
	"github.com/messaginginbox/operator/internal/symfony/lint"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
	"github.com/messaginginbox/operator/internal/symfony/project"
	"github.com/messaginginbox/operator/test/support/must"
)

// truth holds the settings of an application's compiled container.
type truth struct {
	RealEnvironment   map[string]string `json:"real_environment"`
	Transports        map[string]trueTransport
	Buses             map[string][]struct{ ID string }
	DefaultBus        string `json:"default_bus"`
	DefaultConnection string `json:"default_connection"`
	Connections       map[string]struct{ DBName string }
}

type trueTransport struct {
	FailureTransport string `json:"failure_transport"`
	Retry            struct {
		MaxRetries                              int32
		DelayMilliseconds, MaxDelayMilliseconds int64
		Multiplier, Jitter                      json.Number
	}
	Inbox struct {
		Enabled    bool
		Connection string
		Table      string `json:"table_name"`
		Retention  time.Duration
	}
	Doctrine struct {
		Connection           string
		Table                string        `json:"table_name"`
		Queue                string        `json:"queue_name"`
		RedeliverTimeout     json.Number   `json:"redeliver_timeout"`
		CheckDelayedInterval time.Duration `json:"check_delayed_interval"`
	}
}

// inexact lists the inputs that cannot show the truth, with the advice that import must give when it
// refuses them or suspends pruning.
var inexact = map[string]string{
	"php-messenger/files":              "debug:config messenger --env=prod",
	"php-doctrine-prod-override/files": "debug:config doctrine --env=prod",
	"php-doctrine-prod-override/dump":  "debug:config doctrine --env=prod",
	"sync-in-dotenv-with-suffix/files": "--set-env MESSENGER_TRANSPORT_DSN=",
	"sync-in-dotenv-with-suffix/dump":  "--set-env MESSENGER_TRANSPORT_DSN=",
}

// Each archive is an application that was compiled by Symfony 7.4 and DoctrineBundle 3.4, with the keys
// inbox and identity_stamps added. It includes the real dump.txt and the container's truth.json.
func TestImport_MatchesCompiledContainer(t *testing.T) {
	files := must.Get(filepath.Glob("testdata/configurations/*.txtar")).Or(t)
	must.Equal(t, len(files) >= 14, true, "the applications exist")
	for _, file := range files {
		archive, dir := must.Get(txtar.ParseFile(file)).Or(t), t.TempDir()
		must.Succeed(t, os.CopyFS(dir, must.Get(txtar.FS(archive)).Or(t)))
		var want truth
		must.Succeed(t, json.Unmarshal([]byte(section(t, archive, "truth.json")), &want))
		for kind, named := range map[string][]string{"files": nil, "dump": {filepath.Join(dir, "dump.txt")}} {
			name := strings.TrimSuffix(filepath.Base(file), ".txtar") + "/" + kind
			t.Run(name, func(t *testing.T) {
				input := project.Input{Dir: dir, Files: named, Environment: "prod"}
				if advice, ok := inexact[name]; ok {
					must.Contain(t, refusalOrPause(t, input), advice)
					if len(want.RealEnvironment) == 0 {
						return
					}
				}
				for variable, value := range want.RealEnvironment {
					input.Variables = append(input.Variables, variable+"="+value)
				}
				config := must.Get(project.Load(t.Context(), input)).Or(t)
				want.checkManifest(t, config, section(t, archive, ".env"))
				want.checkLint(t, config)
			})
		}
	}
}

// refusalOrPause returns the error of a failed import, or the messages of one that suspends pruning.
func refusalOrPause(t *testing.T, input project.Input) string {
	t.Helper()
	config, err := project.Load(t.Context(), input)
	if err != nil {
		return err.Error()
	}
	result, err := importer.Import(config, importer.Options{})
	if err != nil {
		return err.Error()
	}
	must.Equal(t, specOf(t, result).Pruning.Suspend, true, "pruning is suspended")
	return strings.Join(append(result.Todos(), result.Notes()), "\n")
}

func specOf(t *testing.T, result *importer.Result) v1alpha1.MessagingInboxSpec {
	t.Helper()
	return must.Get(manifest.Parse("inbox.yaml", must.Get(result.Manifest()).Or(t))).Or(t)[0].Spec
}

func (want truth) checkManifest(t *testing.T, config *messenger.Configuration, dotenv string) {
	t.Helper()
	spec := specOf(t, must.Get(importer.Import(config, importer.Options{Secret: "env"})).Or(t))
	must.Equal(t, spec.Pruning.Suspend, false, "pruning is suspended")
	must.Equal(t, len(spec.Transports), len(want.Transports), "transports")

	// The Secret holds the application's variables, so its key selects the database.
	inbox := want.Transports[string(spec.Transports[0].Name)].Inbox
	connection := cmp.Or(inbox.Connection, want.DefaultConnection)
	_, rest, _ := strings.Cut(dotenv, "\n"+cmp.Or(spec.Database.SecretRef.Key, "DATABASE_URL")+`="`)
	address, _, _ := strings.Cut(rest, `"`)
	must.Equal(t, must.Get(url.Parse(address)).Or(t).Path, "/"+want.Connections[connection].DBName, "database")
	must.Equal(t, string(spec.Table.Name), inbox.Table)
	must.Equal(t, spec.Retention.GetApplicationPeriod(), inbox.Retention*time.Second)

	for _, got := range spec.Transports {
		want.Transports[string(got.Name)].check(t, got, connection)
	}
}

// check compares a transport. An absent field has the default that the API documents.
func (want trueTransport) check(t *testing.T, got v1alpha1.Transport, inboxConnection string) {
	t.Helper()
	must.Equal(t, got.Type, v1alpha1.TransportDoctrine, got.Name)
	must.Equal(t, got.HasInbox(), want.Inbox.Enabled, got.Name, "inbox")
	must.Equal(t, string(cmp.Or(got.FailureTransport, got.Name)), want.FailureTransport, got.Name)
	must.Equal(t, got.Queue.Name, want.Doctrine.Queue, got.Name)
	must.Equal(t, cmp.Or(string(got.Queue.Table), "messenger_messages"), want.Doctrine.Table, got.Name)
	must.Equal(t, got.Queue.SecretRef != nil, want.Doctrine.Connection != inboxConnection, got.Name, "has its own Secret")

	settings := cmp.Or(got.Redelivery, &v1alpha1.TransportRedelivery{})
	timeout := must.Get(time.ParseDuration(want.Doctrine.RedeliverTimeout.String() + "s")).Or(t)
	must.Equal(t, durationOr(settings.RedeliverTimeout, time.Hour), timeout, got.Name)
	must.Equal(t, durationOr(settings.CheckDelayedInterval, time.Minute),
		want.Doctrine.CheckDelayedInterval*time.Millisecond, got.Name)

	retry := cmp.Or(settings.RetryStrategy, &v1alpha1.RetryStrategy{})
	must.Equal(t, *cmp.Or(retry.MaxRetries, new(int32(3))), want.Retry.MaxRetries, got.Name, "retries")
	must.Equal(t, durationOr(retry.Delay, time.Second), time.Duration(want.Retry.DelayMilliseconds)*time.Millisecond, got.Name)
	must.Equal(t, durationOr(retry.MaxDelay, 0), time.Duration(want.Retry.MaxDelayMilliseconds)*time.Millisecond, got.Name)
	must.Equal(t, numberOr(retry.Multiplier, "2"), want.Retry.Multiplier, got.Name)
	must.Equal(t, numberOr(retry.Jitter, "0.1"), want.Retry.Jitter, got.Name)
}

func durationOr(value *v1alpha1.Duration, fallback time.Duration) time.Duration {
	if value == nil {
		return fallback
	}
	return value.Duration.Duration
}

func numberOr[T any](value *T, fallback json.Number) json.Number {
	if value == nil {
		return fallback
	}
	return json.Number(fmt.Sprint(value))
}

// checkLint compares the findings about the transaction. In every application, a transaction is on
// the inbox's connection.
func (want truth) checkLint(t *testing.T, config *messenger.Configuration) {
	t.Helper()
	report := must.Get(lint.Run(config, nil, nil)).Or(t).String()
	hasTransaction := slices.Contains(want.Buses[want.DefaultBus], struct{ ID string }{messenger.ORMTransaction})
	must.Equal(t, strings.Contains(report, "[inbox-without-transaction]"), !hasTransaction, report)
	must.Equal(t, strings.Contains(report, "[inbox-on-another-connection]"), false, report)
	must.Equal(t, strings.Contains(report, "[connection-unknown]"), false, report)
}
