package cli

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// addDurationFlag adds a duration flag that accepts days, as a manifest does.
func addDurationFlag(command *cobra.Command, target *time.Duration, name string, fallback time.Duration, usage string) {
	*target = fallback
	command.Flags().Var((*durationFlag)(target), name, usage)
}

// durationFlag implements pflag.Value.
type durationFlag time.Duration

func (*durationFlag) Type() string { return "duration" }

func (f *durationFlag) String() string {
	return v1alpha1.CompactDuration{Duration: time.Duration(*f)}.String()
}

func (f *durationFlag) Set(text string) error {
	d, err := v1alpha1.ParseDuration(text)
	*f = durationFlag(d)
	return err
}
