//go:build integration

package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// writeTLSManifest is writeManifest with further fields of spec.database.
func writeTLSManifest(t *testing.T, databaseFields, spec string) string {
	t.Helper()
	path := writeManifest(t, spec)
	document := string(must.Get(os.ReadFile(path)).Or(t))
	document = strings.Replace(document, "database: {", "database: {"+databaseFields+", ", 1)
	must.Succeed(t, os.WriteFile(path, []byte(document), 0o600))
	return path
}

// runManifest runs a command line, such as "prune -q", with a manifest.
func runManifest(t *testing.T, commandLine, path, url string, env ...string) outcome {
	t.Helper()
	c := command(url, append(strings.Fields(commandLine), "-f", path)...)
	c.Env = append(c.Env, env...)
	return finish(t, c, nil)
}

func withoutQuery(url string) string {
	bare, _, _ := strings.Cut(url, "?")
	return bare
}

func TestCommands_RefuseClearTextIfManifestRequiresTLS(t *testing.T) {
	t.Parallel()
	url := withoutQuery(newApplication(t))
	for fields, problem := range map[string]string{
		"sslMode: verify-full":                       "does not offer TLS",
		"caSecretRef: {name: ca}":                    "INBOX_DATABASE_CA",
		"clientCertificateSecretRef: {name: client}": "does not offer TLS",
	} {
		path := writeTLSManifest(t, fields, withFailureQueue(inInboxDatabase))
		for _, commandLine := range []string{"prune -q", "check -o json", "audit", "migrate", "drill -o json"} {
			t.Run(fields+"/"+commandLine, func(t *testing.T) {
				runManifest(t, commandLine, path, url).must(t, exitFailure, problem)
			})
		}
		for _, offline := range []string{"check", "window"} {
			invoke(t, []string{"inbox", offline, "-f", path}, nil).must(t, exitDone)
		}
	}
	mustHaveRecords(t, url, 1000, 0)
}

