// Package importer converts a Symfony Messenger configuration into a MessagingInbox manifest, and
// compares the two. It never guesses. An unknown value is an error that says how to provide it, and
// a fact that no configuration contains becomes a TODO.
package importer

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/credentials"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// DefaultName is the default name of the resource.
const DefaultName = "messenger-inbox"

// Options holds the settings that the configuration lacks. All are optional.
type Options struct {
	Name, Namespace string
	// Secret and SecretKey name an existing Secret with the database's credentials.
	Secret, SecretKey string
	// Transport selects the inbox that this transport uses. It is required if there are several.
	Transport string
}

// Result is an imported resource.
type Result struct {
	// Spec is the validated and defaulted spec.
	Spec *v1alpha1.MessagingInboxSpec
	// Unsupported is set if the operator cannot manage the inbox's database.
	Unsupported error

	config  *messenger.Configuration
	options Options
	inbox   messenger.Inbox
	// shared holds the fields directly under spec.
	shared     section
	transports []*section
	secrets    []secret
	problems   Problems
	notes      []string
	// advice is the comment above spec.
	advice string
	// periodComment is the comment at the end of spec.retention, if any.
	periodComment string
}

// section holds the fields of the spec or of one transport.
type section struct {
	name   string
	fields []field
	todos  []string
	// required is the path of a field without which the manifest must not be applied, if any.
	required string
	// url describes the URL of a transport's queue. It is empty if none is needed.
	url string
}

type field struct {
	path string
	// The manifest omits a value that equals fallback, the operator's default.
	value, fallback any
	match           matcher
}

func (s *section) set(path string, value, fallback any, match matcher) {
	s.fields = append(s.fields, field{path, value, fallback, match})
}

// Problem is a value that prevents an import.
type Problem struct {
	Value   messenger.Value
	Message string
	cause   problemCause
}

// problemCause identifies duplicate problems. An invalid value sets key and reason, and an unknown value sets
// missingVariables. Values that are unknown for any other reason share the zero cause.
type problemCause struct{ key, reason, missingVariables string }

// Problems is the error for unknown and invalid values.
type Problems []Problem

func (p Problems) Error() string {
	lines := make([]string, len(p))
	for i, problem := range p {
		lines[i] = problem.Value.At.String() + ": " + problem.Message
	}
	return strings.Join(lines, "\n")
}

// reject records a problem with a value. If the value is unknown, the message says how to provide it.
// Otherwise the message is the value's key followed by reason. Each cause is reported once.
func (r *Result) reject(value messenger.Value, reason string) {
	message := value.Key + " " + reason
	cause := problemCause{key: value.Key, reason: reason}
	if value.IsUnknown() {
		cause = problemCause{missingVariables: strings.Join(value.MissingVariables(), " ")}
		advice := r.config.Advice(value)
		if cause.missingVariables == "" { // An unread file may define the value.
			advice = cmp.Or(r.config.UnreadWarning(), advice)
		}
		message = value.Key + " is unknown. " + advice
	}
	if !slices.ContainsFunc(r.problems, func(p Problem) bool { return p.cause == cause }) {
		r.problems = append(r.problems, Problem{Value: value, Message: message, cause: cause})
	}
}

func (r *Result) note(format string, args ...any) {
	r.notes = append(r.notes, fmt.Sprintf(format, args...))
}

