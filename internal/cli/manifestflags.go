package cli

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/run/runconfig"
)

const (
	// databaseURLVariable holds the connection URL, which must not be passed as an argument.
	databaseURLVariable = runconfig.DatabasePrefix + runconfig.URLSuffix

	outputText = "text"
	outputJSON = "json"
)

// environmentHelp describes the variables that take the place of a manifest's Secrets.
const environmentHelp = `Environment variables take the place of the manifest's Secrets, which only a
cluster requires:

  INBOX_DATABASE_URL      the inbox's database, including its Doctrine queues
  INBOX_QUEUE_<NAME>_URL  a scanned transport that has queue.secretRef, in
                          Redis or in another database;
                          <NAME> is the transport's name in upper case, with _
                          for all but letters and digits

For TLS, replace _URL with _CA, _CERTIFICATE and _KEY (all in PEM). For Redis
sentinels, replace it with _SENTINEL_USERNAME and _SENTINEL_PASSWORD.`

// addManifestFlags adds the flags shared by commands that read manifests.
func addManifestFlags(command *cobra.Command, files *[]string, output *string) {
	command.Flags().StringArrayVarP(files, "filename", "f", nil, "a manifest, or - for standard input; may be repeated")
	addFormatFlag(command, output)
}

// addFormatFlag adds -o with the formats text and json.
func addFormatFlag(command *cobra.Command, output *string) {
	command.Flags().StringVarP(output, "output", "o", outputText, "output format: text or json")
	complete(command, "output", oneOf(outputText, outputJSON))
	command.PreRunE = func(*cobra.Command, []string) error {
		if *output != outputText && *output != outputJSON {
			return fmt.Errorf("--output is %q; it can be %s or %s", *output, outputText, outputJSON)
		}
		return nil
	}
}

func qualified(namespace, name string) string {
	if namespace == "" {
		return name
	}
	return namespace + "/" + name
}

// addSingleManifestFlags is addManifestFlags for a command that works on one table.
func addSingleManifestFlags(command *cobra.Command, files *[]string, output *string) {
	addManifestFlags(command, files, output)
	command.Flag("filename").Usage = "a manifest with one MessagingInbox, or - for standard input"
}

// readManifest returns the only MessagingInbox in the files.
func readManifest(files []string) (*v1alpha1.MessagingInbox, error) {
	if len(files) == 0 {
		return nil, errors.New("no manifest given; name one with -f FILE")
	}
	inboxes, err := readManifests(files)
	if err != nil {
		return nil, err
	}
	if len(inboxes) != 1 {
		return nil, fmt.Errorf("found %d MessagingInbox resources; run the command once for each", len(inboxes))
	}
	return inboxes[0], nil
}

// noResource rejects all arguments. For a resource name, it points to clusterCommand, the plugin's
// equivalent, if there is one.
func noResource(clusterCommand string) cobra.PositionalArgs {
	return func(command *cobra.Command, arguments []string) error {
		switch {
		case len(arguments) == 0:
			return nil
		case strings.Contains(arguments[0], "://"):
			return fmt.Errorf("%s takes no URL as an argument: set the environment variable %s to it",
				command.Name(), databaseURLVariable)
		case clusterCommand == "" || isFile(arguments[0]):
			return fmt.Errorf("%s takes no arguments; name the manifest with -f", command.Name())
		}
		return fmt.Errorf("%s reads a manifest, which -f names; for a resource in a cluster, run: %s %s",
			command.Name(), pluginName, fmt.Sprintf(clusterCommand, arguments[0]))
	}
}

// onlyFurtherManifests is like noResource, but accepts arguments together with -f, because a shell
// expands -f *.yaml to -f a.yaml b.yaml.
func onlyFurtherManifests(clusterCommand string) cobra.PositionalArgs {
	return func(command *cobra.Command, arguments []string) error {
		if command.Flags().Changed("filename") {
			return nil
		}
		return noResource(clusterCommand)(command, arguments)
	}
}

// isFile reports whether an argument looks like a file name rather than a resource name.
func isFile(argument string) bool {
	name := inboxName(argument)
	extension := filepath.Ext(name)
	hasFileExtension := extension == ".yaml" || extension == ".yml" || extension == ".json"
	return hasFileExtension || strings.Contains(name, "/") || name == "-"
}
