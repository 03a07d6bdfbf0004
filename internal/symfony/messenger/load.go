package messenger

import (
	"errors"
	"slices"
	"strings"
)

// Options configures Load.
type Options struct {
	// Environment is the kernel environment, which selects when@ blocks. The default is prod.
	Environment string
	// Variables holds the known environment variables. The process environment is never read.
	Variables map[string]string
	// Importer loads imported files. If nil, imports are only listed in Configuration.Imports.
	Importer Importer
	// Incomplete is true if the application has other files that cannot be loaded, such as PHP.
	Incomplete bool
}

// Load merges the sources in order. Invalid configuration is reported as Errors, with positions.
func Load(sources []Source, options Options) (*Configuration, error) {
	if options.Environment == "" {
		options.Environment = "prod"
	}
	loader := &loader{
		importer: options.Importer,
		configuration: &Configuration{
			Sources:            slices.Clone(sources),
			Environment:        options.Environment,
			Incomplete:         options.Incomplete,
			Enabled:            true,
			DefaultedVariables: map[string]Position{},
			GivenVariables:     map[string]bool{},
		},
	}
	loader.parameters = parameters{
		values:    map[string]*Value{"kernel.environment": textValue(options.Environment, Position{})},
		variables: options.Variables, resolved: map[string]*Value{}, open: map[string]bool{},
		failures: &loader.failures, defaults: loader.configuration.DefaultedVariables,
		given: loader.configuration.GivenVariables,
	}
	for _, source := range sources {
		if err := loader.read(source); err != nil {
			return nil, asErrors(err)
		}
	}
	for _, block := range loader.doctrine {
		loader.configuration.Doctrine.merge(loader.parameters.resolve(block))
	}
	clear(loader.configuration.GivenVariables) // do not report variables that only Doctrine uses
	// Symfony 8.2 treats framework.messenger as an alias of messenger (UPGRADE-8.2.md). We assume
	// that messenger takes precedence; this is unconfirmed.
	for _, block := range slices.Concat(loader.framework, loader.messenger) {
		loader.mergeMessenger(loader.parameters.resolve(block))
	}
	loader.finish()
	if len(loader.failures) > 0 {
		return nil, loader.failures
	}
	return loader.configuration, nil
}

func asErrors(err error) error {
	if single, ok := errors.AsType[*Error](err); ok {
		return Errors{single}
	}
	return err
}

// loader collects the blocks of all sources before it merges them, since a parameter
// may be defined after it is used.
type loader struct {
	configuration *Configuration
	parameters    parameters
	failures      Errors
	framework     []*Value // framework.messenger
	messenger     []*Value // the messenger root key, new in Symfony 8.2
	doctrine      []*Value
	used          bool // the current source has contributed something
	importer      Importer
	importStack   []string // the import stack, for cycle detection
	inWhenBlock   bool     // inside a when@ block, where Symfony ignores when@ in imported files
}

func (l *loader) read(source Source) error {
	root, err := parse(source)
	if err != nil {
		return err
	}
	importing := l.used
	l.used = false
	l.importStack = append(l.importStack, source.Name)
	defer func() {
		if !l.used {
			l.configuration.Unused = append(l.configuration.Unused, source.Name)
		}
		l.used = importing
		l.importStack = l.importStack[:len(l.importStack)-1]
	}()
	if root.Kind == Null {
		return nil
	}
	if root.Kind != Map {
		return errorAt(root.At, "the file contains %s, but Symfony configuration must be a map", root.Kind)
	}
	if isDump(root) {
		l.used = true
		l.framework = append(l.framework, root)
		return nil
	}
	if err := l.collect(root); err != nil {
		return err
	}
	block := root.Get("when@" + l.configuration.Environment)
	if block.IsNull() || l.inWhenBlock {
		return nil
	}
	if block.Kind != Map {
		return errorAt(block.At, "when@%s is %s, not a map", l.configuration.Environment, block.Kind)
	}
	l.inWhenBlock = true
	defer func() { l.inWhenBlock = false }()
	return l.collect(block)
}

func (l *loader) collect(content *Value) error {
	if err := l.importAll(content); err != nil {
		return err
	}
	if block := content.Get("parameters"); !block.IsNull() {
		if block.Kind != Map {
			return errorAt(block.At, "parameters is %s, not a map", block.Kind)
		}
		l.used = true
		for _, entry := range block.Entries {
			l.parameters.values[entry.Key] = entry.Value
		}
	}
	if block := content.Get("doctrine"); !block.IsNull() && block.Kind == Map {
		l.used = true
		l.doctrine = append(l.doctrine, block)
	}
	l.messenger = append(l.messenger, l.blocks(content)...)
	framework := content.Get("framework")
	if framework.IsNull() {
		return nil
	}
	if framework.Kind != Map {
		return errorAt(framework.At, "framework is %s, not a map", framework.Kind)
	}
	l.framework = append(l.framework, l.blocks(framework)...)
	return nil
}

// blocks returns the values of parent's messenger key. They get the key's position, because an
// empty value has no position of its own.
func (l *loader) blocks(parent *Value) []*Value {
	var blocks []*Value
	for _, entry := range parent.Entries {
		if entry.Key == "messenger" && !entry.Constant {
			block := *entry.Value
			block.At = entry.At
			blocks = append(blocks, &block)
			l.used = true
		}
	}
	return blocks
}

func itemsOf(value *Value) []*Value {
	if value == nil {
		return nil
	}
	if value.Kind != List {
		return []*Value{value}
	}
	return value.Items
}

func fieldOf(key string, value *Value) Field {
	return Field{Key: key, Value: value.Text, Kind: value.Kind, At: value.At}
}

// normalize replaces dashes in keys with underscores, as Symfony's configuration tree does. It
// skips a key that already has an underscore or whose normalized form is also present.
func normalize(entries []Entry) []Entry {
	normalized := slices.Clone(entries)
	present := map[string]bool{}
	for _, entry := range entries {
		present[entry.Key] = true
	}
	for i, entry := range normalized {
		if strings.Contains(entry.Key, "-") && !strings.Contains(entry.Key, "_") {
			if key := strings.ReplaceAll(entry.Key, "-", "_"); !present[key] {
				normalized[i].Key = key
				present[key] = true
			}
		}
	}
	return normalized
}
