package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/hack/cluster/elevate"
	"github.com/messaginginbox/operator/hack/cluster/image"
	"github.com/messaginginbox/operator/hack/cluster/node"
	"github.com/messaginginbox/operator/hack/cluster/progress"
)

func newUp(o *options) *cobra.Command {
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "up",
		Short: "Start the cluster and print KUBECONFIG=PATH",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			show := progress.New(os.Stderr)
			tools, err := node.FindTools()
			if err != nil {
				return err
			}
			if tools.Binaries, err = o.ensure(cmd, show); err != nil {
				return err
			}
			if !elevate.Root() {
				// Create the parent before sudo, so that the user owns it.
				if err = os.MkdirAll(filepath.Dir(o.directory), 0o755); err != nil {
					return fmt.Errorf("create the parent of the state directory: %w", err)
				}
				return elevate.Run(cmd.Context(),
					[]string{"up", "--dir", o.directory, "--binaries", tools.Binaries, "--timeout", timeout.String()})
			}
			started := time.Now()
			already, err := node.Up(cmd.Context(), o.layout(), tools, timeout, show)
			if err != nil {
				return err
			}
			if already {
				fmt.Fprintln(os.Stderr, "the cluster is already running")
			} else {
				fmt.Fprintln(os.Stderr, "the cluster started in", progress.Elapsed(time.Since(started)))
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "KUBECONFIG=%s\n", o.layout().Kubeconfig())
			return err
		},
	}
	cmd.Flags().DurationVar(&timeout, "timeout", defaultTimeout, "how long to wait until the node is ready")
	return cmd
}

func newCheck(o *options) *cobra.Command {
	var onlyPrivileges bool
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Fail if this host cannot run a node",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if _, err := node.FindTools(); err != nil && !onlyPrivileges {
				return err
			}
			if !elevate.Root() {
				return elevate.Run(cmd.Context(), []string{"check", "--privileges", "--dir", o.directory})
			}
			return node.CheckPrivileges(o.layout())
		},
	}
	cmd.Flags().BoolVar(&onlyPrivileges, "privileges", false, "check only the privileges, not the packages")
	return cmd
}

func newDown(o *options) *cobra.Command {
	return &cobra.Command{
		Use:   "down",
		Short: "Stop the cluster and delete its state",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !elevate.Root() {
				return elevate.Run(cmd.Context(), []string{"down", "--dir", o.directory})
			}
			existed, err := node.Down(o.layout())
			if err != nil {
				return err
			}
			if !existed {
				fmt.Fprintln(os.Stderr, "there is no cluster in", o.directory)
			}
			return nil
		},
	}
}

func newImage(o *options) *cobra.Command {
	var entrypoint string
	cmd := &cobra.Command{
		Use:   "image NAME:TAG=BINARY...",
		Short: "Build an image of each static binary and load it into the cluster",
		Long: `Build an image of each static binary and load it into the cluster.

The image has one layer with the binary and /tmp, and runs as user ` + image.User + `.
Use imagePullPolicy IfNotPresent or Never: there is no registry to pull it from.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, arguments []string) error {
			specs, err := parseSpecs(arguments, entrypoint)
			if err != nil {
				return err
			}
			return loadImages(cmd, o, specs)
		},
	}
	cmd.Flags().StringVar(&entrypoint, "entrypoint", "", "path of the binary in the image (default: its own name in the root)")
	return cmd
}

func newLoad(o *options) *cobra.Command {
	return &cobra.Command{
		Use:   "load ARCHIVE...",
		Short: "Load image archives into the cluster",
		Args:  cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, archives []string) error {
			return load(cmd, o, archives)
		},
	}
}

// newInit returns the hidden command that up runs in new namespaces.
func newInit() *cobra.Command {
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:    node.InitCommand,
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			directory, err := cmd.Flags().GetString("dir")
			if err != nil {
				return err
			}
			return node.RunInit(directory, timeout)
		},
	}
	cmd.Flags().DurationVar(&timeout, "timeout", defaultTimeout, "how long to wait until the node is ready")
	return cmd
}

func parseSpecs(arguments []string, entrypoint string) ([]image.Spec, error) {
	specs := make([]image.Spec, 0, len(arguments))
	for _, argument := range arguments {
		spec, err := image.ParseSpec(argument, entrypoint)
		if err != nil {
			return nil, err
		}
		specs = append(specs, spec)
	}
	return specs, nil
}

func loadImages(cmd *cobra.Command, o *options, specs []image.Spec) error {
	dir, err := os.MkdirTemp("", "messaginginbox-image-")
	if err != nil {
		return fmt.Errorf("create a directory for the images: %w", err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	archives := make([]string, 0, len(specs))
	for i, spec := range specs {
		archive := filepath.Join(dir, fmt.Sprintf("%d.tar", i))
		if err := writeImage(spec, archive); err != nil {
			return err
		}
		archives = append(archives, archive)
	}
	return load(cmd, o, archives)
}

func writeImage(spec image.Spec, path string) error {
	file, err := os.Create(path)
	if err != nil {
		return fmt.Errorf("write the image %s: %w", spec.Tag, err)
	}
	return errors.Join(image.Write(spec, file), file.Close())
}

func load(cmd *cobra.Command, o *options, archives []string) error {
	cluster, err := node.Running(o.layout())
	if err != nil {
		return err
	}
	if !elevate.Root() {
		return elevate.Run(cmd.Context(), append([]string{"load", "--dir", o.directory, "--"}, archives...))
	}
	for _, archive := range archives {
		if err := cluster.Load(cmd.Context(), archive); err != nil {
			return err
		}
	}
	return nil
}
