package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/spf13/cobra"

	"github.com/messaginginbox/operator/internal/database"
	"github.com/messaginginbox/operator/internal/dbschema"
)

// databaseCAVariable holds the certificate authorities, in PEM, that the server's
// certificate is verified against.
const databaseCAVariable = "INBOX_DATABASE_CA"

// databaseCertificateVariable and databaseKeyVariable hold the certificate that the client
// shows to the server, and its private key, in PEM.
const (
	databaseCertificateVariable = "INBOX_DATABASE_CERTIFICATE"
	databaseKeyVariable         = "INBOX_DATABASE_KEY"
)

// target is what a command that works on one table is told about it.
type target struct {
	urlVariable string
	contract    dbschema.Contract
	boundary    boundaryFlags
}

// addFlags has the flags that name the table and the connection.
func (t *target) addFlags(command *cobra.Command) {
	t.boundary.addLocalFiles(command)
	flags := command.Flags()
	flags.StringVar(&t.urlVariable, "database-url-env", databaseURLVariable, "environment variable that holds the connection URL")
	flags.StringVar(&t.contract.Schema, "schema", "public", "schema of the table")
	flags.StringVar(&t.contract.Table, "table", "messenger_inbox", "name of the table")
	flags.StringVar(&t.contract.Transport, "transport-column", "consumer", "column with the transport's name")
	flags.StringVar(&t.contract.MessageID, "message-id-column", "message_id", "column with the message's id")
	flags.StringVar(&t.contract.ProcessedAt, "processed-at-column", "handled_at", "column with the time at which the message was handled")
	flags.StringVar(&t.contract.TimeZone, "time-zone", "UTC", "time zone in which a processed-at column without time zone is written: an IANA name")
	flags.StringVar(&t.contract.TimestampIndex, "timestamp-index", "", "name of the index on the transport and processed-at columns (default: Doctrine's generated name)")
}

// connect opens a connection with the URL, and the certificate authorities when there
// are any, from the environment.
func (t *target) connect(ctx context.Context, limits database.Limits) (*pgx.Conn, error) {
	config, err := configFrom(t.urlVariable)
	if err != nil {
		return nil, err
	}
	connection, err := config.Connect(ctx, limits)
	if err != nil {
		return nil, err
	}
	if err := database.CheckSearchPath(ctx, connection); err != nil {
		return nil, errors.Join(err, connection.Close(context.WithoutCancel(ctx)))
	}
	return connection, nil
}

// noResource refuses the name of a resource where the plugin's command of the same name was
// meant, which is called as clusterCommand says.
func noResource(clusterCommand string) cobra.PositionalArgs {
	return func(command *cobra.Command, arguments []string) error {
		if len(arguments) == 0 {
			return nil
		}
		if strings.Contains(arguments[0], "://") {
			return fmt.Errorf("%s takes no URL as an argument: set the environment variable %s to it", command.CommandPath(), databaseURLVariable)
		}
		return onADatabase(command, fmt.Sprintf(clusterCommand, arguments[0]))
	}
}

func onADatabase(command *cobra.Command, clusterCommand string) error {
	return fmt.Errorf("%[1]s works on the database of %[2]s, and knows no resources; for a resource of a cluster, say: kubectl inbox %[3]s (or inbox kubectl %[3]s)",
		command.CommandPath(), databaseURLVariable, clusterCommand)
}

// configFrom reads a connection URL from an environment variable.
func configFrom(variable string) (*database.Config, error) {
	return configWith(variable, databaseCertificateVariable, databaseKeyVariable)
}

// configWith shows the server the certificate of two other variables.
func configWith(variable, certificateVariable, keyVariable string) (*database.Config, error) {
	if strings.Contains(variable, "://") {
		return nil, &database.URLError{Reason: database.ReasonInvalidURL,
			Message: fmt.Sprintf("--database-url-env takes the name of an environment variable that holds the URL, such as %s, and not the URL", databaseURLVariable)}
	}
	url := os.Getenv(variable)
	if url == "" {
		return nil, &database.URLError{Reason: database.ReasonInvalidURL,
			Message: fmt.Sprintf("the environment variable %s is empty; set it to the connection URL, such as postgresql://user:password@host/database", variable)}
	}
	return parseTargetWith(url, certificateVariable, keyVariable)
}

// parseTarget adds the certificate authorities and the client certificate of the
// environment, when there are any.
func parseTarget(url string) (*database.Config, error) {
	return parseTargetWith(url, databaseCertificateVariable, databaseKeyVariable)
}

func parseTargetWith(url, certificateVariable, keyVariable string) (*database.Config, error) {
	config, err := database.Parse(url)
	if err != nil {
		return nil, err
	}
	if authorities := os.Getenv(databaseCAVariable); authorities != "" {
		if config, err = config.WithCA([]byte(authorities)); err != nil {
			return nil, err
		}
	}
	certificate, err := clientCertificateFrom(certificateVariable, keyVariable)
	if err != nil || certificate == nil {
		return config, err
	}
	return config.WithClientCertificate(certificate)
}

// clientCertificateFrom reads the two environment variables; nil when neither is set.
func clientCertificateFrom(certificateVariable, keyVariable string) (*database.ClientCertificate, error) {
	certificate, key := os.Getenv(certificateVariable), os.Getenv(keyVariable)
	if certificate == "" && key == "" {
		return nil, nil //nolint:nilnil // none is declared
	}
	parsed, err := database.ParseClientCertificate([]byte(certificate), []byte(key), time.Now())
	var wrong *database.ClientCertificateError
	if errors.As(err, &wrong) {
		variable := certificateVariable
		if wrong.OfKey {
			variable = keyVariable
		}
		wrong.Message = fmt.Sprintf("environment variable %s: %s", variable, wrong.Message)
		return nil, wrong
	}
	return parsed, err
}
