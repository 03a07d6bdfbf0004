package importer

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// Manifest returns the resource as YAML. It omits defaults, and has TODOs and advice as comments.
func (r *Result) Manifest() ([]byte, error) {
	head := section{}
	head.set("apiVersion", v1alpha1.GroupVersion.String(), "", nil)
	head.set("kind", v1alpha1.Kind, "", nil)
	head.set("metadata.name", r.options.Name, "", nil)
	head.set("metadata.namespace", r.options.Namespace, "", nil)
	head.todos = r.shared.todos
	root := &yaml.Node{Kind: yaml.MappingNode}
	err := head.encode(root)
	spec := section{fields: r.shared.fields}
	err = errors.Join(err, spec.encode(nodeAt(root, "spec")))
	lastKey(root).HeadComment = r.advice
	if r.periodComment != "" {
		lastKey(nodeAt(root, "spec.retention")).FootComment = r.periodComment
	}
	list := nodeAt(root, "spec.transports")
	lastKey(nodeAt(root, "spec")).HeadComment = codeComment(r.config.Code)
	list.Kind = yaml.SequenceNode
	for _, s := range r.transports {
		item := &yaml.Node{Kind: yaml.MappingNode}
		err = errors.Join(err, nodeAt(item, "name").Encode(s.name), s.encode(item))
		list.Content = append(list.Content, item)
	}
	if r.Unsupported != nil {
		nodeAt(root, "spec.suspend").LineComment = "only PostgreSQL is supported"
	}
	if r.Spec != nil && r.Spec.Pruning.Suspend {
		nodeAt(root, "spec.pruning.suspend").LineComment = "remove if the unread files change nothing in this manifest"
	}
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	if err = errors.Join(err, encoder.Encode(root), encoder.Close()); err != nil {
		return nil, fmt.Errorf("encoding the manifest: %w", err)
	}
	return out.Bytes(), nil
}

// lastKey returns the key that nodeAt has most recently added to a map.
func lastKey(node *yaml.Node) *yaml.Node { return node.Content[len(node.Content)-2] }

// codeComment names the fields that the PHP files call for. Import cannot set them, because a text
// search does not show on which transport a class runs.
func codeComment(code messenger.Code) string {
	var lines []string
	if len(code.BatchHandlers) > 0 {
		lines = append(lines, describeUses(code.BatchHandlers, messenger.BatchHandlerInterface),
			`Keep the messages of each batch handler on a transport without an inbox, and set "batchHandlers: true" there.`)
	}
	if len(code.AfterCurrentBus) > 0 {
		lines = append(lines, describeUses(code.AfterCurrentBus, messenger.AfterCurrentBusStamp))
	}
	if len(code.Chains) > 0 {
		lines = append(lines, describeUses(code.Chains, messenger.ChainStamp))
	}
	if len(code.AfterCurrentBus) > 0 || len(code.Chains) > 0 {
		lines = append(lines, "Remove the stamp, or send the message to a transport with an outbox.",
			"List that transport in dispatchesAfterCurrentBus of the handler's transport.")
	}
	return strings.Join(lines, "\n")
}

// describeUses names the first file that uses a class. It omits the line, which would soon be out of date.
func describeUses(uses []messenger.Position, class string) string {
	first := display.OneLine(uses[0].File)
	if len(uses) == 1 {
		return fmt.Sprintf("%s uses %s.", first, class)
	}
	return fmt.Sprintf("%s and %s use %s.", first, display.Count(len(uses)-1, "other file"), class)
}

func (s *section) encode(node *yaml.Node) error {
	if len(s.todos) > 0 {
		node.HeadComment = "TODO: " + strings.Join(s.todos, "\nTODO: ")
	}
	var err error
	for _, f := range s.fields {
		if f.value != f.fallback {
			err = errors.Join(err, nodeAt(node, f.path).Encode(readable(f.value)))
		}
	}
	// Write a placeholder that the API server rejects, so that the user has to fill in the field.
	if s.required != "" {
		nodeAt(node, s.required).SetString("TODO")
	}
	return err
}

func readable(value any) any {
	if duration, ok := value.(time.Duration); ok {
		return display.Duration(duration)
	}
	return value
}

// nodeAt returns the node at a dotted path. It creates missing nodes as maps.
func nodeAt(node *yaml.Node, path string) *yaml.Node {
	for key := range strings.SplitSeq(path, ".") {
		i := 0
		for i < len(node.Content) && node.Content[i].Value != key {
			i += 2
		}
		if i == len(node.Content) {
			node.Content = append(node.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: key}, &yaml.Node{Kind: yaml.MappingNode})
		}
		node = node.Content[i+1]
	}
	return node
}

// secret is a Secret that the user has to create. content describes its value.
type secret struct{ name, kind, server, content string }

// secretFor returns the name of a server's Secret, which all its transports share.
func (r *Result) secretFor(kind, server, content string) string {
	if i := slices.IndexFunc(r.secrets, func(s secret) bool { return s.kind == kind && s.server == server }); i >= 0 {
		return r.secrets[i].name
	}
	name := r.options.Name + "-" + kind
	isTaken := func(s secret) bool { return s.name == name }
	for n := 2; name == r.options.Secret || slices.ContainsFunc(r.secrets, isTaken); n++ {
		name = fmt.Sprintf("%s-%s-%d", r.options.Name, kind, n)
	}
	r.secrets = append(r.secrets, secret{name, kind, server, content})
	return name
}

// Todos returns the facts that the user has to add to the manifest.
func (r *Result) Todos() []string {
	todos := slices.Clone(r.shared.todos)
	for _, s := range r.transports {
		for _, todo := range s.todos {
			todos = append(todos, fmt.Sprintf("transport %q: %s", s.name, todo))
		}
	}
	return todos
}

// Notes returns the notes and how to provide the URLs, one per line.
func (r *Result) Notes() string {
	var out strings.Builder
	for _, note := range r.notes {
		fmt.Fprintf(&out, "note: %s\n", note)
	}
	forKubernetes := r.options.Secret != "" || r.options.Namespace != ""
	if forKubernetes {
		return out.String() + r.secretCommands()
	}
	return out.String() + r.variableNotes()
}

// secretCommands returns the commands that create the Secrets.
func (r *Result) secretCommands() string {
	command := "kubectl create secret generic"
	if r.options.Namespace != "" {
		command += " --namespace " + r.options.Namespace
	}
	var out strings.Builder
	for _, s := range r.secrets {
		fmt.Fprintf(&out, "run: %s %s --from-literal=url=%s\n", command, s.name, placeholder(s.content))
	}
	return out.String()
}

// variableNotes lists the environment variables that the CLI needs besides the application's DATABASE_URL.
func (r *Result) variableNotes() string {
	var variables strings.Builder
	if !runconfig.AllowsFallback(r.Spec) {
		fmt.Fprintf(&variables, "  %s=%s\n", runconfig.DatabasePrefix+runconfig.URLSuffix, placeholder(r.databaseURL()))
	}
	for i, queue := range runconfig.Queues(r.Spec) {
		if url := r.transports[i].url; url != "" {
			fmt.Fprintf(&variables, "  %s=%s\n", queue.EnvPrefix+runconfig.URLSuffix, placeholder(url))
		}
	}
	if variables.Len() == 0 {
		return ""
	}
	return "note: For inbox prune, set these variables. For Kubernetes, import again with --namespace or --secret.\n" + variables.String()
}

// placeholder formats the description of a value as one word for a shell.
func placeholder(description string) string {
	return "'<" + strings.ReplaceAll(description, "'", "") + ">'"
}
