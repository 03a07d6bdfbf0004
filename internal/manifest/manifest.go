package manifest

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	yamlv3 "go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/validation/field"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/yaml"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
)

// maxBytes limits the file size. It is well above the API server's object size limit of 1.5 MiB.
const maxBytes = 8 << 20

// ErrInvalid is wrapped by the error for a MessagingInbox that the CRD rejects.
var ErrInvalid = errors.New("invalid")

// compiled returns the validator, and builds it on first use: compiling the CRD's rules takes tens of
// milliseconds, and many commands never need them.
var compiled = sync.OnceValues(newValidator)

// Read returns the validated and defaulted MessagingInboxes in a file, or in standard input for
// "-". Documents of other kinds are ignored. The error lists every problem with its file name and
// document number. Unlike the API server, Read requires no Secret, because the CLI reads URLs
// from the environment.
func Read(path string) ([]*v1alpha1.MessagingInbox, error) {
	content, err := Content(path)
	if err != nil {
		return nil, err
	}
	return parse(path, content, true)
}

// Content reads a file, or standard input for "-". It returns an error if the input exceeds 8 MiB.
func Content(path string) ([]byte, error) {
	source := io.Reader(os.Stdin)
	if path != "-" {
		file, err := os.Open(path) // #nosec G304 -- reading the files that the user names is the command's purpose
		if err != nil {
			return nil, fmt.Errorf("reading the manifest: %w", err)
		}
		defer func() { _ = file.Close() }() // The file is read-only.
		if info, err := file.Stat(); err == nil && info.IsDir() {
			return nil, fmt.Errorf("%s is a directory: name the manifests in it, such as %s",
				path, filepath.Join(path, "inbox.yaml"))
		}
		source = file
	}
	content, err := io.ReadAll(io.LimitReader(source, maxBytes+1))
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", path, err)
	}
	if len(content) > maxBytes {
		return nil, fmt.Errorf("%s is larger than %d MiB: split it into smaller files", path, maxBytes>>20)
	}
	return content, nil
}

// Parse is like Read for content in memory, but requires the Secrets that the API server requires.
// name identifies the content in errors.
func Parse(name string, content []byte) ([]*v1alpha1.MessagingInbox, error) {
	return parse(name, content, false)
}

func parse(name string, content []byte, optionalSecrets bool) ([]*v1alpha1.MessagingInbox, error) {
	var (
		inboxes []*v1alpha1.MessagingInbox
		errs    []error
		others  []string
	)
	documents := utilyaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(content)))
	for number := 1; ; number++ {
		document, err := documents.Read()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("%s, document %d: %w", name, number, err)
		}
		inbox, other, err := parseDocument(document, optionalSecrets)
		if other != "" {
			others = append(others, fmt.Sprintf("document %d is %s", number, other))
		}
		switch {
		case err != nil:
			errs = append(errs, fmt.Errorf("%s, document %d: %w", name, number, err))
		case inbox != nil:
			inboxes = append(inboxes, inbox)
		}
	}
	if len(errs) == 0 && len(inboxes) == 0 {
		return nil, fmt.Errorf("%s holds no %s of %s: %s", name, v1alpha1.Kind, v1alpha1.GroupVersion, summarize(others))
	}
	return inboxes, errors.Join(errs...)
}

// maxListed is the maximum number of documents that an error message describes.
const maxListed = 5

func summarize(others []string) string {
	switch more := len(others) - maxListed; {
	case len(others) == 0:
		return "it is empty"
	case more > 0:
		return fmt.Sprintf("%s, and %d more", strings.Join(others[:maxListed], ", "), more)
	}
	return strings.Join(others, ", ")
}

// describeDocument describes a document that is not a MessagingInbox. It returns "" for an empty
// document.
func describeDocument(object *unstructured.Unstructured) string {
	switch {
	case len(object.Object) == 0:
		return ""
	case object.Object["framework"] != nil || object.Object["messenger"] != nil:
		return `Symfony's configuration, which "inbox import" converts to a manifest`
	case object.GetKind() == "":
		return "not a manifest, because it has no kind"
	}
	return fmt.Sprintf("the %s %q of %q", object.GetKind(), object.GetName(), object.GetAPIVersion())
}

// parseDocument returns the inbox, or nil and a description of a document of another kind.
func parseDocument(document []byte, optionalSecrets bool) (inbox *v1alpha1.MessagingInbox, other string, err error) {
	content, err := decode(document)
	if err != nil {
		return nil, "", fmt.Errorf("not valid YAML: %w", err)
	}
	if hasTrailingObject(document) {
		return nil, "",
			errors.New("it contains several objects: separate them with ---")
	}
	object := &unstructured.Unstructured{Object: content}
	if object.GetKind() != v1alpha1.Kind {
		return nil, describeDocument(object), rejectHidden(object)
	}
	if spec, isObject := content["spec"].(map[string]any); isObject && optionalSecrets {
		addSecretRefs(spec)
	}
	inbox, err = toInbox(object)
	return inbox, "", err
}

