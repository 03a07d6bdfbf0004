package importer

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	"go.yaml.in/yaml/v3"
)

// KeepAnnotation lists accepted differences and notes, separated by commas. An entry is
// TRANSPORT/FIELD, TRANSPORT if only one side declares it, or FIELD for a field directly under spec.
const KeepAnnotation = "messaginginbox.dev/keep"

// The values of Difference.Kept.
const (
	KeptAccepted = "accepted by the annotation " + KeepAnnotation
	KeptLonger   = "set here, and no shorter window than the configuration's"
	KeptAdded    = "added here, and never imported"
)

// history holds the manifest's two annotations in parsed form.
type history struct {
	accepted map[string]bool
	// imported are the transports of the last import by name; nil when nothing was imported.
	imported map[string]map[string]any
}

func historyOf(object *yaml.Node) (history, error) {
	annotations := getPath(object, "metadata.annotations")
	past := history{accepted: acceptedIn(annotations)}
	last := get(annotations, Annotation)
	if last == nil {
		return past, nil
	}
	spec := map[string]any{}
	if err := json.Unmarshal([]byte(last.Value), &spec); err != nil {
		return past, fmt.Errorf("the annotation %s is not what import wrote (%w): "+
			"delete it to compare the manifest as it stands", Annotation, err)
	}
	past.imported = byName(spec["transports"])
	past.imported[""] = spec // shared fields have no transport name
	return past, nil
}

func acceptedIn(annotations *yaml.Node) map[string]bool {
	accepted := map[string]bool{}
	if keep := get(annotations, KeepAnnotation); keep != nil {
		for entry := range strings.SplitSeq(keep.Value, ",") {
			accepted[strings.TrimSpace(entry)] = true
		}
	}
	return accepted
}

// byName indexes the transports of an imported spec.
func byName(list any) map[string]map[string]any {
	transports := map[string]map[string]any{}
	items, _ := list.([]any)
	for _, item := range items {
		if name, ok := plainMap(item)["name"].(string); ok {
			transports[name] = plainMap(item)
		}
	}
	return transports
}

// edited reports whether the user has changed the field since the last import.
func (h history) edited(transport, path string, node *yaml.Node) bool {
	written := getPath(node, path)
	if h.imported == nil {
		return written != nil
	}
	var last any = h.imported[transport]
	for key := range strings.SplitSeq(path, ".") {
		last = plainMap(last)[key]
	}
	return !reflect.DeepEqual(plainJSON(written), last)
}

// classify sets Manual and Kept for a difference in one field.
func (h history) classify(difference *Difference, node *yaml.Node) {
	difference.Manual = h.edited(difference.Transport, difference.Field, node)
	switch {
	case h.accepted[difference.Path()]:
		difference.Kept = KeptAccepted
	case difference.Unknown:
	case difference.Manual && lengthens(difference.Field, difference.Configuration.Value, difference.Manifest.Value):
		difference.Kept = KeptLonger
	}
}

// classifyMissing handles a transport that only the configuration declares.
func (h history) classifyMissing(difference *Difference) {
	_, difference.Manual = h.imported[difference.Transport]
	if h.accepted[difference.Path()] {
		difference.Kept = KeptAccepted
	}
}

// classifyExtra handles a transport that only the manifest declares.
func (h history) classifyExtra(difference *Difference, node *yaml.Node) {
	last, wasImported := h.imported[difference.Transport]
	difference.Manual = !wasImported || !reflect.DeepEqual(plainJSON(node), any(last))
	switch {
	case h.accepted[difference.Path()]:
		difference.Kept = KeptAccepted
	case h.imported != nil && !wasImported:
		difference.Kept = KeptAdded
	}
}

// lengthens reports whether the declared value gives a window at least as long as the configured
// one. It returns false if the two values alone cannot tell.
func lengthens(path, configured, declared string) bool {
	if !strings.HasPrefix(path, "redelivery.") || path == retryStrategy+"service" {
		return false
	}
	if switchAt(path) != nil {
		return declared == "true"
	}
	from, to, ok := parsePair(configured, declared)
	if !ok {
		return false
	}
	setting := settingAt(path)
	switch {
	case path == retryStrategy+"maxDelay": // 0 is no limit
		return to == 0 || from != 0 && to >= from
	case setting != nil && setting.ZeroIsLongest:
		return from != 0 && to >= from
	}
	return to >= from
}

// Path names the difference as KeepAnnotation does.
func (d Difference) Path() string {
	if d.Field == "" || d.Transport == "" {
		return d.Transport + d.Field
	}
	return d.Transport + "/" + d.Field
}

// Classification groups differences.
type Classification struct {
	// Drift holds the unintended differences.
	Drift []Difference
	// Kept holds the intentional differences.
	Kept []Difference
	// Unknown holds the values that were neither compared nor accepted.
	Unknown []Difference
}

// Classify groups the result of Compare.
func Classify(differences []Difference) Classification {
	var result Classification
	for _, difference := range differences {
		list := &result.Drift
		switch {
		case difference.Kept != "":
			list = &result.Kept
		case difference.Unknown:
			list = &result.Unknown
		}
		*list = append(*list, difference)
	}
	return result
}