func TestCommands_ObeyTLSFieldsOfManifest(t *testing.T) {
	t.Parallel()
	server := pgtest.Run(t, pgtest.Options{TLS: true, ListenAddress: "0.0.0.0"})
	ca := "INBOX_DATABASE_CA=" + string(server.CAPEM())
	clearText := withoutQuery(newApplication(t))
	// The URL has sslmode=verify-full and sslrootcert.
	newURL := func(t *testing.T) string { return seedTable(t, seedInbox(t, server.NewDatabase(t))) }

	t.Run("the variable or the URL provides the CA", func(t *testing.T) {
		url := newURL(t)
		path := writeTLSManifest(t, "caSecretRef: {name: ca}", withFailureQueue(inInboxDatabase))
		runManifest(t, "prune -q", path, withoutQuery(url)).must(t, exitFailure, "INBOX_DATABASE_CA: it is unset")
		runManifest(t, "prune -q", path, withoutQuery(url), ca).must(t, exitDone)
		runManifest(t, "prune -q", path, url).must(t, exitDone)
	})
	t.Run("clientCertificateSecretRef needs no variable, and keeps a stricter sslMode", func(t *testing.T) {
		const certificate = "clientCertificateSecretRef: {name: client}"
		url := withoutQuery(newURL(t))
		path := writeTLSManifest(t, certificate, withFailureQueue(inInboxDatabase))
		runManifest(t, "prune -q", path, url).must(t, exitDone)

		path = writeTLSManifest(t, certificate+", sslMode: verify-full", withFailureQueue(inInboxDatabase))
		runManifest(t, "prune -q", path, url).must(t, exitFailure, "untrusted CA")
	})
	t.Run("the certificate lacks the IP address", func(t *testing.T) {
		url := strings.Replace(withoutQuery(newURL(t)), "127.0.0.1", "127.0.0.2", 1)
		path := writeTLSManifest(t, "caSecretRef: {name: ca}, sslMode: verify-full", withFailureQueue(inInboxDatabase))
		runManifest(t, "prune -q", path, url, ca).must(t, exitFailure, "caSecretRef with sslMode: require")

		path = writeTLSManifest(t, "caSecretRef: {name: ca}, sslMode: require", withFailureQueue(inInboxDatabase))
		runManifest(t, "prune -q", path, url, ca).must(t, exitDone)
		otherCA := "INBOX_DATABASE_CA=" + string(certificates.New(t).PEM)
		runManifest(t, "prune -q", path, url, otherCA).must(t, exitFailure, "untrusted CA")
	})
	t.Run("sslMode applies to handlers, but not to another database", func(t *testing.T) {
		url := newURL(t)
		path := writeTLSManifest(t, "sslMode: require", withFailureQueue(inOtherDatabase))
		runManifest(t, "drill -o json", path, url, "INBOX_HANDLER_URL_0="+clearText).must(t, exitFailure, "does not offer TLS")
		runManifest(t, "prune -q", path, url, "INBOX_QUEUE_FAILED_URL="+clearText).must(t, exitDone)
	})
	t.Run("another database inherits caSecretRef", func(t *testing.T) {
		url := newURL(t)
		path := writeTLSManifest(t, "caSecretRef: {name: ca}", withFailureQueue(inOtherDatabase))
		for _, commandLine := range []string{"prune -q", "check", "audit"} {
			runManifest(t, commandLine, path, url, "INBOX_QUEUE_FAILED_URL="+clearText).must(t, exitFailure, "INBOX_DATABASE_CA")
		}
	})

	redisCA := certificates.New(t)
	broker := brokers.RunRedisTLS(t, must.Get(redisCA.Issue("127.0.0.1")).Or(t))
	seedStream(t, broker.Client())
	for kind, queue := range map[string]struct{ url, ca string }{
		"doctrine": {withoutQuery(newURL(t)), string(server.CAPEM())},
		"redis":    {broker.URL() + "?ssl[verify_peer]=0", string(redisCA.PEM)},
	} {
		t.Run("missing CA fails only the scan of "+kind, func(t *testing.T) {
			url := newApplication(t)
			spec := `transports: [{name: orders, type: doctrine, failureTransport: failed},
				{name: mails, type: doctrine, failureTransport: parked}, {name: failed, type: doctrine, inbox: false},
				{name: parked, type: ` + kind + `, inbox: false,
				 queue: {name: failed, secretRef: {name: parked}, caSecretRef: {name: ca}}}], `
			queueURL := "INBOX_QUEUE_PARKED_URL=" + queue.url
			pruneWith(t, url, spec, queueURL).must(t, exitFailure, "INBOX_QUEUE_PARKED_CA: it is unset")
			mustHaveRecords(t, url, 1000, 1)
			pruneWith(t, url, spec, queueURL, "INBOX_QUEUE_PARKED_CA="+queue.ca).must(t, exitDone)
		})
	}
}

func TestPrune_RefusesClearTextRedisIfQueueHasCA(t *testing.T) {
	t.Parallel()
	const spec = `transports: [{name: orders, type: doctrine, failureTransport: failed},
		{name: mails, type: doctrine, failureTransport: parked}, {name: failed, type: doctrine, inbox: false},
		{name: parked, type: redis, inbox: false,
		 queue: {name: failed, secretRef: {name: parked}, caSecretRef: {name: ca}}}], `
	broker := brokers.RunRedis(t)
	seedStream(t, broker.Client())
	for name, ca := range map[string]string{"with the CA": string(certificates.New(t).PEM), "without the CA": ""} {
		t.Run(name, func(t *testing.T) {
			url := newApplication(t)
			run := pruneWith(t, url, spec, "INBOX_QUEUE_PARKED_URL="+broker.URL(), "INBOX_QUEUE_PARKED_CA="+ca)
			run.must(t, exitFailure, "INBOX_QUEUE_PARKED_URL", "rediss://")
			mustHaveRecords(t, url, 1000, 1) // The other queue is still scanned.
		})
	}
}
