package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestNewCommand_DependsOnBinaryName(t *testing.T) {
	for path, want := range map[string]string{
		"inbox":                            "inbox",
		"/usr/local/bin/inbox":             "inbox",
		"/ko-app/operator":                 "inbox",
		"/usr/local/bin/kubectl-inbox":     "kubectl inbox",
		"kubectl-inbox.exe":                "kubectl inbox",
		"/opt/kubectl_complete-inbox":      "kubectl inbox",
		"/opt/kubectl-inbox/bin/something": "inbox",
	} {
		must.Equal(t, NewCommand([]string{path}).CommandPath(), want, path)
	}
	must.Equal(t, NewCommand(nil).CommandPath(), "inbox", "without a path")
}

// Cobra detects conflicting flags only when a command is used, so visit every command.
func TestCommands_HaveHelp(t *testing.T) {
	var visit func(command *cobra.Command)
	visit = func(command *cobra.Command) {
		if command.Short == "" || strings.HasSuffix(command.Short, ".") {
			t.Errorf("%s: Short = %q, want non-empty text without a trailing period", command.CommandPath(), command.Short)
		}
		_ = command.UsageString() // panics when two flags share a letter
		for _, child := range command.Commands() {
			visit(child)
		}
	}
	visit(NewCommand([]string{"inbox"}))
	visit(NewCommand([]string{pluginBinary}))
}

func TestPlugin_ExplainsMissingCRD(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler()) // An API server answers so for an unknown group.
	defer server.Close()
	for _, arguments := range []string{"status", "status orders", "prune orders --now"} {
		command := NewPluginCommand()
		command.SetArgs(append(strings.Fields(arguments), "--kubeconfig", os.DevNull, "--server", server.URL))
		must.Contain(t, fmt.Sprint(command.Execute()), "the operator's CRD is not installed in this cluster")
	}
}

func TestInboxName_AcceptsResourceTypes(t *testing.T) {
	for _, argument := range []string{
		"orders", "inbox/orders", "MessagingInbox/orders", "messaginginboxes/orders", resourceName("orders"),
		"messaginginboxes.v1alpha1.messaginginbox.dev/orders",
	} {
		must.Equal(t, inboxName(argument), "orders", argument)
	}
	for _, argument := range []string{"inbox", "inbox/", "deployment/orders", "inbox.example.com/orders"} {
		must.Equal(t, inboxName(argument), argument)
	}
}
