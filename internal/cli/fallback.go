package cli

import (
	"cmp"

	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/run/runconfig"
)

// fallbackHelp is part of the help of each command that cannot work without a database.
const fallbackHelp = `If INBOX_DATABASE_URL is unset, the command uses DATABASE_URL, unless the
manifest's spec.database.secretRef.key is set to a key other than DATABASE_URL.`

// connectionsOf returns the command's connections, and calls announceFallback. inbox is nil without a manifest.
func connectionsOf(command *cobra.Command, inbox *v1alpha1.MessagingInbox) runconfig.EnvConnections {
	inbox = cmp.Or(inbox, &v1alpha1.MessagingInbox{})
	env := databaseEnvironment(command, inbox)
	announceFallback(command, env)
	return env.ForCLI(inbox.Spec.Database)
}

// databaseEnvironment returns the command's variables, without DATABASE_URL if the manifest rules it out.
func databaseEnvironment(command *cobra.Command, inbox *v1alpha1.MessagingInbox) runconfig.Env {
	env := environment(command)
	if runconfig.AllowsFallback(&inbox.Spec) {
		return env
	}
	if env.FallsBack() {
		printNote(command.ErrOrStderr(), "DATABASE_URL is not used, because spec.database.secretRef.key is not DATABASE_URL.")
	}
	return env.WithoutFallback()
}

// announceFallback names the database if it comes from DATABASE_URL, which the user may not expect. It also
// says so if an empty INBOX_DATABASE_URL prevents that.
func announceFallback(command *cobra.Command, env runconfig.Env) {
	ownURL, isSet := env[runconfig.DatabasePrefix+runconfig.URLSuffix]
	if isSet && ownURL == "" && env[runconfig.ApplicationURLVariable] != "" {
		printNote(command.ErrOrStderr(), "DATABASE_URL is used only if INBOX_DATABASE_URL is unset, not if it is empty.")
	}
	if !env.FallsBack() {
		return
	}
	// The command itself reports an invalid URL.
	if config, err := env.ForCLI(v1alpha1.DatabaseSpec{}).Database(); err == nil {
		printNote(command.ErrOrStderr(), "Using DATABASE_URL: %s", config)
	}
}
