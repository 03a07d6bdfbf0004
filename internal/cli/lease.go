package cli

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/inbox/lease"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/internal/run/runconfig"
	"github.com/messaginginbox/operator/internal/run/runner"
	"github.com/messaginginbox/operator/internal/standalone"
)

func newReleaseLeaseCommand() *cobra.Command {
	var files []string
	command := &cobra.Command{
		Use:   "release-lease ID -f FILE",
		Short: "Remove an abandoned lease, or lower a manifest's own",
		Long: `Removes a retention lease from the inbox table of the manifest, before it
expires. Other resources may then delete the records that it protected. Release
a lease only if its resource is gone and none of its messages can be
redelivered. Only rows that have not been refreshed for 25 hours are removed.
"kubectl inbox acknowledge" does the same without database access.

The manifest's own lease is never released. If an earlier version of the
manifest required a longer retention, the command lowers the lease to the
present retention and restarts the hold. Do that only if the longer value was a
mistake. The role then needs SELECT, INSERT and UPDATE.

After a rollback, a lease can have rows that this version cannot parse, which
stop all deletion. The command removes them once they are 25 hours old, even if
the lease is live or the manifest's own. The readable rows of such a lease stay
unchanged; to lower it, run the command again.

"inbox check" and status.retention.otherLeases list the ids. The connection URL
comes from the environment variable ` + databaseURLVariable + `; its role needs SELECT
and DELETE.

` + fallbackHelp + `

Exit code 0: rows were removed, or the lease was lowered. 1: nothing was
changed, unparsable rows remain, or an error.`,
		Example: "  inbox release-lease 3f2a91bc07 -f inbox.yaml",
		Args:    exactlyOneLeaseID,
		RunE: func(command *cobra.Command, arguments []string) error {
			id := arguments[0]
			if err := validateLeaseID(id); err != nil {
				return err
			}
			inbox, err := readManifest(files)
			if err != nil {
				return err
			}
			return releaseLease(command, inbox, id)
		},
	}
	command.Flags().StringArrayVarP(&files, "filename", "f", nil, "a manifest that names the table, or - for standard input")
	return command
}

func exactlyOneLeaseID(command *cobra.Command, arguments []string) error {
	if len(arguments) != 1 || isFile(arguments[0]) {
		return fmt.Errorf("%s takes one lease id as its argument; name the manifest with -f", command.Name())
	}
	return nil
}

func releaseLease(command *cobra.Command, inbox *v1alpha1.MessagingInbox, id string) error {
	env := databaseEnvironment(command, inbox)
	announceFallback(command, env)
	own := id == standalone.LeaseID(inbox)
	removal, err := runner.ReleaseLease(command.Context(), runconfig.Contract(&inbox.Spec), env, id, own)
	if err == nil {
		return reportRemoval(command.OutOrStdout(), id, removal)
	}
	if !errors.Is(err, lease.ErrOwn) {
		return err
	}
	retention, err := standalone.LowerLease(command.Context(), inbox, env)
	if err != nil {
		return err
	}
	return printLine(command.OutOrStdout(), "Lowered lease %s to %s. The next run restarts the hold.",
		id, display.WithDays(redelivery.RoundUp(retention)))
}

// reportRemoval prints which rows were removed. It fails if unparsable rows remain.
func reportRemoval(out io.Writer, id string, removal lease.Removal) error {
	var sentences []string
	if len(removal.Unparsable) > 0 {
		rows := display.Count(len(removal.Unparsable), "unparsable row")
		sentences = append(sentences, fmt.Sprintf("Removed %s of lease %s.", rows, id))
	}
	released := len(removal.Released) > 0
	switch {
	case released && removal.Partial:
		sentences = append(sentences, fmt.Sprintf("Released lease %s only for the transports that it no longer covers.", id))
	case released:
		sentences = append(sentences, fmt.Sprintf("Released lease %s.", id))
	case len(removal.Unparsable) > 0 && removal.Partial:
		sentences = append(sentences, "Its readable rows stay.")
	}
	if len(sentences) > 0 {
		if err := printLine(out, "%s", strings.Join(sentences, " ")); err != nil {
			return err
		}
	}
	if removal.RecentUnparsable > 0 {
		return fmt.Errorf("lease %s keeps %s from the last 25 hours; try again 25 hours after the newer version has stopped",
			id, display.Count(removal.RecentUnparsable, "unparsable row"))
	}
	return nil
}

func addLeaseFlag(command *cobra.Command, id *string) {
	command.Flags().StringVar(id, "lease", "",
		"lease id of the deployed resource (status.retention.lease), to treat that lease as the manifest's own")
}

// useLease stores id, the value of --lease, in the status of the manifest, so that the command treats
// that retention lease as its own. It requires exactly one manifest, unless id is empty.
func useLease(id string, inboxes ...*v1alpha1.MessagingInbox) error {
	if id == "" {
		return nil
	}
	if len(inboxes) != 1 {
		return fmt.Errorf("--lease identifies one resource, but the files contain %d; check them separately", len(inboxes))
	}
	inboxes[0].Status.Retention = &v1alpha1.RetentionStatus{Lease: id}
	return validateLeaseID(id)
}

func validateLeaseID(id string) error {
	if !lease.ValidID(id) {
		return fmt.Errorf("%q is not a lease id; use the ten hexadecimal digits that inbox check prints", id)
	}
	return nil
}
