package postgres

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestParse_AcceptsValidInput(t *testing.T) {
	tests := []struct {
		name, raw, target, password string
	}{
		{"libpq URL", "postgresql://inbox:secret@db:5433/shop", "db:5433/shop as inbox", "secret"},
		{"short scheme", "postgres://inbox:secret@db/shop", "db:5432/shop as inbox", "secret"},
		{"mixed-case scheme", "PostgreSQL://inbox:secret@db/shop", "db:5432/shop as inbox", "secret"},
		{"Doctrine's pgsql", "pgsql://inbox:secret@db:5432/shop", "db:5432/shop as inbox", "secret"},
		{"Doctrine's pdo-pgsql", "pdo-pgsql://inbox:secret@db/shop", "db:5432/shop as inbox", "secret"},
		{"Doctrine's pdo_pgsql", "pdo_pgsql://inbox:secret@db/shop", "db:5432/shop as inbox", "secret"},
		{"Symfony's default", "postgresql://app:!ChangeMe!@127.0.0.1:5432/app?serverVersion=16&charset=utf8",
			"127.0.0.1:5432/app as app", "!ChangeMe!"},
		{"Doctrine's nested options", "postgresql://u:p@h/d?driverOptions[12]=1&options%5B3%5D=x&persistent=1",
			"h:5432/d as u", "p"},
		{"encoded password", "postgresql://u:p%40s%2Fs%3Aw%3Fr%23d%25@h/d", "h:5432/d as u", "p@s/s:w?r#d%"},
		{"colon in the password", "postgresql://u:a:b@h/d", "h:5432/d as u", "a:b"},
		{"literal plus sign", "postgresql://u:a+b@h/d", "h:5432/d as u", "a+b"},
		{"encoded user", "postgresql://inbox%40tenant:p@h/d", "h:5432/d as inbox@tenant", "p"},
		{"password escaped for resolve:", "postgresql://u:a%%40%%40b@h/d", "h:5432/d as u", "a@@b"},
		{"raw @ in the user", "postgresql://me@server:p@h/d", "h:5432/d as me@server", "p"},
		{"no password", "postgresql://u@h/d", "h:5432/d as u", ""},
		{"database defaults to user", "postgresql://u:p@h", "h:5432/u as u", "p"},
		{"several hosts", "postgresql://u:p@a:5433,b/d?target_session_attrs=read-write", "a:5433,b:5432/d as u", "p"},
		{"IPv6 address", "postgresql://u:p@[2001:db8::1]:5433/d", "[2001:db8::1]:5433/d as u", "p"},
		{"IPv6 address without port", "postgresql://u:p@[::1]/d", "[::1]:5432/d as u", "p"},
		{"socket as an option", "postgresql://u:p@/d?host=/run/postgresql", "/run/postgresql:5432/d as u", "p"},
		{"socket as the host", "postgresql://u:p@%2Frun%2Fpostgresql/d", "/run/postgresql:5432/d as u", "p"},
		{"user and password as options", "postgresql://h/d?user=u&password=p%2526q", "h:5432/d as u", "p&q"},
		{"trailing newline", "postgresql://u:p@h/d\n", "h:5432/d as u", "p"},
		{"ignored libpq options", "postgresql://u:p@h/d?keepalives=1&gssencmode=disable", "h:5432/d as u", "p"},
		{"control character in a name", "postgresql://u%0Ax:p@h/d", "h:5432/d as u x", "p"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			c := must.Get(Parse(test.raw)).Or(t)
			must.Equal(t, c.String(), test.target, "target")
			must.Equal(t, c.pgx.Password, test.password, "password")
		})
	}
}

