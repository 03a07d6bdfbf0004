package importer

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/messenger"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// Manifest is one MessagingInbox in a file. The other documents of the file are only kept.
type Manifest struct {
	before, after []byte
	document      *yaml.Node
	object        *yaml.Node
	lineEnd       []byte
}

var windowsLineEnd = []byte("\r\n")

// separator is a line between two documents.
var separator = regexp.MustCompile(`(?m)^---(?:[ \t\r].*)?$`)

// OpenManifest reads a manifest with its comments. With several MessagingInboxes in
// the file, name says which one is meant.
func OpenManifest(file string, content []byte, name string) (*Manifest, error) {
	var found *Manifest
	start := 0
	for _, line := range append(separator.FindAllIndex(content, -1), []int{len(content), len(content)}) {
		end, next := line[0], min(line[1]+1, len(content))
		document, text := &yaml.Node{}, bytes.ReplaceAll(content[start:end], windowsLineEnd, []byte("\n")) // comments would keep the \r
		above := bytes.Repeat([]byte("\n"), bytes.Count(content[:start], []byte("\n")))                    // so that the nodes know their lines
		err := yaml.NewDecoder(io.MultiReader(bytes.NewReader(above), bytes.NewReader(text))).Decode(document)
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		if err == nil && isMeant(document.Content[0], name) {
			if found != nil {
				return nil, fmt.Errorf("%s holds more than one %s: say which with --name", file, v1alpha1.Kind)
			}
			found = &Manifest{before: content[:start], after: content[end:], document: document, object: document.Content[0], lineEnd: []byte("\n")}
			if bytes.Contains(content, windowsLineEnd) {
				found.lineEnd = windowsLineEnd
			}
		}
		start = next
	}
	if found == nil {
		return nil, fmt.Errorf("%s holds no %s %s", file, v1alpha1.Kind, name)
	}
	return found, nil
}

func isMeant(object *yaml.Node, name string) bool {
	return plain(getPath(object, "kind")) == v1alpha1.Kind && (name == "" || plain(getPath(object, "metadata.name")) == name)
}

// Name of the resource.
func (m *Manifest) Name() string { return m.text("metadata.name") }

// Namespace of the resource; "" when the manifest leaves it open.
func (m *Manifest) Namespace() string { return m.text("metadata.namespace") }

// Secret is the name of the Secret with the database's URL.
func (m *Manifest) Secret() string { return m.text("spec.database.urlSecretRef.name") }

func (m *Manifest) text(path string) string {
	text, _ := plain(getPath(m.object, path)).(string)
	return text
}

// Encode writes the whole file.
func (m *Manifest) Encode() ([]byte, error) {
	fresh, err := EncodeDocument(m.document)
	return slices.Concat(m.before, bytes.ReplaceAll(fresh, []byte("\n"), m.lineEnd), m.after), err
}

// Update brings the manifest up to date with a new import, three ways: the last import
// (from the annotation), the manifest as it is now, and the new import. What a person
// changed, added or deleted since the last import stays; all else follows the new
// import. It returns a line for each edit that stays although the configuration has
// changed under it.
func (m *Manifest) Update(imported *yaml.Node) ([]string, error) {
	theirs := imported.Content[0]
	base := map[string]any{}
	metadata := get(m.object, "metadata")
	annotations := get(metadata, "annotations")
	if last := get(annotations, Annotation); last != nil {
		if err := json.Unmarshal([]byte(last.Value), &base); err != nil {
			return nil, fmt.Errorf("the annotation %s is not what import wrote (%w): delete it to keep the whole manifest as edited", Annotation, err)
		}
	}
	ours := get(m.object, "spec")
	if ours == nil || ours.Kind != yaml.MappingNode {
		return nil, errors.New("the manifest has no spec")
	}
	stripComments(ours)
	theirSpec := get(theirs, "spec")
	update := &updating{accepted: acceptedIn(annotations)}
	update.mapping(ours, base, theirSpec, "spec")
	updateHeader(m.object.Content[0], theirs.Content[0])
	if annotations == nil || annotations.Kind != yaml.MappingNode {
		annotations = mapping()
		set(metadata, "annotations", annotations)
	}
	set(annotations, Annotation, getPath(theirs, "metadata.annotations").Content[1])
	return update.kept, nil
}

// updateHeader brings up to date what an import wrote above the manifest. A person's own lines stay.
func updateHeader(ours, theirs *yaml.Node) {
	isNote := func(line string) bool { return strings.HasPrefix(line, "# "+notePrefix) }
	fresh, lines := strings.Split(theirs.HeadComment, "\n"), strings.Split(ours.HeadComment, "\n")
	if own := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, importedFrom) }); own >= 0 {
		lines[own] = fresh[0]
	}
	lines = append(slices.DeleteFunc(lines, isNote), slices.DeleteFunc(fresh, func(line string) bool { return !isNote(line) })...)
	ours.HeadComment = strings.TrimPrefix(strings.Join(lines, "\n"), "\n")
}

// TellTypes tells the configuration the types that a person declared here for transports whose DSN it does not show. What it
// says below options then counts.
func (m *Manifest) TellTypes(configuration *messenger.Configuration) {
	transports := getPath(m.object, "spec.transports")
	if transports == nil {
		return
	}
	for _, node := range transports.Content {
		if transport := configuration.Transport(nameOf(node)); transport != nil {
			declared, _ := plain(getPath(node, "type")).(string)
			transport.AssumeType(redelivery.Type(declared))
		}
	}
}

// Settles says whether the manifest declares what a remark is about.
func (m *Manifest) Settles(remark Note) bool {
	return remark.Field != "" && getPath(m.object, remark.Field) != nil
}

// Asks says whether the manifest has the note, at its transport or field: an update leaves out what a person has settled.
func (m *Manifest) Asks(note Note) bool {
	if note.Transport == "" {
		field := getPath(m.object, "spec."+note.Field)
		return field != nil && strings.Contains(field.LineComment, note.Comment())
	}
	transports := getPath(m.object, "spec.transports")
	return transports != nil && slices.ContainsFunc(transports.Content, func(transport *yaml.Node) bool {
		return nameOf(transport) == note.Transport && strings.Contains(transport.HeadComment, note.Comment())
	})
}

// originPattern is a comment that says where a value came from: from FILE:LINE KEY.
var originPattern = regexp.MustCompile(`^` + originPrefix + `.+:\d+ \S`)

// stripComments removes what an earlier import wrote, wherever editing has moved it.
func stripComments(node *yaml.Node) {
	for _, comment := range []*string{&node.HeadComment, &node.LineComment, &node.FootComment} {
		var lines []string
		for line := range strings.SplitSeq(*comment, "\n") {
			text := strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(line), "#"))
			if !originPattern.MatchString(text) && !strings.HasPrefix(text, notePrefix) && text != prunesByDefault {
				lines = append(lines, line)
			}
		}
		*comment = strings.Join(lines, "\n")
	}
	for _, child := range node.Content {
		stripComments(child)
	}
}
