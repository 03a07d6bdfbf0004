package messenger

import (
	"maps"
	"math"
	"slices"
	"strings"
	"time"
)

// strategyNode describes a retry or cooldown strategy: either a map of numbers or a service name.
type strategyNode struct {
	// label names the strategy in messages.
	label   string
	numbers map[string]numberNode
	// allowedWithService is the only numeric option that may be combined with a service, if any.
	allowedWithService string
}

func (n strategyNode) keys() []string {
	return slices.Sorted(slices.Values(append(slices.Collect(maps.Keys(n.numbers)), "service")))
}

// isService reports whether a strategy is written as just a service name.
func isService(value *Value) bool {
	return value.Kind == Text || value.Kind == Opaque && !value.tagged
}

// mergeStrategy merges a map or a service name into the fields of a strategy.
func (l *loader) mergeStrategy(node strategyNode, field func(key string) *Field, path string, entry Entry) {
	if isService(entry.Value) { // since Symfony 8.2
		*field("service") = l.requireName(l.scalar(path, entry))
		return
	}
	var service, others bool
	for _, child := range normalize(l.children(path, entry)) {
		read := l.scalar(path+"."+child.Key, child)
		number, known := node.numbers[child.Key]
		switch {
		case child.Key == "service":
			read = l.requireName(read)
			service = read.IsSet()
		case known:
			l.checkNumber(read, child.Value, number)
			others = others || read.IsSet() && child.Key != node.allowedWithService
		default:
			l.rejectOption(node, path, child)
			continue
		}
		*field(child.Key) = read
	}
	if service && others {
		l.failures.add(entry.At, "%s combines a service with other options: use one or the other", path)
	}
}

func (l *loader) rejectOption(node strategyNode, path string, child Entry) {
	unknown := Unrecognized{
		Key:        path + "." + MaskValue(child.Key),
		Label:      node.label + " option",
		Suggestion: closestName(child.Key, node.keys()),
	}
	if unknown.Suggestion != "" {
		l.failures.add(child.At, "%s", unknown)
		return
	}
	l.failures.add(child.At, "%s: use one of %s", unknown, strings.Join(node.keys(), ", "))
}

// finishStrategy validates the ranges of the merged numbers. Overridden values are not checked.
func (l *loader) finishStrategy(node strategyNode, field func(key string) *Field) {
	for _, key := range node.keys() {
		if number, ok := node.numbers[key]; ok {
			l.checkRange(*field(key), number)
		}
	}
}

// RetryStrategy is a transport's retry_strategy. Unset fields use Symfony's defaults.
type RetryStrategy struct {
	Service    Field
	MaxRetries Field
	// Delay and MaxDelay are in milliseconds.
	Delay    Field
	MaxDelay Field
	// Multiplier is at least 1.
	Multiplier Field
	// Jitter is from 0 to 1.
	Jitter Field
}

var retryStrategy = strategyNode{
	label: "retry_strategy",
	numbers: map[string]numberNode{
		"max_retries": {integer: true, maximum: math.Inf(1)},
		"delay":       {integer: true, maximum: math.Inf(1)},
		"max_delay":   {integer: true, maximum: math.Inf(1)},
		"multiplier":  {minimum: 1, maximum: math.Inf(1)},
		"jitter":      {maximum: 1},
	},
	allowedWithService: "jitter",
}

func (s *RetryStrategy) field(key string) *Field {
	return map[string]*Field{
		"service": &s.Service, "max_retries": &s.MaxRetries, "delay": &s.Delay, "max_delay": &s.MaxDelay,
		"multiplier": &s.Multiplier, "jitter": &s.Jitter,
	}[key]
}

// CooldownStrategy is a transport's cooldown_strategy, which pauses workers after consecutive failures.
type CooldownStrategy struct {
	Enabled Field
	fields  map[string]*Field
}

// defaultMaxCooldown is Symfony's default for cooldown_strategy.max_delay.
const defaultMaxCooldown = time.Minute

var cooldownStrategy = strategyNode{
	label: "cooldown_strategy",
	numbers: map[string]numberNode{
		"failure_threshold": {integer: true, minimum: 1, maximum: math.Inf(1)},
		"delay":             {integer: true, maximum: math.Inf(1)},
		"max_delay":         {integer: true, maximum: math.Inf(1)},
		"multiplier":        {minimum: 1, maximum: math.Inf(1)},
		"jitter":            {maximum: 1},
	},
}

func (s *CooldownStrategy) field(key string) *Field {
	if s.fields == nil {
		s.fields = map[string]*Field{}
	}
	if s.fields[key] == nil {
		s.fields[key] = &Field{}
	}
	return s.fields[key]
}

// Service returns the custom strategy service, which replaces the numeric settings if set.
func (s *CooldownStrategy) Service() Field { return *s.field("service") }

// Longest returns the longest pause after one failure, or false if it is unbounded or unknown.
func (s *CooldownStrategy) Longest() (time.Duration, bool) {
	limit := s.field("max_delay")
	switch {
	case s.Service().IsSet():
		return 0, false
	case !limit.IsSet():
		return defaultMaxCooldown, true
	}
	longest, known := limit.Duration(time.Millisecond)
	return longest, known && longest > 0
}

// mergeCooldown reads true, false, the name of a service, or a map.
func (l *loader) mergeCooldown(strategy *CooldownStrategy, path string, entry Entry) {
	if isService(entry.Value) {
		strategy.Enabled = Field{Key: path, Kind: Bool, Value: literal("true"), At: entry.At}
		l.mergeStrategy(cooldownStrategy, strategy.field, path, entry)
		return
	}
	strategy.Enabled = l.enabledFlag(path, entry)
	if entry.Value.Kind != Map {
		return
	}
	options := *entry.Value
	options.Entries = slices.DeleteFunc(slices.Clone(options.Entries),
		func(child Entry) bool { return child.Key == "enabled" })
	entry.Value = &options
	l.mergeStrategy(cooldownStrategy, strategy.field, path, entry)
}
