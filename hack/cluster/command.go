package main

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/hack/cluster/binaries"
	"github.com/messaginginbox/operator/hack/cluster/node"
	"github.com/messaginginbox/operator/hack/cluster/progress"
)

// defaultTimeout allows for a slow host.
const defaultTimeout = 4 * time.Minute

// options holds the global flags.
type options struct {
	directory string // state directory
	binaries  string // directory of the binaries; empty means the cache
	source    string // path of hack/cluster; empty means search for it
	prebuilt  bool   // fail instead of compiling Kubernetes
}

func newCommand() *cobra.Command {
	var o options
	root := &cobra.Command{
		Use:           "cluster",
		Short:         "A real single-node Kubernetes for the tests and the demo",
		SilenceUsage:  true,
		SilenceErrors: true,
		PersistentPreRunE: func(*cobra.Command, []string) error {
			return o.complete()
		},
	}
	root.PersistentFlags().StringVar(&o.directory, "dir", "", "state directory of the cluster (default: below the user's cache directory)")
	root.PersistentFlags().StringVar(&o.binaries, "binaries", "", "directory of the node's binaries (default: download or build them)")
	root.PersistentFlags().StringVar(&o.source, "source", "", "path of hack/cluster (default: search from the working directory)")
	root.AddCommand(newBinaries(&o), newCheck(&o), newUp(&o), newDown(&o), newStatus(&o),
		newKubeconfig(&o), newGateway(&o), newImage(&o), newLoad(&o), newInit())
	return root
}

// complete defaults the state directory and makes it absolute, because its path identifies the
// cluster.
func (o *options) complete() error {
	if o.directory == "" {
		cache, err := os.UserCacheDir()
		if err != nil {
			return fmt.Errorf("find the user's cache directory (or give --dir): %w", err)
		}
		o.directory = filepath.Join(cache, "messaginginbox-operator", "cluster")
	}
	absolute, err := filepath.Abs(o.directory)
	if err != nil {
		return fmt.Errorf("find the state directory: %w", err)
	}
	o.directory = absolute
	return nil
}

func (o *options) layout() node.Layout { return node.Layout{Dir: o.directory} }

// ensure returns a directory that contains the node's binaries.
func (o *options) ensure(cmd *cobra.Command, show *progress.Printer) (string, error) {
	if o.binaries != "" {
		return filepath.Abs(o.binaries)
	}
	source := o.source
	if source == "" {
		working, err := os.Getwd()
		if err != nil {
			return "", fmt.Errorf("find the working directory: %w", err)
		}
		if source, err = binaries.FindSource(working); err != nil {
			return "", err
		}
	}
	directory, err := binaries.Directory(source)
	if err != nil {
		return "", err
	}
	if o.prebuilt {
		if err = binaries.InstallPrebuilt(cmd.Context(), directory, binaries.Kubernetes(), show); err != nil {
			return "", err
		}
	}
	return directory, binaries.Ensure(cmd.Context(), source, directory, binaries.All(), show)
}

func newBinaries(o *options) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "binaries",
		Short: "Download or build missing binaries and print their directory",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			directory, err := o.ensure(cmd, progress.New(os.Stderr))
			if err != nil {
				return err
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), directory)
			return err
		},
	}
	cmd.Flags().BoolVar(&o.prebuilt, "prebuilt", false, "fail instead of compiling Kubernetes")
	return cmd
}

func newKubeconfig(o *options) *cobra.Command {
	return newPrint(o, "kubeconfig", "Print the path of the kubeconfig", func(cluster *node.Cluster) (string, error) {
		return cluster.Layout.Kubeconfig(), nil
	})
}

func newGateway(o *options) *cobra.Command {
	return newPrint(o, "gateway", "Print the address at which a pod reaches this host", func(cluster *node.Cluster) (string, error) {
		return cluster.State.Network.Host().String(), nil
	})
}

func newStatus(o *options) *cobra.Command {
	return newPrint(o, "status", "Print the node's addresses and processes", func(cluster *node.Cluster) (string, error) {
		parts, err := cluster.Processes()
		state := cluster.State
		text := fmt.Sprintf("state       %s\nkubeconfig  %s\nkubectl     %s\naddress     %s\ngateway     %s\npods        %s",
			cluster.Layout.Dir, cluster.Layout.Kubeconfig(), filepath.Join(state.Tools.Binaries, "kubectl"),
			state.Network.Node(), state.Network.Host(), state.Network.Subnet)
		for _, part := range parts {
			text += fmt.Sprintf("\n%-24s process %-8d %s", part.Name, part.PID, cluster.Layout.Log(part.Name))
		}
		return text, err
	})
}

// newPrint returns a command that prints information about the running cluster.
func newPrint(o *options, use, short string, text func(*node.Cluster) (string, error)) *cobra.Command {
	return &cobra.Command{
		Use:   use,
		Short: short,
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cluster, err := node.Running(o.layout())
			if err != nil {
				return err
			}
			found, err := text(cluster)
			if err != nil {
				return err
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), found)
			return err
		},
	}
}
