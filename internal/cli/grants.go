package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/internal/dbschema/grants"
)

func newGrantsCommand() *cobra.Command {
	var (
		files []string
		roles = grants.Roles{Observe: "inbox_observe", Migrate: "inbox_migrate", Prune: "inbox_prune"}
	)
	command := &cobra.Command{
		Use:   "grants -f FILE...",
		Short: "Print the SQL that grants each role its minimum privileges",
		Long: `Prints the SQL that grants the minimum privileges required by MessagingInbox
manifests, for PostgreSQL 13 to 18. The command does not connect to a database.

Manifests do not contain role names, so pass them as flags. If
migrationSecretRef or pruningSecretRef is unset, the observing role receives
those privileges and the corresponding flag is ignored. Pass --handler-role
unless the workers' role owns the table or is the observing role. The roles must
exist. In the example, ADMIN_URL connects as a superuser.`,
		Example: `  psql "$ADMIN_URL" -c 'CREATE ROLE shop_inbox LOGIN'
  inbox grants -f inbox.yaml --observing-role=shop_inbox | psql "$ADMIN_URL"

  inbox grants -f inbox.yaml --observing-role=shop_inbox --handler-role=shop`,
		Args: onlyFurtherManifests(""),
		RunE: func(command *cobra.Command, arguments []string) error {
			if roles.Observe == "" || roles.Migrate == "" || roles.Prune == "" {
				return errors.New("a role name is empty; only --handler-role is optional")
			}
			inboxes, err := readManifests(append(files, arguments...))
			if err != nil {
				return err
			}
			for i, inbox := range inboxes {
				if i > 0 {
					_, _ = fmt.Fprintln(command.OutOrStdout()) // The next write reports errors.
				}
				if _, err := fmt.Fprint(command.OutOrStdout(), grants.SQL(inbox, roles)); err != nil {
					return fmt.Errorf("printing the grants: %w", err)
				}
			}
			return nil
		},
	}
	flags := command.Flags()
	flags.StringArrayVarP(&files, "filename", "f", nil, "manifest to read; - is standard input; may be repeated")
	flags.StringVar(&roles.Observe, "observing-role", roles.Observe, "the role of spec.database.secretRef")
	flags.StringVar(&roles.Migrate, "migration-role", roles.Migrate, "the role of migrationSecretRef")
	flags.StringVar(&roles.Prune, "pruning-role", roles.Prune, "the role of pruningSecretRef")
	flags.StringVar(&roles.Handlers, "handler-role", "", "the role of the application's workers; omitted if empty")
	return command
}
