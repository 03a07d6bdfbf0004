//go:build integration && extended

package postgres_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/must"
)

// doctrineURLs combines special characters in the login with common hosts, paths and queries.
func doctrineURLs() []string {
	pieces := append(strings.Split(`a@:%+ &=,;[]'\$!é`, ""), "", "%%", "%40", "%%40", "%%2F", "%25", "%zz")
	tails := []string{
		"h/d", "orders_rw.shop:6432/my%20db?serverVersion=16&charset=utf8", "[::1]:5433/d", "h:/d?", "h", "h/d#note",
		"h/d?sslmode=&persistent&driverOptions[1]=2", "h/d?application_name=a+b@c&sslmode=require",
		"h/d?host=other&port=1&dbname=e&user=me@tenant&password=a%2526b",
	}
	urls := []string{"postgresql://app:a%%40%%40b@h/d", "pdo-pgsql://me@server:p@h/d"}
	for _, a := range pieces {
		for _, b := range pieces {
			for _, tail := range tails {
				urls = append(urls, "postgresql://u:"+a+b+"@"+tail, "postgres://u"+a+":p"+b+"1@"+tail)
			}
		}
	}
	return urls
}

func TestParseURL_MatchesDoctrine(t *testing.T) {
	t.Parallel()
	urls := doctrineURLs()
	php := exec.CommandContext(t.Context(), "php", "testdata/doctrine.php")
	php.Stdin, php.Stderr = strings.NewReader(strings.Join(urls, "\n")), os.Stderr
	results := json.NewDecoder(bytes.NewReader(must.Get(php.Output()).Or(t)))
	compared := 0
	for _, raw := range urls {
		var want map[string][]byte
		must.Succeed(t, results.Decode(&want))
		if want == nil {
			continue
		}
		compared++
		want["host"], want["port"] = bytes.Trim(want["host"], "[]"), []byte(cmp.Or(string(want["port"]), "5432"))
		got, err := postgres.ParseURL(raw)
		for _, key := range []string{"host", "port", "user", "password", "dbname", "sslmode", "application_name"} {
			if err != nil || got[key] != string(want[key]) {
				t.Fatalf("%s: %s is %q (%v), but Doctrine has %q", raw, key, got[key], err, want[key])
			}
		}
	}
	t.Logf("compared %d of %d URLs", compared, len(urls))
	must.Equal(t, compared > len(urls)*3/4, true, "most URLs are valid")
}
