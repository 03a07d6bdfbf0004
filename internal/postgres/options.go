package postgres

import (
	"slices"
	"strconv"
	"strings"

	"github.com/messaginginbox/operator/internal/egress"
)

// libpqOptions maps each supported option to its valid values; nil allows any value. These are the
// options of https://www.postgresql.org/docs/current/libpq-connect.html that pgx implements, except
// for password and service files.
var libpqOptions = map[string][]string{
	"host": nil, "port": nil, "user": nil, "password": nil, "dbname": nil,
	"application_name": nil, "connect_timeout": nil, "options": nil,
	"sslmode":     {"disable", "allow", "prefer", "require", "verify-ca", "verify-full"},
	"sslrootcert": nil, "sslcert": nil, "sslkey": nil, "sslpassword": nil,
	"sslcertmode":          {"disable", "allow", "require"},
	"sslsni":               {"0", "1"},
	"sslnegotiation":       {"postgres", "direct"},
	"channel_binding":      {"disable", "prefer", "require"},
	"require_auth":         nil,
	"target_session_attrs": {"any", "read-write", "read-only", "primary", "standby", "prefer-standby"},
}

// ignoredOptions are accepted but have no effect: Doctrine's own options, and libpq options that pgx
// does not implement.
var ignoredOptions = []string{
	"serverVersion", "server_version", "charset", "driver", "driverClass", "driver_class", "wrapperClass",
	"wrapper_class", "platform", "persistent", "default_dbname", "defaultTableOptions", "driverOptions",
	"logging", "profiling", "use_savepoints", "keep_replica", "keep_slave",
	"client_encoding", "fallback_application_name", "gssencmode", "gsslib", "keepalives", "keepalives_idle",
	"keepalives_interval", "keepalives_count", "tcp_user_timeout", "sslcompression", "load_balance_hosts",
}

// otherDatabases are the schemes of Doctrine's other drivers.
var otherDatabases = map[string]string{
	"mysql": "MySQL", "mysql2": "MySQL", "mysqli": "MySQL", "pdo-mysql": "MySQL", "pdo_mysql": "MySQL", "mariadb": "MariaDB",
	"sqlite": "SQLite", "sqlite3": "SQLite", "pdo-sqlite": "SQLite", "pdo_sqlite": "SQLite",
	"sqlsrv": "SQL Server", "mssql": "SQL Server", "pdo-sqlsrv": "SQL Server", "pdo_sqlsrv": "SQL Server",
	"oci8": "Oracle", "pdo-oci": "Oracle", "pdo_oci": "Oracle", "ibm-db2": "Db2", "ibm_db2": "Db2", "db2": "Db2",
}

// keepKnown keeps the options that have an effect, and refuses unknown ones.
func keepKnown(settings map[string]string) (map[string]string, error) {
	kept := map[string]string{}
	for key, value := range settings {
		if strings.Contains(key+value, "\x00") {
			return nil, invalid("the URL has a NUL character (%00), which PostgreSQL does not accept: remove it")
		}
		values, known := libpqOptions[key]
		switch {
		case known && (values == nil || slices.Contains(values, value)):
			kept[key] = value
		case known:
			return nil, invalid(key + " must be one of " + strings.Join(values, ", "))
		case key == "ssl" && value == "true":
			if settings["sslmode"] == "" {
				kept["sslmode"] = "require"
			}
		case slices.Contains([]string{"service", "servicefile", "passfile"}, key):
			return nil, invalid(key + " is not supported: put host, user and password into the URL itself")
		case slices.Contains([]string{"sslcrl", "sslcrldir"}, key):
			return nil, invalid(key + " is not supported, because revocation lists are not checked: remove it")
		case !isIgnored(key):
			return nil, invalid("the URL has an unknown option: " +
				"remove it, or correct its spelling (options have libpq's names, such as sslmode)")
		}
	}
	return kept, nil
}

func isIgnored(key string) bool {
	// PHP writes a nested option as driverOptions[name]; PDO calls them options[name].
	name, _, nested := strings.Cut(key, "[")
	return slices.Contains(ignoredOptions, name) || nested && name == "options"
}

// complete checks host, port and user, and fills in the defaults of port and database.
func complete(settings map[string]string) error {
	hosts := strings.Split(settings["host"], ",")
	if slices.Contains(hosts, "") {
		return invalid("the URL names no host, or an empty one in a list: expected a URL such as " + example)
	}
	if settings["user"] == "" {
		return invalid("the URL names no user: expected a URL such as " + example)
	}
	if settings["port"] == "" {
		settings["port"] = "5432"
	}
	ports := strings.Split(settings["port"], ",")
	if len(ports) != 1 && len(ports) != len(hosts) {
		return invalid("the URL has " + strconv.Itoa(len(hosts)) + " hosts but " + strconv.Itoa(len(ports)) +
			" ports: give one port, or one for each host")
	}
	for _, port := range ports {
		if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 {
			return invalid("the URL's port is not a number from 1 to 65535; if it is a part of the password, " + encodeHint)
		}
	}
	if settings["dbname"] == "" {
		settings["dbname"] = settings["user"]
	}
	return nil
}

// refuseLocalFiles rejects sockets and file paths unless the policy allows them. Otherwise a Secret
// could probe the Pod's file system or authenticate with the Pod's keys.
func refuseLocalFiles(settings map[string]string, policy egress.Policy) error {
	if policy.LocalFiles {
		return nil
	}
	for _, option := range []string{"sslcert", "sslkey", "sslpassword"} {
		if settings[option] != "" {
			return invalid(option +
				" names a file in the operator's Pod, which is not allowed: " +
				"replace it with spec.database.clientCertificateSecretRef (for a transport: " +
				"observe.clientCertificateSecretRef)")
		}
	}
	if root := settings["sslrootcert"]; root != "" && root != "system" {
		return invalid("sslrootcert names a file in the operator's Pod, which is not allowed: " +
			"replace it with spec.database.caSecretRef (for a transport: observe.caSecretRef)")
	}
	for host := range strings.SplitSeq(settings["host"], ",") {
		if strings.HasPrefix(host, "/") || strings.HasPrefix(host, "@") {
			return invalid("the URL's host is a socket in the operator's Pod, which is not allowed: use a TCP host")
		}
	}
	return nil
}