// isWorkQueueWithoutURL reports whether a transport has an inbox and a queue without a secretRef, and is
// neither a failure transport nor an outbox.
func isWorkQueueWithoutURL(t map[string]any, transports []any) bool {
	name, _ := t["name"].(string)
	for _, item := range transports {
		if other, _ := item.(map[string]any); other["failureTransport"] == name || other["outbox"] == name {
			return false
		}
	}
	queue, hasQueue := t["queue"].(map[string]any)
	hasInbox := t["inbox"] != false
	return hasInbox && hasQueue && queue["secretRef"] == nil
}

// addSecretRefs fills in the references that the CRD requires. Malformed fields are left to validation.
func addSecretRefs(spec map[string]any) {
	add := func(parent any, name string) {
		if fields, isObject := parent.(map[string]any); isObject && fields["secretRef"] == nil {
			fields["secretRef"] = map[string]any{"name": name}
		}
	}
	if spec["database"] == nil {
		spec["database"] = map[string]any{}
	}
	add(spec["database"], "environment")
	transports, _ := spec["transports"].([]any)
	for _, item := range transports {
		if t, _ := item.(map[string]any); t["type"] == "redis" {
			if t["scan"] == nil && isWorkQueueWithoutURL(t, transports) {
				t["scan"] = false // The added reference would otherwise make runs ask for a URL.
			}
			// Each transport has its own variable, but queues with equal references count as one. A digest
			// of the transport's name is distinct and always a valid Secret name.
			add(t["queue"], fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, t["name"]))))
		}
	}
}

// rejectHidden returns an error if ignoring the document could silently skip a MessagingInbox: its
// kind is misspelled or missing, or it is a list, possibly nested, that contains a MessagingInbox.
func rejectHidden(object *unstructured.Unstructured) error {
	if group, _, _ := strings.Cut(object.GetAPIVersion(), "/"); group == v1alpha1.GroupVersion.Group &&
		object.GetKind() != v1alpha1.Kind+"List" {
		return fmt.Errorf("the kind is %q, but %s has only %s", object.GetKind(), group, v1alpha1.Kind)
	}
	if object.GetKind() == "" && object.Object["spec"] != nil {
		return errors.New("it has a spec, but no kind")
	}
	items, _, _ := unstructured.NestedSlice(object.Object, "items")
	for _, item := range items {
		fields, isObject := item.(map[string]any)
		if !isObject {
			continue
		}
		if fields["kind"] == v1alpha1.Kind {
			return fmt.Errorf("it is a %s that holds a %s: write each item as a separate document",
				object.GetKind(), v1alpha1.Kind)
		}
		if err := rejectHidden(&unstructured.Unstructured{Object: fields}); err != nil {
			return fmt.Errorf("in a %s: %w", object.GetKind(), err)
		}
	}
	return nil
}

// toInbox validates and defaults the object as the API server would, and converts it.
func toInbox(object *unstructured.Unstructured) (*v1alpha1.MessagingInbox, error) {
	if version := object.GetAPIVersion(); version != v1alpha1.GroupVersion.String() {
		return nil, fmt.Errorf("%s %s: apiVersion is %q, but this version supports only %s",
			v1alpha1.Kind, object.GetName(), version, v1alpha1.GroupVersion)
	}
	rules, err := compiled()
	if err != nil {
		return nil, err
	}
	if violations := rules.admit(object); len(violations) > 0 {
		subject := strings.TrimSpace(v1alpha1.Kind + " " + object.GetName()) // The name may be missing.
		return nil, fmt.Errorf("%s is %w:%s", subject, ErrInvalid, listViolations(violations))
	}
	inbox := &v1alpha1.MessagingInbox{}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, inbox); err != nil {
		return nil, fmt.Errorf("%s %s: %w", v1alpha1.Kind, object.GetName(), err)
	}
	return inbox, nil
}

// listViolations starts a new line for each distinct violation, in the order of the fields' paths.
func listViolations(violations field.ErrorList) string {
	lines := make([]string, 0, len(violations))
	for _, violation := range violations {
		lines = append(lines, "\n  - "+display.OneLine(violation.Error()))
	}
	slices.Sort(lines)
	return strings.Join(slices.Compact(lines), "")
}

// hasTrailingObject reports whether a second object follows the first, as in a JSON stream. kubectl
// would apply that object, but the parser would ignore it.
func hasTrailingObject(document []byte) bool {
	var first, second yamlv3.Node
	decoder := yamlv3.NewDecoder(bytes.NewReader(document))
	return decoder.Decode(&first) == nil && !errors.Is(decoder.Decode(&second), io.EOF)
}

// decode parses YAML. Like the API server, it rejects duplicate keys and preserves integers.
func decode(document []byte) (map[string]any, error) {
	asJSON, err := yaml.YAMLToJSONStrict(document)
	if err != nil {
		return nil, err
	}
	content := map[string]any{}
	if err := utiljson.Unmarshal(asJSON, &content); err != nil {
		return nil, err
	}
	return content, nil
}
