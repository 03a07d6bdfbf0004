package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// cluster locates the cluster from kubectl's flags, kubeconfig files and environment. It uses
// client-go's flags instead of k8s.io/cli-runtime, whose dependencies (kubectl's printers and
// kustomize) would take up a fifth of the binary.
type cluster struct {
	rules         *clientcmd.ClientConfigLoadingRules
	overrides     clientcmd.ConfigOverrides
	allNamespaces bool
}

func newCluster() *cluster {
	return &cluster{rules: clientcmd.NewDefaultClientConfigLoadingRules()}
}

// addFlags adds kubectl's flags. The help shows only the common ones.
func (c *cluster) addFlags(command *cobra.Command) {
	names := clientcmd.RecommendedConfigOverrideFlags("")
	names.ClusterOverrideFlags.APIServer.ShortName = "s"
	// Omit --username and --password. An empty name keeps a flag from being registered.
	names.AuthOverrideFlags.Username.LongName = ""
	names.AuthOverrideFlags.Password.LongName = ""
	names.ContextOverrideFlags.Namespace.Description = "the namespace (default: that of the context)"
	names.CurrentContext.Description = "the kubeconfig context to use"
	var overrides pflag.FlagSet
	clientcmd.BindOverrideFlags(&c.overrides, &overrides, names)
	overrides.VisitAll(func(flag *pflag.Flag) {
		flag.Hidden = flag.Name != clientcmd.FlagNamespace && flag.Name != clientcmd.FlagContext
	})
	command.Flags().AddFlagSet(&overrides)
	command.Flags().StringVar(&c.rules.ExplicitPath, clientcmd.RecommendedConfigPathFlag, "", "the kubeconfig file to use")
	complete(command, "namespace", c.completeNamespaces)
	complete(command, "context", c.completeContexts)
}

// kubeconfig merges the files, environment and flags.
func (c *cluster) kubeconfig() clientcmd.ClientConfig {
	return clientcmd.NewNonInteractiveDeferredLoadingClientConfig(c.rules, &c.overrides)
}

func (c *cluster) addAllNamespacesFlag(command *cobra.Command) {
	command.Flags().BoolVarP(&c.allNamespaces, "all-namespaces", "A", false, "list resources in all namespaces")
}

// inboxResource is the resource type in the API server's paths.
const inboxResource = "messaginginboxes"

// connection provides access to a cluster. It uses the REST client, because controller-runtime's
// client would add over 300 packages to the build.
type connection struct {
	client    *rest.RESTClient
	namespace string
}

// connect creates the client without contacting the API server.
func (c *cluster) connect() (*connection, error) {
	config, err := c.kubeconfig().ClientConfig()
	if clientcmd.IsEmptyConfig(err) {
		return nil, errors.New("no cluster is configured: set KUBECONFIG or --kubeconfig to a file that names one, or --server")
	}
	if err != nil {
		return nil, fmt.Errorf("finding the cluster: %w", err)
	}
	config.WarningHandler = rest.NewWarningWriter(os.Stderr, rest.WarningWriterOptions{Deduplicate: true})
	namespace, _, err := c.kubeconfig().Namespace()
	if err != nil {
		return nil, fmt.Errorf("finding the namespace: %w", err)
	}
	scheme := runtime.NewScheme()
	if err = errors.Join(corev1.AddToScheme(scheme), v1alpha1.AddToScheme(scheme)); err != nil {
		return nil, err
	}
	config.APIPath = "/apis"
	config.GroupVersion = &v1alpha1.GroupVersion
	config.NegotiatedSerializer = serializer.NewCodecFactory(scheme).WithoutConversion()
	config.UserAgent = rest.DefaultKubernetesUserAgent()
	client, err := rest.RESTClientFor(config)
	if err != nil {
		return nil, fmt.Errorf("connecting to the cluster: %w", err)
	}
	return &connection{client: client, namespace: namespace}, nil
}

// inbox gets the named resource from the connection's namespace.
func (c *connection) inbox(ctx context.Context, name string) (*v1alpha1.MessagingInbox, error) {
	inbox := &v1alpha1.MessagingInbox{}
	request := c.client.Get().Namespace(c.namespace).Resource(inboxResource).Name(name)
	if err := request.Do(ctx).Into(inbox); err != nil {
		return nil, fmt.Errorf("reading %s in namespace %s: %w", name, c.namespace, explainMissingCRD(err))
	}
	setKind(inbox)
	return inbox, nil
}

// patch applies a merge patch to the named resource and returns the result. Server-side apply would
// take the fields from their manager.
func (c *connection) patch(ctx context.Context, name string, changes map[string]any) (*v1alpha1.MessagingInbox, error) {
	body, err := json.Marshal(changes)
	if err != nil {
		return nil, err
	}
	inbox := &v1alpha1.MessagingInbox{}
	request := c.client.Patch(types.MergePatchType).Namespace(c.namespace).Resource(inboxResource).Name(name)
	if err = request.Param("fieldManager", fieldManager).Body(body).Do(ctx).Into(inbox); err != nil {
		return nil, explainMissingCRD(err)
	}
	setKind(inbox)
	return inbox, nil
}

func (c *connection) onlyInbox(ctx context.Context, name string) ([]*v1alpha1.MessagingInbox, error) {
	inbox, err := c.inbox(ctx, name)
	if err != nil {
		return nil, err
	}
	return []*v1alpha1.MessagingInbox{inbox}, nil
}

// inboxes lists the resources in the connection's namespace or in all namespaces.
func (c *connection) inboxes(ctx context.Context, allNamespaces bool) (*v1alpha1.MessagingInboxList, error) {
	list := &v1alpha1.MessagingInboxList{}
	where := "all namespaces"
	namespace := metav1.NamespaceAll
	if !allNamespaces {
		where = "namespace " + c.namespace
		namespace = c.namespace
	}
	if err := c.client.Get().Namespace(namespace).Resource(inboxResource).Do(ctx).Into(list); err != nil {
		return nil, fmt.Errorf("listing the resources of %s: %w", where, explainMissingCRD(err))
	}
	list.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind(v1alpha1.Kind + "List"))
	for i := range list.Items {
		setKind(&list.Items[i])
	}
	return list, nil
}

// explainMissingCRD replaces the error if the API server does not know the resource type. It then answers
// with a plain 404 page, whereas a missing resource gets a Status object.
func explainMissingCRD(err error) error {
	if apierrors.IsNotFound(err) && apierrors.IsUnexpectedServerError(err) {
		return errors.New("the operator's CRD is not installed in this cluster: install the operator, or choose another --context")
	}
	return err
}

// setKind sets the kind, which the client leaves empty and printers need.
func setKind(inbox *v1alpha1.MessagingInbox) {
	inbox.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind(v1alpha1.Kind))
}

// resourceName formats a resource name as kubectl does.
func resourceName(name string) string {
	return fmt.Sprintf("messaginginbox.%s/%s", v1alpha1.GroupVersion.Group, name)
}

// inboxName returns the NAME of an argument such as inbox/NAME, for each form of the resource type
// that kubectl accepts. It returns other arguments unchanged.
func inboxName(argument string) string {
	resource, name, _ := strings.Cut(argument, "/")
	resource, group, _ := strings.Cut(strings.ToLower(resource), ".")
	api := v1alpha1.GroupVersion
	if name != "" && slices.Contains([]string{"inbox", "messaginginbox", inboxResource}, resource) &&
		slices.Contains([]string{"", api.Group, api.Version + "." + api.Group}, group) {
		return name
	}
	return argument
}