// Import builds the resource for one inbox of the configuration.
func Import(config *messenger.Configuration, options Options) (*Result, error) {
	options.Name = cmp.Or(options.Name, DefaultName)
	if err := checkNames(options); err != nil {
		return nil, err
	}
	if options.SecretKey != "" && options.Secret == "" {
		return nil, errors.New("--secret-key needs --secret")
	}
	inbox, err := chooseInbox(config, options.Transport)
	if err != nil {
		return nil, err
	}
	r := &Result{config: config, options: options, inbox: inbox}
	r.importDatabase()
	r.importTable()
	r.importRetention()
	r.importMigrationPolicy()
	for _, t := range config.Transports {
		r.transports = append(r.transports, r.importTransport(t))
	}
	if len(r.problems) > 0 {
		err = errors.Join(r.Unsupported, r.problems)
		if len(config.Unset) > 0 {
			err = fmt.Errorf("%w\n%s", err, r.unsetNote())
		}
		return nil, err
	}
	r.importDiscards()
	content, err := r.Manifest()
	if err != nil {
		return nil, err
	}
	parsed, err := manifest.Parse("the imported manifest", content)
	if err != nil {
		return nil, err
	}
	r.Spec = &parsed[0].Spec
	r.skipUnrelatedDatabases()
	r.addTodos()
	r.offerPeriod()
	r.noteAssumptions()
	return r, nil
}

// Inboxes returns the first transport of each inbox. If no transport has an inbox, it returns the
// first transport, whose Inbox holds the defaults.
func Inboxes(config *messenger.Configuration) []*messenger.Transport {
	var first []*messenger.Transport
	for _, t := range config.Transports {
		if t.HasInbox && !slices.ContainsFunc(first, func(other *messenger.Transport) bool { return other.Inbox == t.Inbox }) {
			first = append(first, t)
		}
	}
	if len(first) == 0 {
		return config.Transports[:1]
	}
	return first
}

func chooseInbox(config *messenger.Configuration, transport string) (messenger.Inbox, error) {
	if t := config.Transport(transport); t != nil {
		return t.Inbox, nil
	}
	if transport != "" {
		return messenger.Inbox{}, errors.New("--transport must name a configured transport")
	}
	inboxes := Inboxes(config)
	if len(inboxes) > 1 {
		return messenger.Inbox{}, fmt.Errorf("transports %q and %q use different inbox tables: "+
			"import each table with --transport and its own --name", inboxes[0].Name, inboxes[1].Name)
	}
	return inboxes[0].Inbox, nil
}

func (r *Result) covers(t *messenger.Transport) bool { return t.HasInbox && t.Inbox == r.inbox }

func (r *Result) importDatabase() {
	variable := r.config.Doctrine.URLVariable(r.inbox.Connection)
	if other := r.config.Doctrine.OtherDatabase(r.inbox.Connection); other != "" {
		r.Unsupported = fmt.Errorf("connection %q uses %s, but only PostgreSQL is supported; "+
			"inbox lint and inbox window still apply", r.inbox.Connection, other)
		if variable != "" {
			r.Unsupported = fmt.Errorf("%w. If production differs, pass --set-env %s=postgresql://db", r.Unsupported, variable)
		}
		r.shared.set("suspend", true, false, nil)
	}
	name := r.options.Secret
	key := r.options.SecretKey
	needsKey := key == "" && variable != runconfig.ApplicationURLVariable
	switch {
	case name == "":
		name = r.secretFor("database", "", r.databaseURL())
		if needsKey {
			key = credentials.KeyURL // Without a key, the CLI would fall back to DATABASE_URL.
		}
	case needsKey && variable != "":
		key = variable // By default the operator would read DATABASE_URL, which is another database.
	case needsKey:
		r.note("The input shows no variable with the URL of connection %q, so the operator reads the default keys of Secret %s, "+
			"such as DATABASE_URL. If they are for another database, pass --secret-key.", r.inbox.Connection, name)
	}
	r.shared.set("database.secretRef.name", name, "", nil)
	r.shared.set("database.secretRef.key", key, "", nil)
}

// databaseURL describes the URL of the inbox's database.
func (r *Result) databaseURL() string { return "the URL of Doctrine connection " + r.inbox.Connection }

// tableName matches an unquoted table name with an optional schema.
var tableName = regexp.MustCompile(`^(?:([a-z_][a-z0-9_$]*)\.)?([a-z_][a-z0-9_$]*)$`)

const notTableName = "is not a plain table name. Write the manifest manually."

