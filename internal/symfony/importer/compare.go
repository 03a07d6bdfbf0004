package importer

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// KeepAnnotation lists the paths of accepted differences, separated by commas.
const KeepAnnotation = "messaginginbox.dev/keep"

// Difference is a value on which the configuration and the manifest disagree.
type Difference struct {
	// Transport is empty for a field directly under spec. Field is empty for a whole transport.
	Transport, Field     string
	Configured, Declared string
	// Unconfirmed is true if the value is in the manifest but not in the configuration, and the
	// configuration was read from plain files. A bundle may still set the value.
	Unconfirmed bool
}

// Path returns TRANSPORT/FIELD, TRANSPORT or FIELD.
func (d Difference) Path() string { return strings.Trim(d.Transport+"/"+d.Field, "/") }

func (d Difference) String() string {
	return fmt.Sprintf("%s is %s in the configuration, but %s in the manifest", messenger.MaskValue(d.Path()),
		cmp.Or(d.Configured, "absent"), messenger.MaskValue(cmp.Or(d.Declared, "absent")))
}

// Compare returns the differences between the configuration and a resource. It accepts declared
// values that lengthen the window, and ignores fields that only a manifest can have.
func Compare(config *messenger.Configuration, resource *v1alpha1.MessagingInbox) ([]Difference, error) {
	imported, err := Import(config, Options{Name: resource.Name, Transport: InboxOf(config, &resource.Spec).Name})
	if err != nil {
		return nil, err
	}
	differences, err := imported.shared.compare(&resource.Spec)
	if err != nil {
		return nil, err
	}
	missing := imported.transports
	for _, declared := range resource.Spec.Transports {
		i := slices.IndexFunc(missing, func(s *section) bool { return s.name == string(declared.Name) })
		if i < 0 {
			differences = append(differences, Difference{Transport: string(declared.Name), Declared: "present"})
			continue
		}
		own, compareErr := missing[i].compare(&declared)
		if compareErr != nil {
			return nil, compareErr
		}
		differences = append(differences, own...)
		missing = slices.Delete(missing, i, i+1)
	}
	for _, s := range missing {
		if !isPlainSync(config, config.Transport(s.name)) {
			differences = append(differences, Difference{Transport: s.name, Configured: "present"})
		}
	}
	for path := range strings.SplitSeq(resource.Annotations[KeepAnnotation], ",") {
		differences = slices.DeleteFunc(differences, func(d Difference) bool { return d.Path() == strings.TrimSpace(path) })
	}
	for i, d := range differences {
		differences[i].Unconfirmed = d.Configured == "" && !config.Complete
	}
	return differences, nil
}

// isPlainSync reports whether t is a sync transport that a manifest may omit: it writes no records,
// and no message passes between it and a queue.
func isPlainSync(config *messenger.Configuration, t *messenger.Transport) bool {
	if t.Type != redelivery.Sync || t.HasInbox {
		return false
	}
	receivesFromQueue := config.IsOutbox(t) || config.IsFailureTransport(t)
	sendsToQueue := t.Outbox.IsSet() || t.FailureTransport.IsSet()
	return !receivesFromQueue && !sendsToQueue
}

// InboxOf returns a transport of the inbox that the spec describes.
func InboxOf(config *messenger.Configuration, spec *v1alpha1.MessagingInboxSpec) *messenger.Transport {
	for _, declared := range spec.Transports {
		if t := config.Transport(string(declared.Name)); declared.HasInbox() && t != nil && t.HasInbox {
			return t
		}
	}
	return Inboxes(config)[0]
}

// compare compares the section with a pointer to the spec or to a transport.
func (s *section) compare(object any) ([]Difference, error) {
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(object)
	if err != nil {
		return nil, fmt.Errorf("converting the manifest: %w", err)
	}
	get := func(path string) any {
		value, _, _ := unstructured.NestedFieldNoCopy(content, strings.Split(path, ".")...) // nil if absent
		return value
	}
	isUnscanned := get("scan") == false && get("queue") == nil
	var differences []Difference
	for _, f := range s.fields {
		isUnused := isUnscanned && strings.HasPrefix(f.path, "queue.")
		if f.match == nil || isUnused {
			continue
		}
		configured := fmt.Sprint(readable(f.value))
		declared := f.describe(cmp.Or(get(f.path), readable(f.fallback)))
		if configured == declared || f.match(configured, declared) {
			continue
		}
		differences = append(differences, Difference{Transport: s.name, Field: f.path, Configured: configured, Declared: declared})
		if f.path == "type" {
			break // The other fields depend on the type.
		}
	}
	return differences, nil
}

// describe formats a manifest's value of the field. The API encodes a year as 8760h0m0s.
func (f field) describe(declared any) string {
	text := fmt.Sprint(declared)
	_, isDuration := f.value.(time.Duration)
	if duration, err := time.ParseDuration(text); isDuration && err == nil {
		return display.Duration(duration)
	}
	return text
}

// A matcher reports whether the manifest's value (declared) is acceptable although its text differs
// from Symfony's value (configured). A nil matcher accepts anything.
type matcher func(configured, declared string) bool

func equal(configured, declared string) bool { return number(declared) == number(configured) }

func atLeast(configured, declared string) bool { return number(declared) >= number(configured) }

// atLeastNonzero is like atLeast, for settings where 0 has a special meaning and gives the longest
// window. If 0 is configured, no larger value is acceptable.
func atLeastNonzero(configured, declared string) bool {
	return number(configured) != 0 && atLeast(configured, declared)
}

// looserLimit accepts a declared limit that is no stricter than the configured one. 0 means
// unlimited.
func looserLimit(configured, declared string) bool {
	return number(declared) == 0 || atLeastNonzero(configured, declared)
}

func present(_, declared string) bool { return declared != "" }

// equalIfSet accepts a manifest that omits the value, because a scan can take it from the DSN
// in a Secret. Equal values are accepted before a matcher is called.
func equalIfSet(_, declared string) bool { return declared == "" }

// sameTable accepts the configured table name with a schema in front of it.
func sameTable(configured, declared string) bool { return strings.HasSuffix(declared, "."+configured) }

// number parses a duration or a decimal. For other text it returns NaN, which fails every comparison.
func number(text string) float64 {
	if duration, err := v1alpha1.ParseDuration(text); err == nil {
		return duration.Seconds()
	}
	if value, err := strconv.ParseFloat(text, 64); err == nil {
		return value
	}
	return math.NaN()
}
