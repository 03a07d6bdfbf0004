// Package messenger reads the configuration of Symfony Messenger. The reliable input is a dump: the
// output of bin/console debug:config. Ordinary YAML files work too, but cannot show what bundles and
// PHP add. The package does not validate like Symfony. It refuses unusual syntax, and marks values
// that it cannot resolve as unknown.
package messenger

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// Options configures Load.
type Options struct {
	// Environment selects the when@ blocks. The default is prod.
	Environment string
	// Variables holds the environment variables that the user gave. They override Dotenv, the
	// variables from the project's .env files. The process environment is never read.
	Variables, Dotenv map[string]string
	// Project holds the files of the application's directory. They are loaded before the sources.
	Project []Source
	// Unread names the project files that the caller could not read.
	Unread []string
	// Migrations reports whether the application's directory shows Doctrine migrations. It is nil
	// without a directory.
	Migrations *bool
	// Code is the result of searching the application's PHP files. It is empty without a directory.
	Code Code
	// Import returns the files that a resource in the named file refers to, and false if it cannot
	// read all of them. If nil, no import is read.
	Import func(from, resource string, optional bool) ([]Source, bool)

	// unset holds, for each variable, its references that nothing sets.
	unset map[string]map[string]bool
}

var (
	messengerSection = regexp.MustCompile(`\bmessenger['"]?\s*:`)
	otherSection     = regexp.MustCompile(`\b(?:imports|parameters|doctrine|doctrine_migrations|` + InboxTransaction + `)['"]?\s*:`)
	doctrineFile     = regexp.MustCompile(`(?:^|[/\\])doctrine\.\w+$`)
)

// Load merges the sources in order. If one is a dump, the other files contribute only parameters,
// Doctrine settings and the service InboxTransaction.
func Load(sources []Source, options Options) (*Configuration, error) {
	config := &Configuration{Environment: cmp.Or(options.Environment, "prod"), Unread: slices.Clone(options.Unread)}
	config.Doctrine.Migrations = options.Migrations
	config.Code = options.Code
	l := &loader{config: config, options: options, resolver: resolver{
		parameters: map[string]Value{"kernel.environment": textValue(config.Environment)},
		given:      options.Variables, dotenv: options.Dotenv, assumed: map[string]bool{}, used: map[string]bool{},
	}}
	for _, source := range options.Project {
		l.readProjectFile(source)
	}
	for _, source := range sources {
		if err := l.readNamedFile(source); err != nil {
			return nil, err
		}
	}
	slices.Sort(config.Unread)
	config.Unread = slices.Compact(config.Unread)
	if !l.doctrineDump.IsSet() {
		config.Doctrine.Unread = slices.DeleteFunc(slices.Clone(config.Unread), func(name string) bool {
			return !doctrineFile.MatchString(name)
		})
	}
	err := l.mergeMessenger()
	config.Assumed = slices.Sorted(maps.Keys(l.assumed))
	unset := map[string]bool{}
	for name := range l.used {
		maps.Copy(unset, options.unset[name])
	}
	config.Unset = slices.Sorted(maps.Keys(unset))
	l.mergeDoctrine()
	if l.size > maxExpansion {
		return nil, fmt.Errorf("the parameters expand to more than %d MiB", maxExpansion>>20)
	}
	if err != nil {
		return nil, err
	}
	return config, errors.Join(config.readTransports(), config.readBuses())
}

// loader collects the blocks of all files first, since a parameter may be defined after its use.
type loader struct {
	resolver
	config  *Configuration
	options Options

	dump, doctrineDump             Value
	framework, messenger, doctrine []Value
	// parseErr is the first error in a project file that configures Messenger.
	parseErr error
	// importing is the stack of files being read.
	importing []string
}

func (l *loader) readNamedFile(source Source) error {
	root, err := ParseYAML(source)
	if err != nil {
		return fmt.Errorf("%w. %s", err, l.config.DumpAdvice())
	}
	// The root of a dump depends on the arguments of debug:config.
	for _, block := range []Value{root, root.Get("messenger"), root.Get("framework", "messenger")} {
		if isDump(block) {
			l.dump = block
			return nil
		}
	}
	if isDoctrineDump(root.Get("doctrine")) {
		l.doctrineDump = root.Get("doctrine")
	}
	// A failed debug:config prints an error message. Ignoring it would silently fall back to the
	// project's YAML files, which may be incomplete.
	if isProse(root) {
		return fmt.Errorf("%s looks like an error message, not configuration: check the command that wrote it", source.Name)
	}
	l.collect(root)
	return nil
}

// isProse recognizes an error message that happens to be valid YAML, such as "In Kernel.php line 3: ...".
func isProse(root Value) bool {
	return root.kind == textKind ||
		slices.ContainsFunc(root.children, func(section Value) bool { return strings.Contains(section.name, " ") })
}