// importTable imports the table's schema and name.
func (r *Result) importTable() {
	first := slices.IndexFunc(r.config.Transports, r.covers)
	if first < 0 {
		r.note("No transport has an inbox, so the manifest protects nothing yet. Import again once the inbox is on.")
		return
	}
	name := tableName.FindStringSubmatch(r.inbox.Table)
	if name == nil {
		r.reject(r.config.Transports[first].Get("inbox", "table_name"), notTableName)
		return
	}
	if name[1] != "" {
		r.shared.set("database.schema", name[1], "", equal)
	}
	r.shared.set("table.name", name[2], messenger.DefaultInboxTable, equal)
}

// importMigrationPolicy leaves the table to Doctrine migrations. If the operator created it first, the
// application's next migration would fail on its CREATE TABLE.
func (r *Result) importMigrationPolicy() {
	switch migrations := r.config.Doctrine.Migrations; {
	case migrations == nil:
		r.note("The operator or inbox migrate creates the inbox table. If the application uses Doctrine migrations, " +
			"pass --project or set spec.migration.policy to Verify.")
	case *migrations:
		r.shared.set("migration.policy", string(v1alpha1.MigrationPolicyVerify), "", nil)
		r.note("The application uses Doctrine migrations, so spec.migration.policy is Verify. " +
			"Create the inbox table in a migration.")
	}
}

// WithoutFailureTransport checks t and its outbox, and returns the ones that have no failure
// transport and so would discard a failed message.
func WithoutFailureTransport(config *messenger.Configuration, t *messenger.Transport) []*messenger.Transport {
	return slices.DeleteFunc([]*messenger.Transport{t, config.Transport(t.Outbox.Text())}, func(hop *messenger.Transport) bool {
		return hop == nil || !hop.Type.HasBroker() || hop.FailureTransport.IsSet()
	})
}

// importDiscards sets discardsFailedMessages if a transport of the inbox has no failure transport.
// Only debug:config output can prove that, so for plain files it adds a TODO instead.
func (r *Result) importDiscards() {
	for _, t := range r.config.Transports {
		hops := WithoutFailureTransport(r.config, t)
		switch {
		case !r.covers(t) || len(hops) == 0:
			continue
		case r.config.Complete:
			r.shared.set("discardsFailedMessages", true, false, nil)
		default:
			r.shared.todos = append(r.shared.todos, fmt.Sprintf(
				"The files show no failure transport for %q. If no bundle adds one, set spec.discardsFailedMessages: true.", hops[0].Name))
		}
		return
	}
}

func (r *Result) noteAssumptions() {
	for _, name := range policy.UnusedFailureTransports(r.Spec) {
		if !r.isBeingDrained(r.config.Transport(name)) {
			r.note("The input shows no transport that sends its failed messages to %[1]q. Set failure_transport: %[1]s.", name)
		}
	}
	if warning := r.config.AssumedWarning(); warning != "" {
		r.note("%s", warning)
	}
	if len(r.config.Unset) > 0 {
		r.note("%s", r.unsetNote())
	}
	if !r.config.Doctrine.Declared && len(r.config.Doctrine.Unread) == 0 {
		r.note(`No Doctrine settings were read, so connection %q is assumed to hold the inbox. `+
			`To verify that, add --console, or also pass doctrine.yaml or the output of "bin/console debug:config doctrine".`, r.inbox.Connection)
	}
	r.noteBundles()
}

// noteBundles asks for a dump if the input consists of single files. The TODO for unread files
// already does that. For a whole project the note is omitted, because bundles rarely add Messenger settings.
func (r *Result) noteBundles() {
	hasProject := r.config.Code.Searched
	if r.config.Complete || hasProject || len(r.config.Unread) > 0 {
		return
	}
	r.note("Files do not show the settings that bundles add. %s", r.config.DumpAdvice())
}

func (r *Result) unsetNote() string {
	return "The .env files refer to variables that nothing sets: " + strings.Join(r.config.Unset, ", ") +
		". Pass --set-env if production sets them."
}
