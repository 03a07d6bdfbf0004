package importer

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// Side is a value in the configuration or the manifest. A default has the position of its transport,
// if any.
type Side struct {
	Value string
	At    messenger.Position
	// Default is true if the value is not set explicitly.
	Default bool
}

func (s Side) String() string {
	text := s.Value
	if s.Default {
		text += " by default"
	}
	if s.At.Line == 0 {
		return text
	}
	return fmt.Sprintf("%s (%s)", text, s.At)
}

// Difference is one fact on which the configuration and the manifest disagree.
type Difference struct {
	// Transport is "" for a field below spec.
	Transport string
	// Field is the path within the transport, or "" if one side lacks the whole transport.
	Field         string
	Configuration Side
	Manifest      Side
	// Kept is the reason why the difference is intentional, or "" for drift.
	Kept string
	// Manual is true if the user set the manifest's value, so that an import keeps it.
	Manual bool
	// Unknown is true if the configuration's value could not be resolved, and so was not compared.
	Unknown bool
}

const absent = "not declared"

// defaults holds the values of unset fields, on which Symfony and the operator agree. Defaults that
// depend on the transport type come from package redelivery.
var defaults = map[string]string{
	"outbox":                     "",
	"failureTransport":           "",
	discards:                     "false",
	scanField:                    "true",
	queueTable:                   "messenger_messages",
	applicationPeriod:            redelivery.Human(redelivery.DefaultInboxRetention),
	tableSchema:                  "public",
	tableName:                    messenger.DefaultInboxTable,
	retryStrategy + "service":    "",
	retryStrategy + "maxRetries": fmt.Sprint(redelivery.DefaultMaxRetries),
	retryStrategy + "delay":      redelivery.DefaultDelay.String(),
	retryStrategy + "multiplier": decimal(float64(redelivery.DefaultMultiplier) / float64(redelivery.One)),
	retryStrategy + "maxDelay":   redelivery.DefaultMaxDelay.String(),
	retryStrategy + "jitter":     decimal(float64(redelivery.DefaultJitter) / float64(redelivery.One)),
}

// defaultOf returns the value of an unset field, or "" if it has no default.
func defaultOf(path string) string {
	if setting := settingAt(path); setting != nil {
		if setting.DefaultIsLimit {
			return "" // the broker's own setting applies
		}
		return setting.Default.String()
	}
	if toggle := switchAt(path); toggle != nil {
		return strconv.FormatBool(toggle.Default)
	}
	return defaults[path]
}

var retryFields = []string{
	retryStrategy + "service", retryStrategy + "maxRetries", retryStrategy + "delay",
	retryStrategy + "multiplier", retryStrategy + "maxDelay", retryStrategy + "jitter",
}

// Compare returns the differences between the configuration and the manifest. It ignores fields that
// only a manifest can have.
func Compare(table Declaration, declarations []Declaration, file string, manifest *Manifest) ([]Difference, error) {
	past, err := historyOf(manifest.object)
	if err != nil {
		return nil, err
	}
	list := getPath(manifest.object, "spec.transports")
	c := &comparer{file: file, past: past}
	if slices.ContainsFunc(declarations, func(one Declaration) bool { return one.covered() }) {
		c.table(&table, getPath(manifest.object, "spec"))
	}
	nodes := map[string]*yaml.Node{}
	if list != nil {
		for _, node := range list.Content {
			nodes[nameOf(node)] = node
		}
	}
	for i := range declarations {
		declaration := &declarations[i]
		node, found := nodes[declaration.Name]
		delete(nodes, declaration.Name)
		if !found {
			missing := Difference{
				Transport:     declaration.Name,
				Configuration: Side{Value: "declared", At: declaration.At},
				Manifest:      Side{Value: absent, At: c.at(list)},
			}
			past.classifyMissing(&missing)
			c.differences = append(c.differences, missing)
			continue
		}
		c.transport(declaration, node)
	}
	if list == nil {
		return c.differences, nil
	}
	for _, node := range list.Content {
		if name := nameOf(node); nodes[name] == node {
			extra := Difference{
				Transport: name, Configuration: Side{Value: absent}, Manifest: Side{Value: "declared", At: c.at(node)},
			}
			past.classifyExtra(&extra, node)
			extra.Transport = messenger.MaskText(name)
			c.differences = append(c.differences, extra)
		}
	}
	return c.differences, nil
}

type comparer struct {
	file        string
	past        history
	differences []Difference
}