// isDump recognizes debug:config output by the defaults that Symfony fills in. It does not rely on
// the heading "Current configuration for", which --format=yaml omits and truncated output still has.
func isDump(block Value) bool {
	transports := block.Get("transports").children
	return block.has("failure_transport", "default_bus", "buses", "serializer") && len(transports) > 0 &&
		!slices.ContainsFunc(transports, func(t Value) bool {
			return !t.has("failure_transport", "options", "serializer") || !t.Get("retry_strategy").has("service", "delay")
		})
}

// isDoctrineDump is like isDump, for the doctrine section.
func isDoctrineDump(block Value) bool {
	connections := block.Get("dbal", "connections").children
	return len(connections) > 0 && !slices.ContainsFunc(connections, func(c Value) bool {
		return !c.has("driver", "logging", "profiling", "options", "mapping_types")
	})
}

func (l *loader) readProjectFile(source Source) {
	configuresMessenger := messengerSection.Match(source.Content)
	if !configuresMessenger && !otherSection.Match(source.Content) {
		return // Files such as security.yaml often use syntax that only Symfony accepts.
	}
	root, err := ParseYAML(source)
	switch {
	case err != nil && configuresMessenger:
		l.parseErr = cmp.Or(l.parseErr, err)
	case err != nil || slices.Contains(l.importing, source.Name):
		l.config.Unread = append(l.config.Unread, source.Name)
	default:
		l.importing = append(l.importing, source.Name)
		l.collect(root)
		l.importing = l.importing[:len(l.importing)-1]
	}
}

// collect gathers a file's imports, sections and when@ block, in that order.
func (l *loader) collect(root Value) {
	l.collectSections(root)
	l.collectSections(root.Get("when@" + l.config.Environment))
}

func (l *loader) collectSections(root Value) {
	for _, entry := range root.Get("imports").children {
		l.readImport(entry)
	}
	for _, parameter := range root.Get("parameters").children {
		l.parameters[parameter.name] = parameter
	}
	if root.has("doctrine") {
		l.doctrine = append(l.doctrine, root.Get("doctrine"))
	}
	if root.has("doctrine_migrations") {
		l.config.Doctrine.Migrations = new(true)
	}
	if service := root.Get("services", InboxTransaction); service.IsSet() {
		l.config.Doctrine.inboxTransaction = service
	}
	if root.has("messenger") {
		l.messenger = append(l.messenger, root.Get("messenger"))
	}
	if root.Get("framework").has("messenger") {
		l.framework = append(l.framework, root.Get("framework", "messenger"))
	}
}

func (l *loader) readImport(entry Value) {
	resource := cmp.Or(entry.Text(), entry.Get("resource").Text())
	var sources []Source
	var ok bool
	if l.options.Import != nil {
		ignore := entry.Get("ignore_errors")
		sources, ok = l.options.Import(entry.At.File, resource, ignore.IsSet() && !ignore.IsFalse())
	}
	if !ok {
		l.config.Unread = append(l.config.Unread, cmp.Or(MaskValue(resource), entry.At.String()))
	}
	for _, source := range sources {
		l.readProjectFile(source)
	}
}

func (l *loader) mergeDoctrine() {
	blocks := l.doctrine
	reference := fileReference
	if l.doctrineDump.IsSet() {
		blocks = []Value{l.doctrineDump}
		reference = dumpReference
	}
	for _, block := range blocks {
		l.config.Doctrine.merge(l.resolve(block, reference))
	}
	l.config.Doctrine.defaultURL = l.lookup("%env(DATABASE_URL)%")
}

func (l *loader) mergeMessenger() error {
	config := l.config
	// Symfony 8.2 treats framework.messenger as an alias of messenger (UPGRADE-8.2.md). We assume
	// that messenger takes precedence; this is unconfirmed.
	blocks := slices.Concat(l.framework, l.messenger)
	reference := fileReference
	if l.dump.IsSet() {
		blocks = []Value{l.dump}
		reference = dumpReference
		config.Complete = true
		config.Unread = nil
	} else if l.parseErr != nil {
		return fmt.Errorf("%w. %s", l.parseErr, config.DumpAdvice())
	}
	for _, block := range blocks {
		block = l.resolve(block, reference)
		block.Key = "messenger"
		var err error
		if config.Value, err = config.merge(config.Value, block, messengerSchema); err != nil {
			return err
		}
	}
	if config.Get("enabled").IsFalse() || len(config.Get("transports").children) == 0 {
		return fmt.Errorf("the input enables no Messenger transport. %s", cmp.Or(config.UnreadWarning(), config.DumpAdvice()))
	}
	return nil
}