func TestParse_RejectsInvalidInput(t *testing.T) {
	tests := []struct {
		name, raw, reason, wantText string
	}{
		{"blank input", " \n", errclass.ReasonInvalidURL, "not a URL"},
		{"MySQL", "mysql://u:hunter22@h/d", errclass.ReasonUnsupportedDatabase, "mysql is not supported: use PostgreSQL"},
		{"pdo-mysql", "pdo-mysql://u:hunter22@h/d", errclass.ReasonUnsupportedDatabase, "mysql"},
		{"mysqli", "mysqli://u:hunter22@h/d", errclass.ReasonUnsupportedDatabase, "mysql"},
		{"MariaDB", "mariadb://u:hunter22@h/d", errclass.ReasonUnsupportedDatabase, "mariadb"},
		{"SQLite", "sqlite:///%kernel.project_dir%/var/data.db", errclass.ReasonUnsupportedDatabase, "sqlite"},
		{"SQL Server", "sqlsrv://u:hunter22@h/d", errclass.ReasonUnsupportedDatabase, "sqlsrv"},
		{"Oracle", "oci8://u:hunter22@h/d", errclass.ReasonUnsupportedDatabase, "oci"},
		{"unknown scheme", "hunter22://u:hunter22@h/d", errclass.ReasonUnsupportedDatabase,
			"scheme is not supported"},
		{"quoted URL", `"postgresql://u:hunter22@h/d"`, errclass.ReasonInvalidURL, "quotes"},
		{"line of a .env file", "DATABASE_URL=postgresql://u:hunter22@h/d", errclass.ReasonInvalidURL,
			`starts with "DATABASE_URL=": remove that prefix`},
		{"line of a script", `export DB_URL="postgresql://u:hunter22@h/d"`, errclass.ReasonInvalidURL, `starts with "export DB_URL=":`},
		{"password that looks like an assignment", "HUNTER22=", errclass.ReasonInvalidURL, "not a URL"},
		{"bare word", "hunter22", errclass.ReasonInvalidURL, "not a URL"},
		{"no scheme", "u:hunter22@h/d", errclass.ReasonInvalidURL, "not a URL"},
		{"/ in the password", "postgresql://u:hunter22/x@h/d", errclass.ReasonInvalidURL, "%2F"},
		{"? in the password", "postgresql://u:hunter22?x=y@h/d", errclass.ReasonInvalidURL, "%3F"},
		{"@, / and ? in the password", "postgresql://u:a@hunter22/b?c@h/d", errclass.ReasonInvalidURL, "ambiguous"},
		{"# in the password", "postgresql://u:hunter22#x@h/d", errclass.ReasonInvalidURL, "%23"},
		{"password as port", "postgresql://u:hunter22/d", errclass.ReasonInvalidURL, "names no user"},
		{"password as port with user option", "postgresql://u:hunter22/d?user=u", errclass.ReasonInvalidURL,
			"port is not a number"},
		{"port out of range", "postgresql://u:hunter22@h:65536/d", errclass.ReasonInvalidURL, "1 to 65535"},
		{"port 0", "postgresql://u:hunter22@h:0/d", errclass.ReasonInvalidURL, "1 to 65535"},
		{"more ports than hosts", "postgresql://u@h?port=1,2", errclass.ReasonInvalidURL, "1 hosts but 2 ports"},
		{"no host", "postgresql:///d?user=u", errclass.ReasonInvalidURL, "names no host"},
		{"empty host in a list", "postgresql://u:hunter22@a,,b/d", errclass.ReasonInvalidURL, "names no host"},
		{"no user", "postgresql://:hunter22@h/d", errclass.ReasonInvalidURL, "names no user"},
		{"malformed IPv6 address", "postgresql://u:hunter22@[::1/d", errclass.ReasonInvalidURL, "IPv6"},
		{"text after an IPv6 address", "postgresql://u:hunter22@[::1]x/d", errclass.ReasonInvalidURL, "IPv6"},
		{"NUL", "postgresql://u:hunter22%00@h/d", errclass.ReasonInvalidURL, "NUL"},
		{"misspelled option", "postgresql://u:p@h/d?ssl_mode=hunter22", errclass.ReasonInvalidURL, "option ssl_mode"},
		{"password that spills into the query", "postgresql://u@h/d?password=a&secret=b", errclass.ReasonInvalidURL, "an unknown option"},
		{"unresolved variable", "postgresql://u:%env(PASSWORD)%@h/d", errclass.ReasonInvalidURL, "only Symfony can resolve"},
		{"invalid sslmode", "postgresql://u:p@h/d?sslmode=hunter22", errclass.ReasonInvalidURL,
			"sslmode must be one of disable, allow"},
		{"invalid connect_timeout", "postgresql://u:p@h/d?connect_timeout=hunter22", errclass.ReasonInvalidURL, "connect_timeout"},
		{"missing CA file", "postgresql://u:p@h/d?sslmode=verify-full&sslrootcert=/hunter22", errclass.ReasonInvalidURL,
			"sslrootcert"},
		{"passfile", "postgresql://u@h/d?passfile=/hunter22", errclass.ReasonInvalidURL, "passfile is not supported"},
		{"service file", "postgresql://u@h?service=hunter22", errclass.ReasonInvalidURL, "service is not supported"},
		{"revocation list", "postgresql://u@h/d?sslcrl=/hunter22", errclass.ReasonInvalidURL, "sslcrl is not supported"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			c, err := Parse(test.raw)
			var refused *errclass.Failure
			if !errors.As(err, &refused) {
				t.Fatalf("got %v, %v", c, err)
			}
			if refused.Reason != test.reason || !strings.Contains(refused.Message, test.wantText) {
				t.Errorf("got %s: %s", refused.Reason, refused.Message)
			}
			if strings.Contains(err.Error(), "hunter22") {
				t.Errorf("the error repeats the input: %v", err)
			}
		})
	}
}

func TestParse_IgnoresEnvironment(t *testing.T) {
	for name, value := range map[string]string{
		"PGPASSWORD": "theirs", "PGSSLMODE": "verify-full", "PGOPTIONS": "-c x=y", "PGTZ": "CET",
		"PGAPPNAME": "theirs", "PGCONNECT_TIMEOUT": "77",
	} {
		t.Setenv(name, value)
	}
	c := must.Get(Parse("postgresql://u@h/d?sslmode=disable")).Or(t)
	config := c.connConfig(Limits{}, false)
	got := fmt.Sprintf("%q %t %s %v", config.Password, config.TLSConfig == nil, config.ConnectTimeout, config.RuntimeParams)
	want := `"" true 5s map[application_name:messaging-inbox client_encoding:UTF8 datestyle:ISO extra_float_digits:1 ` +
		`idle_in_transaction_session_timeout:30000ms ` +
		`jit:off lock_timeout:2000ms row_security:off statement_timeout:10000ms timezone:UTC]`
	must.Equal(t, got, want)
}

