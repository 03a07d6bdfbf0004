package messenger

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestLoad_MergesBlocksInOrder(t *testing.T) {
	configuration, err := Load([]Source{
		{Name: "a.yaml", Content: []byte(`
framework:
    messenger:
        failure_transport: failed
        transports:
            orders: 'amqp://a/%2f/orders'
            mail:
                dsn: 'redis://a/mail'
                options: { queues: { a: ~ }, heartbeat: 1, stream: old }
                retry_strategy: { delay: 5, max_retries: 9 }
        buses:
            command.bus: { middleware: [one, two] }
        routing:
            App\A: [orders, mail]
when@prod:
    framework:
        messenger:
            transports:
                mail: { options: { queues: { b: ~ } }, retry_strategy: { delay: 6 } }
when@dev:
    framework: { messenger: { failure_transport: never } }
`)},
		{Name: "b.yaml", Content: []byte(`
framework:
    messenger:
        failure_transport: ~
        transports:
            orders: { inbox: { connection: ledger } }
            late: 'sync://'
        buses:
            command.bus: { middleware: three }
        routing:
            App\A: { senders: [late] }
`)},
	}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, transport := range configuration.Transports {
		names = append(names, transport.Name)
	}
	must.EqualList(t, names, []string{"orders", "mail", "late"}, "the transports")
	orders, mail := configuration.Transport("orders"), configuration.Transport("mail")
	must.Equal(t, orders.DSN.Text(), "amqp://a/%2f/orders", "the DSN of orders, once a string and then a map without dsn")
	if !orders.Inbox.IsTrue() || orders.InboxConnection.Text() != "ledger" || orders.InboxConnection.At.String() != "b.yaml:6:44" {
		t.Errorf("the inbox of orders is %+v on %+v", orders.Inbox, orders.InboxConnection)
	}
	must.EqualList(t, mail.Queues(), []string{"b"}, "the option queues is replaced as a whole:")
	must.Equal(t, mail.Setting("heartbeat").Text(), "1", "other options stay: heartbeat")
	if mail.Retry.Delay.Text() != "6" || mail.Retry.MaxRetries.Text() != "9" {
		t.Errorf("the retry strategy merges by key, but is %+v", mail.Retry)
	}
	if configuration.FailureTransport.IsSet() {
		t.Errorf("a later null unsets, but the failure transport is %q", configuration.FailureTransport.Text())
	}
	if bus := configuration.Buses[0]; len(bus.Middleware) != 1 || bus.Has("three") == nil {
		t.Errorf("middleware is replaced as a whole, but is %+v", bus.Middleware)
	}
	if senders := configuration.Routes[0].Senders; len(senders) != 1 || senders[0].Text() != "late" {
		t.Errorf("senders are replaced as a whole, but are %+v", senders)
	}
}

func TestLoad_DeclaredAndEnabled(t *testing.T) {
	for content, want := range map[string]struct{ declared, enabled bool }{
		"messenger: false":                             {true, false},
		"messenger: true":                              {true, true},
		"messenger: ~":                                 {true, true},
		"messenger: { enabled: false }":                {true, false},
		"messenger: { transports: {} }":                {true, true},
		"secret: x":                                    {false, true},
		"messenger: { identity-stamps: true }":         {true, true},
		"messenger: { transports: { a-b: 'sync://' }}": {true, true},
	} {
		configuration := load(t, "framework: { "+content+" }")
		if configuration.Declared != want.declared || configuration.Enabled != want.enabled {
			t.Errorf("%s: declared %t, enabled %t", content, configuration.Declared, configuration.Enabled)
		}
	}
}

func TestNormalize_ReplacesDashes(t *testing.T) {
	got := normalize([]Entry{{Key: "max-retries"}, {Key: "a-b_c"}, {Key: "x-y"}, {Key: "x_y"}})
	var keys []string
	for _, entry := range got {
		keys = append(keys, entry.Key)
	}
	must.EqualList(t, keys, []string{"max_retries", "a-b_c", "x-y", "x_y"})
}

func TestLoad_ResolvesParametersAndVariables(t *testing.T) {
	const parameters = `
parameters:
    dsn: 'redis://%host%/events'
    host: redis
    percent: '100%%'
    number: 7
    list: [1]
    env(WITH_DEFAULT): 'amqp://default'
    env(NULL): ~
    env(IN_PROJECT): 'doctrine://%kernel.project_dir%/x'
    nested: '%dsn%?stream=%env(STREAM)%'
`
	for value, want := range map[string]string{
		"%dsn%":                               "redis://redis/events",
		"x%percent%":                          "x100%",
		"%%env(A)%%":                          "%env(A)%",
		"%unknown%":                           "%unknown%",
		"%kernel.project_dir%/x":              "%kernel.project_dir%/x",
		"%env(GIVEN)%":                        "given",
		"%env(MISSING)%":                      "%env(MISSING)%",
		"%env(WITH_DEFAULT)%":                 "amqp://default",
		"a%env(GIVEN)%b%env(MISSING)%c":       "agivenb%env(MISSING)%c",
		"%env(int:FIVE)%":                     "5",
		"%env(float:HALF)%":                   "0.5",
		"%env(bool:FIVE)%":                    "true",
		"%env(not:bool:FIVE)%":                "false",
		"%env(trim:SPACED)%":                  "x y",
		"%env(urlencode:SPACED)%":             "%20x%20y%20",
		"%env(string:trim:SPACED)%":           "x y",
		"%env(base64:ENCODED)%":               "hello",
		"%env(int:MISSING)%":                  "%env(int:MISSING)%",
		"%env(file:GIVEN)%":                   "%env(file:GIVEN)%",
		"%env(require:GIVEN)%":                "%env(require:GIVEN)%",
		"%env(key:a:json:MISSING)%":           "%env(key:a:json:MISSING)%",
		"%env(key:a:json:JSON)%":              "redis://%host%/x",
		"%env(resolve:TEMPLATE)%":             "redis://redis/prod?a=%env(MISSING)%",
		"%env(resolve:key:a:json:JSON)%":      "redis://redis/x",
		"%env(resolve:IN_PROJECT)%":           "doctrine://%kernel.project_dir%/x",
		"%env(default:host:file:MISSING)%":    "redis",
		"%env(default:host:key:b:json:JSON)%": "redis",
		"%env(default:unknown:EMPTY)%":        "%unknown%",
		"%env(default:host:MISSING)%":         "redis",
		"%env(default:host:GIVEN)%":           "given",
		"%env(default:host:EMPTY)%":           "redis",
		"%env(default:host:int:MISSING)%":     "redis",
		"%nested%":                            "redis://redis/events?stream=%env(STREAM)%",
		"%env(SCHEME)%://x?a=%env(int:FIVE)%": "%env(SCHEME)%://x?a=5",
	} {
		configuration, err := Load([]Source{
			{
				Name: "m.yaml",
				Content: []byte(parameters + "framework: { messenger: { transports: { a: { dsn: 'x', options: { x: '" +
					value + "' } } } } }"),
			},
		}, Options{
			Variables: map[string]string{"GIVEN": "given", "FIVE": "5", "HALF": "0.5", "EMPTY": "", "SPACED": " x y ",
				"ENCODED": "aGVsbG8=",
				"JSON":    `{"a": "redis://%host%/x"}`, "TEMPLATE": "redis://%host%/%kernel.environment%?a=%env(MISSING)%"},
		})
		if err != nil {
			t.Errorf("%s: %v", value, err)
			continue
		}
		must.Equal(t, configuration.Transports[0].Setting("x").Value.String(), want, value)
	}
}

func TestLoad_IgnoresProcessEnvironment(t *testing.T) {
	t.Setenv("MESSENGER_TRANSPORT_DSN", "amqp://of-this-process")
	configuration := load(t, "framework: { messenger: { transports: { a: '%env(MESSENGER_TRANSPORT_DSN)%' } } }")
	if got := configuration.Transports[0].DSN; !got.IsUnknown() ||
		!slices.Equal(got.Value.Variables(), []string{"MESSENGER_TRANSPORT_DSN"}) {
		t.Errorf("the DSN is %+v", got)
	}
}

func TestLoad_RecordsDefaultPositions(t *testing.T) {
	configuration := load(t,
		"parameters:\n  env(A): 'sync://'\n  dsn: 'sync://'\nframework: { messenger: { transports: { a: '%env(A)%', "+
			"b: '%env(string:default:dsn:B)%', c: '%env(string:default::C)%' } } }")
	must.EqualList(t, slices.Sorted(maps.Keys(configuration.DefaultedVariables)), []string{"A", "B"})
	must.Equal(t, configuration.DefaultedVariables["A"].String(), "m.yaml:2:11", "the default of A is at")
	if dsn := configuration.Transport("c").DSN; !dsn.IsUnknown() {
		t.Errorf("a variable without a default of its own is %q", dsn.Text())
	}
}

func TestLoad_RejectsInvalidParameters(t *testing.T) {
	growing := "parameters:\n  p0: 'xxxxxxxxxx'\n"
	for i := 1; i < 30; i++ {
		growing += fmt.Sprintf("  p%d: '%%p%d%%%%p%d%%'\n", i, i-1, i-1)
	}
	for name, test := range map[string]struct{ yaml, want string }{
		"a percent sign": {
			"framework: { messenger: { transports: { t: 'amqp://h/%2f/x?a=%env(A)%' } } }",
			"m.yaml:1:44: Symfony reads text between two percent signs as a parameter",
		},
		"cycle": {"parameters: { a: '%b%', b: '%a%' }\nframework: { messenger: { transports: { t: '%a%' } } }", "refers to itself"},
		"a list inside text": {
			"parameters: { a: [1] }\nframework: { messenger: { transports: { t: 'x%a%' } } }",
			"%a% is a list, which cannot be embedded in a string",
		},
		"exponential growth": {growing + "framework: { messenger: { transports: { t: '%p29%' } } }", "expands to more than 64 KiB"},
		"default without a variable": {
			"framework: { messenger: { transports: { t: '%env(default:a)%' } } }", "must be %env(default:PARAMETER:VARIABLE)%",
		},
		"too many processors": {
			"framework: { messenger: { transports: { t: '%env(" + strings.Repeat("trim:", 40) + "A)%' } } }",
			"chains more than 32 processors",
		},
	} {
		t.Run(name, func(t *testing.T) {
			must.Say(t, loadError(t, test.yaml), test.want)
		})
	}
}

func TestLoad_OmitsPasswordsFromErrors(t *testing.T) {
	if got := loadError(t,
		"framework: { messenger: { transports: { t: 'amqp://u:p%40hidden@h/%2f/x' } } }"); strings.Contains(got, "hidden") {
		t.Error(got)
	}
}

func TestField_Duration(t *testing.T) {
	for _, test := range []struct {
		text string
		unit time.Duration
		want time.Duration
		ok   bool
	}{
		{"3600", time.Second, time.Hour, true},
		{"60000", time.Millisecond, time.Minute, true},
		{"0.5", time.Second, 500 * time.Millisecond, true},
		{"0", time.Second, 0, true},
		{"-1", time.Second, 0, false},
		{"x", time.Second, 0, false},
		{"NaN", time.Second, 0, false},
		{"1e300", time.Second, 0, false},
		{"9223372036854775807", time.Second, 0, false},
		{"9223372036", time.Second, 9223372036 * time.Second, true},
	} {
		field := Field{Key: "k", Kind: Text, Value: literal(test.text)}
		if got, ok := field.Duration(test.unit); got != test.want || ok != test.ok {
			t.Errorf("%s * %s is %s, %t; want %s, %t", test.text, test.unit, got, ok, test.want, test.ok)
		}
	}
}

func TestDoctrine_ConnectionOf(t *testing.T) {
	configuration := load(t, `
doctrine:
    dbal: { default_connection: main }
    orm:
        default_entity_manager: app
        entity_managers: { app: { connection: main }, books: { connection: ledger }, plain: ~ }
`)
	for manager, want := range map[string]string{"": "main", "app": "main", "books": "ledger", "plain": "main"} {
		if got, known := configuration.Doctrine.ConnectionOf(manager); got != want || !known {
			t.Errorf("the connection of %q is %q, %t; want %q", manager, got, known, want)
		}
	}
	if _, known := configuration.Doctrine.ConnectionOf("nowhere"); known {
		t.Error("the connection of an undeclared manager is known")
	}
}

func TestLoad_ReadsBothRootKeys(t *testing.T) {
	framework := Source{
		Name:    "framework.yaml",
		Content: []byte("framework: { messenger: { transports: { orders: 'amqp://a' }, failure_transport: failed } }"),
	}
	root := Source{
		Name:    "root.yaml",
		Content: []byte("messenger: { transports: { orders: { inbox: true }, failed: 'doctrine://default' }, failure_transport: ~ }"),
	}
	both := Source{Name: "both.yaml", Content: slices.Concat(root.Content, []byte("\n"), framework.Content)}
	when := Source{
		Name: "when.yaml",
		Content: []byte("when@prod: { messenger: { transports: { orders: { inbox: true }, " +
			"failed: 'doctrine://default' }, failure_transport: ~ } }"),
	}
	other := Source{
		Name:    "other.yaml",
		Content: []byte("when@dev: { messenger: { transports: { orders: { inbox: true } } } }\ntwig: { x: y }"),
	}
	for name, test := range map[string]struct {
		sources []Source
		unused  []string
	}{
		"the root key last":      {sources: []Source{framework, root}},
		"the root key first":     {sources: []Source{root, framework}},
		"in one file":            {sources: []Source{both}},
		"in a when@ block":       {sources: []Source{framework, when}},
		"with an unrelated file": {sources: []Source{framework, other, root}, unused: []string{"other.yaml"}},
	} {
		t.Run(name, func(t *testing.T) {
			configuration := must.Get(Load(test.sources, Options{})).Or(t)
			orders := configuration.Transport("orders")
			if orders == nil || orders.DSN.Text() != "amqp://a" || !orders.Inbox.IsTrue() {
				t.Fatalf("the transport is %+v", orders)
			}
			if configuration.Transport("failed") == nil || configuration.FailureTransport.IsSet() {
				t.Errorf("the root key does not take precedence: the failure transport is %+v", configuration.FailureTransport)
			}
			must.EqualList(t, configuration.Unused, test.unused, "unused")
		})
	}
}

// A variable is reported only if it was not provided and its default is known.
func TestLoad_ReportsDefaultedVariables(t *testing.T) {
	for value, want := range map[string]string{
		"%env(WITH_DEFAULT)%":               "WITH_DEFAULT",
		"%env(default:host:MISSING)%":       "MISSING",
		"%env(default::MISSING)%":           "",
		"%env(default:host:int:MISSING)%":   "MISSING",
		"%env(default:host:EMPTY)%":         "",
		"%env(default:host:GIVEN)%":         "",
		"%env(default:unknown:MISSING)%":    "",
		"%env(default:host:file:GIVEN)%":    "",
		"%env(default:host:const:MISSING)%": "MISSING",
		"%env(GIVEN)%":                      "",
		"%env(MISSING)%":                    "",
	} {
		configuration, err := Load([]Source{
			{
				Name: "m.yaml",
				Content: []byte("parameters: { host: redis, env(WITH_DEFAULT): a, env(GIVEN): b }\n" +
					"framework: { messenger: { transports: { a: { options: { x: '" + value + "' } } } } }"),
			},
		}, Options{
			Variables: map[string]string{"GIVEN": "given", "EMPTY": ""},
		})
		if err != nil {
			t.Errorf("%s: %v", value, err)
			continue
		}
		if got := strings.Join(configuration.VariableNames(), ","); got != want {
			t.Errorf("%s: defaulted variables are %q, want %q", value, got, want)
		}
	}
}