func (c *comparer) at(node *yaml.Node) messenger.Position {
	if node == nil {
		return messenger.Position{File: c.file}
	}
	return messenger.Position{File: c.file, Line: node.Line, Column: node.Column}
}

func (c *comparer) transport(declaration *Declaration, node *yaml.Node) {
	kind, _ := declaration.Field("type")
	typeKnown := !declaration.HasNote("type")
	if typeKnown {
		c.field(declaration, node, "type")
	}
	for _, path := range []string{"inbox", "outbox", "failureTransport"} {
		c.field(declaration, node, path)
	}
	written := getPath(node, "type")
	if written == nil || typeKnown && written.Value != kind.Value {
		return // the fields of one type mean nothing to another
	}
	if written.Value == string(redelivery.Doctrine) {
		c.queueLocation(declaration, node)
	}
	if getPath(node, window) != nil && written.Value == string(redelivery.Custom) {
		return
	}
	for _, path := range comparedPaths(declaration, node, redelivery.Type(written.Value)) {
		if _, declared := declaration.Field(path); !typeKnown && !declared && settingAt(path) != nil {
			continue // the DSN may set it
		}
		// With a declared window, compare only the fields that the manifest sets.
		if getPath(node, window) == nil || getPath(node, path) != nil {
			c.field(declaration, node, path)
		}
	}
}

// comparedPaths returns the redelivery fields that the configuration can set for this transport
// type.
func comparedPaths(declaration *Declaration, node *yaml.Node, transportType redelivery.Type) []string {
	if declaration.HasNote("redelivery") { // all options are behind one value
		if getPath(node, window) != nil {
			return nil
		}
		return []string{"redelivery"}
	}
	paths := slices.Clone(retryFields)
	if service, opaque := declaration.Field(retryStrategy + "service"); opaque && service.Value != "" {
		paths = paths[:1]
	}
	for _, setting := range transportType.Settings() {
		if setting.Option != "" {
			paths = append(paths, redeliveryField(setting.Field))
		}
	}
	if retries, _ := declaration.Field(syncRetry); !transportType.HasBroker() && retries.Value != "true" {
		paths = nil
	}
	for _, toggle := range transportType.Switches() {
		paths = append(paths, redeliveryField(toggle.Field))
	}
	return paths
}

func (c *comparer) field(declaration *Declaration, node *yaml.Node, path string) {
	unknown := declaration.HasNote(path)
	byDefault := defaultOf(path)
	configuration := Side{Value: byDefault, At: declaration.At, Default: true}
	if field, declared := declaration.Field(path); declared {
		configuration = Side{Value: field.Value, At: field.At, Default: field.Key == ""}
	}
	manifest := Side{Value: byDefault, At: c.at(node), Default: true}
	if path == "inbox" {
		manifest.Value = "true" // the CRD's default
	}
	if written := getPath(node, path); written != nil {
		manifest = Side{Value: written.Value, At: c.at(written)}
	}
	if setting := settingAt(path); !unknown && setting != nil && setting.DefaultIsLimit && configuration.Default {
		return
	}
	if unknown || !sameValue(configuration.Value, manifest.Value) {
		difference := Difference{
			Transport: declaration.Name, Field: path, Configuration: configuration, Manifest: manifest, Unknown: unknown,
		}
		c.past.classify(&difference, node)
		for _, side := range []*Side{&difference.Configuration, &difference.Manifest} {
			if side.Value == "" {
				side.Value = "none"
			}
			side.Value = messenger.MaskValue(side.Value)
		}
		c.differences = append(c.differences, difference)
	}
}

// sameValue compares durations and numbers by value, so 60s equals 1m.
func sameValue(a, b string) bool {
	if a == b {
		return true
	}
	first, second, ok := parsePair(a, b)
	return ok && first == second
}

// parsePair parses two durations, in nanoseconds, or two numbers. The ambiguous 1500m is a number if
// the other value is.
func parsePair(a, b string) (first, second float64, ok bool) {
	firstDuration, err := time.ParseDuration(a)
	secondDuration, otherErr := time.ParseDuration(b)
	if err == nil && otherErr == nil {
		return float64(firstDuration), float64(secondDuration), true
	}
	first, err = quantity(a)
	second, otherErr = quantity(b)
	return first, second, err == nil && otherErr == nil
}

// quantity parses a decimal number, or a Kubernetes quantity in thousandths such as 1500m.
func quantity(text string) (float64, error) {
	thousandths, isMilli := strings.CutSuffix(text, "m")
	number, err := strconv.ParseFloat(thousandths, 64)
	if isMilli {
		number /= 1000
	}
	return number, err
}