func TestParse_AppliesOptions(t *testing.T) {
	c := must.Get(Parse("postgresql://u:p@h/d?application_name=shop&connect_timeout=3" +
		"&options=-c%20search_path%3Dx&sslmode=verify-full")).Or(t)
	config := c.connConfig(Limits{ApplicationName: "inbox"}, true)
	must.Equal(t, config.RuntimeParams["application_name"], "shop", "application_name")
	must.Equal(t, config.RuntimeParams["options"], "-c search_path=x", "options")
	must.Equal(t, config.ConnectTimeout, 3*time.Second, "connect timeout")
	if config.TLSConfig == nil || config.TLSConfig.ServerName != "h" || config.TLSConfig.InsecureSkipVerify {
		t.Error("verify-full is not applied")
	}
	if _, found := config.RuntimeParams["statement_timeout"]; found {
		t.Error("a pooler would refuse statement_timeout")
	}
}

func TestConfig_NeverPrintsPassword(t *testing.T) {
	c := must.Get(Parse("postgresql://u:hunter22@h/d")).Or(t)
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q"} {
		for _, value := range []any{c, *c, []any{c}, struct{ C *Config }{c}} {
			if text := fmt.Sprintf(verb, value); strings.Contains(text, "hunter22") {
				t.Errorf("%s of %T prints the password: %s", verb, value, text)
			}
		}
	}
}

func TestFingerprint_CoversAllSettings(t *testing.T) {
	seen := map[string]string{}
	for _, raw := range []string{
		"postgresql://u:p@h/d", "postgresql://u:q@h/d", "postgresql://v:p@h/d", "postgresql://u:p@i/d",
		"postgresql://u:p@h/e",
		"postgresql://u:p@h:1/d", "postgresql://u:p@h/d?sslmode=require",
	} {
		c := must.Get(Parse(raw)).Or(t)
		if other := seen[c.Fingerprint()]; other != "" {
			t.Errorf("%s and %s have the same fingerprint", raw, other)
		}
		seen[c.Fingerprint()] = raw
	}
	same := must.Get(Parse("pgsql://u:p@h:5432/d?charset=utf8")).Or(t)
	must.Equal(t, seen[same.Fingerprint()], "postgresql://u:p@h/d", "an equivalent URL")
}

// FuzzParse checks that Parse never panics, never reveals the password, and decodes a correctly
// encoded password.
func FuzzParse(f *testing.F) {
	schemes := []string{"postgresql", "mysql", "pdo-pgsql", "postgres", "unknown"}
	f.Add(uint8(0), "u", "secret", "h:5432", "d", "sslmode=require")
	f.Add(uint8(1), "u", "p@ss/w?r#d%", "h", "d", "serverVersion=8")
	f.Add(uint8(2), "u@x", "p:w", "a,b:1", "d", "charset=utf8&options[1]=2")
	f.Add(uint8(3), "", "[", "[::1]:1", "", "host=/run")
	f.Add(uint8(4), "", "' host='", "h", "", "user=u")
	f.Fuzz(func(t *testing.T, choice uint8, user, password, hosts, database, query string) {
		scheme := schemes[int(choice)%len(schemes)]
		const mark = "hunter22" // occurs only in the password
		if strings.Contains(user+hosts+database+query, mark) {
			t.Skip()
		}
		password = mark + password + mark
		encoded := scheme + "://" + url.QueryEscape(user) + ":" + encode(password) + "@" + hosts + "/" +
			url.QueryEscape(database) + "?" + query
		raw := scheme + "://" + user + ":" + password + "@" + hosts + "/" + database + "?" + query
		for _, input := range []string{encoded, raw} {
			assertNoLeak(t, input, mark)
		}
		c, err := Parse("postgresql://u:" + encode(password) + "@h/d")
		if strings.Contains(password, "\x00") {
			if err == nil {
				t.Fatal("a NUL was accepted")
			}
			return
		}
		if err != nil || c.pgx.Password != password {
			t.Fatalf("the encoded password %q became %v, %v", password, c, err)
		}
	})
}

// assertNoLeak fails if the parse error or the printed target contains mark.
func assertNoLeak(t *testing.T, input, mark string) {
	t.Helper()
	c, err := Parse(input)
	if err != nil && strings.Contains(err.Error(), mark) {
		t.Fatalf("the error for %q contains the password: %v", input, err)
	}
	if err == nil && strings.Contains(c.String(), mark) {
		t.Fatalf("the target of %q shows the password: %s", input, c)
	}
}

// encode percent-encodes everything but letters and digits.
func encode(text string) string {
	return strings.ReplaceAll(url.QueryEscape(text), "+", "%20")
}
