//go:build integration && extended

package cli

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

func TestPrune_UsesCredentialsOfEachQueue(t *testing.T) {
	t.Parallel()
	ca := certificates.New(t)
	broker := brokers.RunRedisTLS(t, must.Get(ca.Issue("127.0.0.1")).Or(t), "--tls-auth-clients", "yes")
	seedStream(t, broker.Client())
	sentinel := brokers.RunRedisSentinel(t,
		brokers.SentinelOptions{Password: "opensesame", Users: []string{"watcher on >lantern +@all"}})
	seedStream(t, must.Get(sentinel.Master(t.Context())).Or(t).Client())
	server := pgtest.Run(t, pgtest.Options{TLS: true})
	messages, _, _ := strings.Cut(seedTable(t, server.NewDatabase(t)), "?")
	reader := must.Get(ca.IssueClient("reader")).Or(t)

	const prefix = "INBOX_QUEUE_FAILED"
	tableEnv := []string{prefix + "_URL=" + messages + "?sslmode=verify-full", prefix + "_CA=" + string(server.CAPEM())}
	streamEnv := append(certificateEnv(prefix, reader), prefix+"_URL="+broker.URL(), prefix+"_CA="+string(ca.PEM))
	sentinelEnv := []string{prefix + "_URL=redis://" + sentinel.Address() + "?sentinel=" + brokers.RedisMasterName}
	watcherEnv := append(slices.Clone(sentinelEnv), prefix+"_SENTINEL_USERNAME=watcher")
	for name, test := range map[string]struct {
		failed            string
		env               []string
		override, problem string
	}{
		"database":                     {inOtherDatabase, tableEnv, "", ""},
		"database without CA":          {inOtherDatabase, tableEnv, "_CA=", "untrusted CA: reference its CA in " + prefix + "_CA"},
		"redis":                        {inRedis, streamEnv, "", ""},
		"redis without CA":             {inRedis, streamEnv, "_CA=", "untrusted CA: reference its CA in " + prefix + "_CA"},
		"redis with invalid CA":        {inRedis, streamEnv, "_CA=none", prefix + "_CA"},
		"redis without key":            {inRedis, streamEnv, "_KEY=", prefix + "_KEY"},
		"sentinel":                     {inRedis, sentinelEnv, "_SENTINEL_PASSWORD=opensesame", ""},
		"sentinel user":                {inRedis, watcherEnv, "_SENTINEL_PASSWORD=lantern", ""},
		"sentinel with wrong password": {inRedis, watcherEnv, "_SENTINEL_PASSWORD=opensesame", "refuse the login"},
		"sentinel without password":    {inRedis, sentinelEnv, "", "refuse the login"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url, env := seedInbox(t, pgtest.Shared(t).NewDatabase(t)), slices.Clone(test.env)
			if test.override != "" {
				env = append(env, prefix+test.override)
			}
			mustRenewUnless(t, pruneWith(t, url, withFailureQueue(test.failed), env...), url, test.problem)
		})
	}
}

func TestPrune_UsesClientCertificateOfEachRole(t *testing.T) {
	t.Parallel()
	ca := certificates.New(t)
	server := pgtest.Run(t,
		pgtest.Options{TLS: true, ClientCA: ca.PEM, HBA: []string{"hostssl all writer,reader all cert"}})
	pgtest.ExecuteAt(t, server.URL("postgres"), "CREATE ROLE writer LOGIN SUPERUSER; CREATE ROLE reader LOGIN SUPERUSER")
	writer, reader := must.Get(ca.IssueClient("writer")).Or(t), must.Get(ca.IssueClient("reader")).Or(t)
	mismatched := certificates.Certificate{Certificate: writer.Certificate, Key: reader.Key}
	seed := func(t *testing.T) (url, address string) {
		url = seedTable(t, seedInbox(t, server.NewDatabase(t)))
		_, address, _ = strings.Cut(strings.Split(url, "?")[0], "@")
		return url, address
	}
	verify := func(t *testing.T, o outcome, url, problem string) {
		mustRenewUnless(t, o, url, problem)
		must.Equal(t, strings.Contains(o.stdout+o.stderr, strings.Split(string(reader.Key), "\n")[1]), false, "the key is shown")
	}

	for name, test := range map[string]struct {
		client  certificates.Certificate
		problem string
	}{
		"own certificate":     {writer, ""},
		"wrong certificate":   {reader, "client certificate"},
		"missing certificate": {certificates.Certificate{}, "client certificate"},
		"wrong key":           {mismatched, "INBOX_DATABASE_KEY"},
	} {
		t.Run("CLI/"+name, func(t *testing.T) {
			url, address := seed(t)
			env := append(certificateEnv("INBOX_DATABASE", test.client), "INBOX_DATABASE_CA="+string(server.CAPEM()))
			verify(t, pruneWith(t, "postgresql://writer@"+address, withFailureQueue(inInboxDatabase), env...), url, test.problem)
		})
	}

	// Only a Job scans with a different role than it prunes with.
	for name, test := range map[string]struct {
		prune, scan certificates.Certificate
		problem     string
	}{
		"own certificates":    {writer, reader, ""},
		"wrong certificate":   {writer, writer, "client certificate"},
		"missing certificate": {writer, certificates.Certificate{}, "Secret reader"},
		"wrong key":           {mismatched, reader, "Secret writer"},
	} {
		t.Run("Job/"+name, func(t *testing.T) {
			url, address := seed(t)
			config := pruneConfig(t, withFailureQueue(inInboxDatabase))
			config.Database = &v1alpha1.DatabaseSpec{
				SecretRef:                  v1alpha1.SecretKeyReference{Name: "reader"},
				PruningSecretRef:           &v1alpha1.SecretKeyReference{Name: "writer"},
				CASecretRef:                &v1alpha1.SecretKeyReference{Name: "ca"},
				ClientCertificateSecretRef: &v1alpha1.ClientCertificateReference{Name: "reader"},
			}
			verify(t, pruneWithSecrets(t, config, fstest.MapFS{
				"ca/ca.crt":      {Data: server.CAPEM()},
				"reader/url":     {Data: []byte("postgresql://reader@" + address)},
				"reader/tls.crt": {Data: test.scan.Certificate},
				"reader/tls.key": {Data: test.scan.Key},
				"writer/url":     {Data: []byte("postgresql://writer@" + address)},
				"writer/tls.crt": {Data: test.prune.Certificate},
				"writer/tls.key": {Data: test.prune.Key},
			}), url, test.problem)
		})
	}
}

func certificateEnv(prefix string, issued certificates.Certificate) []string {
	return []string{prefix + "_CERTIFICATE=" + string(issued.Certificate), prefix + "_KEY=" + string(issued.Key)}
}
