package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
)

// completionTimeout bounds how long a shell waits for names from the cluster.
const completionTimeout = "3s"

// complete registers the completion of a flag's value.
func complete(command *cobra.Command, flag string, values cobra.CompletionFunc) {
	if err := command.RegisterFlagCompletionFunc(flag, values); err != nil {
		panic(err) // The flag is undefined or already has a completion function.
	}
}

// completeName completes the first argument with the resource names in the namespace.
func (c *cluster) completeName(
	command *cobra.Command, arguments []string, typed string,
) ([]cobra.Completion, cobra.ShellCompDirective) {
	if len(arguments) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	connected, ok := c.connectForCompletion()
	if !ok {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	list, err := connected.inboxes(command.Context(), false)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	names := make([]string, 0, len(list.Items))
	for i := range list.Items {
		names = append(names, list.Items[i].Name)
	}
	return filterByPrefix(names, typed), cobra.ShellCompDirectiveNoFileComp
}

func (c *cluster) completeNamespaces(
	command *cobra.Command, _ []string, typed string,
) ([]cobra.Completion, cobra.ShellCompDirective) {
	connected, ok := c.connectForCompletion()
	if !ok {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var list corev1.NamespaceList
	if err := connected.client.Get().AbsPath("/api/v1/namespaces").Do(command.Context()).Into(&list); err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	names := make([]string, 0, len(list.Items))
	for i := range list.Items {
		names = append(names, list.Items[i].Name)
	}
	return filterByPrefix(names, typed), cobra.ShellCompDirectiveNoFileComp
}

func (c *cluster) completeContexts(_ *cobra.Command, _ []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
	config, err := c.kubeconfig().RawConfig()
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	names := make([]string, 0, len(config.Contexts))
	for name := range config.Contexts {
		names = append(names, name)
	}
	return filterByPrefix(names, typed), cobra.ShellCompDirectiveNoFileComp
}

// connectForCompletion connects for shell completion, with a short timeout and no error messages.
func (c *cluster) connectForCompletion() (*connection, bool) {
	if c.overrides.Timeout == "0" {
		c.overrides.Timeout = completionTimeout
	}
	connected, err := c.connect()
	return connected, err == nil
}

func filterByPrefix(names []string, typed string) []string {
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, typed) })
	slices.Sort(names)
	return names
}

// oneOf completes a flag from a fixed list of values.
func oneOf(values ...string) cobra.CompletionFunc {
	return cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp)
}

// listOf completes the last value of a flag that takes several, separated by commas.
func listOf[T ~string](values []T) cobra.CompletionFunc {
	return func(_ *cobra.Command, _ []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		earlier := typed[:strings.LastIndex(typed, ",")+1]
		lists := make([]string, 0, len(values))
		for _, value := range values {
			lists = append(lists, earlier+string(value))
		}
		return filterByPrefix(lists, typed), cobra.ShellCompDirectiveNoFileComp
	}
}
