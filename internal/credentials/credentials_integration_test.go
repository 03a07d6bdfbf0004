//go:build integration

package credentials

import (
	"fmt"
	"net/url"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/manifest"
	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/dnstest"
	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/support/pgtest"
)

// scanProblem scans a queue and returns the error's message.
func scanProblem(t *testing.T, r Resolver, queue Queue) string {
	t.Helper()
	target := must.Get(r.Target(queue, "")).Or(t)
	_, err := queuescan.Scan(t.Context(), []queuescan.Target{target}, func(queuescan.Message) error { return nil })
	return fmt.Sprint(err)
}

// login connects as a role and returns "user database encrypted", or the error.
func login(t *testing.T, r Resolver, role *reference) string {
	t.Helper()
	conn, err := must.Get(r.Database(role)).Or(t).Connect(t.Context(), postgres.Limits{})
	if err != nil {
		return err.Error()
	}
	defer func() { _ = conn.Close(t.Context()) }()
	return pgtest.Value[string](t, conn,
		"SELECT concat_ws(' ', current_user, current_database(), ssl) FROM pg_stat_ssl WHERE pid = pg_backend_pid()")
}

func TestDatabase_ConnectsWithSamples(t *testing.T) {
	t.Parallel()
	const password, rds = "p@s/s%%40 '", "orders.abc.eu-west-1.rds.test"
	server := pgtest.Run(t, pgtest.Options{TLS: true, Names: []string{"orders-rw.shop", "orders-primary.shop.svc", rds}})
	pgtest.ExecuteAt(t, server.URL("postgres"), "CREATE ROLE shop LOGIN PASSWORD $$"+password+"$$")
	pgtest.ExecuteAt(t, server.URL("postgres"), "CREATE DATABASE app")
	inPod := dnstest.InPod(t, egress.Policy{}, map[string]string{
		"orders-rw.shop.svc.cluster.local": "127.0.0.1", "orders-primary.shop.svc.cluster.local": "127.0.0.1",
		"acid-orders.shop.svc.cluster.local": "127.0.0.1", rds: "127.0.0.1",
	})
	port, ca := strconv.Itoa(server.Port()), map[string]string{"ca.crt": string(server.CAPEM())}
	uri := func(host string) string {
		return "postgresql://" + url.UserPassword("shop", password).String() + "@" + host + ":" + port + "/app"
	}
	for sample, data := range map[string]secrets{
		"cloudnativepg": {"orders-ca": ca, "orders-app": {
			"username": "shop", "user": "shop", "password": password, "dbname": "app", "host": "orders-rw", "port": port,
			"uri": uri("orders-rw.shop"),
		}},
		"crunchy": {"orders-cluster-cert": ca, "orders-pguser-app": {
			"user": "shop", "password": password, "dbname": "app", "host": "orders-primary.shop.svc", "port": port,
			"uri": uri("orders-primary.shop.svc"),
		}},
		"zalando": {"app.acid-orders.credentials.postgresql.acid.zalan.do": {"username": "shop", "password": password}},
		"crossplane": {"rds-ca": ca, "orders-connection": {
			"endpoint": rds + ":" + port, "port": port, "username": "shop", "password": password,
		}},
	} {
		t.Run(sample, func(t *testing.T) {
			content := must.Get(os.ReadFile("../../config/samples/databases/" + sample + ".yaml")).Or(t)
			spec := must.Get(manifest.Parse(sample, content)).Or(t)[0].Spec.Database
			if spec.Host != "" {
				spec.Host += ":" + port
			}
			must.Equal(t, login(t, data.resolverWith(inPod, spec), nil), "shop app t")
		})
	}
	for name, test := range map[string]struct{ url, sslMode, want string }{
		"sslMode verifies the name as written": {uri("orders-rw") + "?sslmode=require", "verify-full", "another host name"},
		"sslMode never weakens the URL":        {uri("orders-rw") + "?sslmode=verify-full", "require", "another host name"},
		"CA overrides sslrootcert":             {uri(rds) + "?sslrootcert=%kernel.project_dir%/ca.pem", "", "shop app t"},
		"channel binding connects":             {uri(rds) + "?sslmode=require&channel_binding=require", "", "shop app t"},
		"channel binding accepts any name":     {uri("orders-rw") + "?channel_binding=require", "", "shop app t"},
	} {
		t.Run(name, func(t *testing.T) {
			spec := v1alpha1.DatabaseSpec{SSLMode: test.sslMode, CASecretRef: &reference{Name: "ca"}}
			must.Contain(t, login(t, secrets{"db": {"url": test.url}, "ca": ca}.resolverWith(inPod, spec), nil), test.want)
		})
	}
}

// A queue in another database has its own TLS fields, so the inbox's would not fix the error.
func TestTarget_NamesTLSFieldOfItsConnection(t *testing.T) {
	t.Parallel()
	untrusted := map[string]string{"url": pgtest.Run(t, pgtest.Options{TLS: true}).URL("postgres")}
	data := secrets{"db": untrusted, "queue": untrusted, "ca": {"ca.crt": string(certificates.New(t).PEM)}}
	r := data.resolver(v1alpha1.DatabaseSpec{CASecretRef: &reference{Name: "ca"}})

	queue := Queue{Name: "failed", Type: redelivery.Doctrine}
	must.Contain(t, scanProblem(t, r, queue), "reference its CA in caSecretRef")

	queue.Spec = v1alpha1.QueueSpec{SecretRef: &reference{Name: "queue"}, CASecretRef: &reference{Name: "ca"}}
	must.Contain(t, scanProblem(t, r, queue), "reference its CA in queue.caSecretRef")
}

func TestDatabase_Authentication(t *testing.T) {
	clients := certificates.New(t)
	server := pgtest.Run(t, pgtest.Options{
		TLS: true, ClientCA: clients.PEM, HBA: []string{"hostssl all app,pruner all cert", "host all clear all password"},
	})
	pgtest.ExecuteAt(t, server.URL("postgres"), "CREATE USER app; CREATE USER pruner; CREATE USER clear PASSWORD 'p'")
	spec := v1alpha1.DatabaseSpec{Host: fmt.Sprintf("127.0.0.1:%d", server.Port()), Name: "postgres"}

	t.Run("clear text only to the host in the Secret", func(t *testing.T) {
		data := secrets{"db": {"username": "clear", "password": "p"}}
		must.Contain(t, login(t, data.resolver(spec), nil), "authentication method is not allowed")
		data["db"]["host"] = spec.Host
		must.Equal(t, login(t, data.resolver(spec), nil), "clear postgres t")
	})
	t.Run("client certificate per role", func(t *testing.T) {
		app, pruner := must.Get(clients.IssueClient("app")).Or(t), must.Get(clients.IssueClient("pruner")).Or(t)
		r := secrets{
			"db": {"user": "app"}, "handler": {"user": "app"},
			"client": {"tls.crt": string(app.Certificate), "tls.key": string(app.Key)},
			"pruner": {"user": "pruner", "tls.crt": string(pruner.Certificate), "tls.key": string(pruner.Key)},
		}.resolver(spec)
		r.Spec.ClientCertificateSecretRef = &v1alpha1.ClientCertificateReference{Name: "client"}
		must.Equal(t, login(t, r, nil), "app postgres t")
		must.Equal(t, login(t, r, &reference{Name: "handler"}), "app postgres t")
		must.Equal(t, login(t, r, &reference{Name: "pruner"}), "pruner postgres t")
	})
}

func TestTarget_InheritsCAForOtherDatabase(t *testing.T) {
	server := pgtest.Run(t, pgtest.Options{TLS: true, HBA: []string{"hostnossl all all all reject"}})
	const connected = "has no table"
	bare, _, _ := strings.Cut(server.URL("postgres"), "?")
	right, wrong := &reference{Name: "ca"}, &reference{Name: "ca", Key: "wrong"}
	bundles := map[string]string{"ca.crt": string(server.CAPEM()), "wrong": string(certificates.New(t).PEM)}
	for name, test := range map[string]struct {
		url        string
		inbox, own *reference
		want       string
	}{
		"inherited":          {bare + "?sslmode=verify-full", right, nil, connected},
		"inherited is wrong": {bare, wrong, nil, "untrusted CA"},
		"own":                {bare, wrong, right, connected},
		"own is wrong":       {bare, right, wrong, "untrusted CA"},
		"sslrootcert":        {server.URL("postgres"), wrong, nil, connected},
		"TLS disabled":       {bare + "?sslmode=disable", right, nil, "only encrypted connections"},
	} {
		t.Run(name, func(t *testing.T) {
			r := secrets{"queue": {"url": test.url}, "ca": bundles}.resolver(v1alpha1.DatabaseSpec{CASecretRef: test.inbox})
			spec := v1alpha1.QueueSpec{SecretRef: &reference{Name: "queue"}, CASecretRef: test.own}
			must.Contain(t, scanProblem(t, r, Queue{Type: redelivery.Doctrine, Spec: spec}), test.want)
		})
	}
}

// Both teams have identical Secrets, but only one has the Services.
func TestResolver_SeparatesNamespaces(t *testing.T) {
	t.Parallel()
	server := pgtest.Run(t, pgtest.Options{})
	ca := certificates.New(t)
	broker := brokers.RunRedisTLS(t, must.Get(ca.Issue("redis")).Or(t))
	inPod := dnstest.InPod(t, egress.Policy{}, map[string]string{
		"postgres.shop.svc.cluster.local": "127.0.0.1", "postgres.manager.svc.cluster.local": "127.0.0.1",
		"redis.shop.svc.cluster.local": "127.0.0.1", "redis.manager.svc.cluster.local": "127.0.0.1",
	})
	shop := secrets{
		"db":    {"url": strings.Replace(server.URL("postgres"), "127.0.0.1", "postgres", 1)},
		"redis": {"url": strings.Replace(broker.URL(), "127.0.0.1", "redis", 1), "ca.crt": string(ca.PEM)},
	}.resolverWith(inPod, v1alpha1.DatabaseSpec{})
	other := shop
	other.Dialer.Namespace = "other"

	ours, theirs := must.Get(shop.Database(nil)).Or(t), must.Get(other.Database(nil)).Or(t)
	gate := postgres.NewGate(postgres.Limits{}, time.Now)
	must.Get(gate.Open(t.Context(), theirs)).Fails(t, `"postgres" does not resolve`)
	for range 2 { // Their outage is not ours. We take all slots of our database.
		t.Cleanup(must.Get(gate.Open(t.Context(), ours)).Or(t).Close)
	}
	must.Get(gate.Open(t.Context(), theirs)).Fails(t, `"postgres" does not resolve`) // They still get a slot.

	secret := &reference{Name: "redis"}
	queue := Queue{Type: redelivery.Redis, Spec: v1alpha1.QueueSpec{Name: "failed", SecretRef: secret, CASecretRef: secret}}
	must.Contain(t, scanProblem(t, shop, queue), "stream failed", "does not exist")
	must.Contain(t, scanProblem(t, other, queue), "cannot be resolved")
}

func TestDatabase_SaysWhereMissingPasswordBelongs(t *testing.T) {
	server := pgtest.Run(t, pgtest.Options{HBA: []string{"host all trusted 127.0.0.1/32 trust", "host all all 127.0.0.1/32 scram-sha-256"}})
	pgtest.ExecuteAt(t, server.URL("postgres"), "CREATE ROLE shop LOGIN PASSWORD 'hunter2'", "CREATE ROLE trusted LOGIN")
	host := "127.0.0.1:" + strconv.Itoa(server.Port())
	spec := v1alpha1.DatabaseSpec{SecretRef: reference{Name: "db"}, Host: host, Name: "postgres"}
	for want, secret := range map[string]map[string]string{
		`no password was found: put it in the key "password" of Secret db`: {"username": "shop", "POSTGRES_PASSWORD": "hunter2"},

		"no password was found: put it in the URL": {"url": "postgresql://shop@" + host, "password": "hunter2"},
		"wrong password":     {"username": "shop", "password": "hunter3"},
		"trusted postgres f": {"username": "trusted"},
	} {
		must.Contain(t, login(t, secrets{"db": secret}.resolver(spec), nil), want)
	}
}

func TestResolver_SaysThatOperatorConnectsFromOwnPods(t *testing.T) {
	t.Parallel()
	failures := func(policy *egress.Policy, host string) []string {
		r := secrets{
			"db":    {"url": "postgresql://shop@" + host + ":1/app"},
			"redis": {"url": "redis://" + host + ":1"},
		}.resolverWith(policy, v1alpha1.DatabaseSpec{SecretRef: reference{Name: "db"}})
		queue := Queue{Type: redelivery.Redis, Spec: v1alpha1.QueueSpec{Name: "failed", SecretRef: &reference{Name: "redis"}}}
		return []string{login(t, r, nil), scanProblem(t, r, queue)}
	}
	for _, message := range failures(connect.Policy(), "127.0.0.1") {
		must.Equal(t, strings.Contains(message, "pods"), false, "the CLI mentions pods: "+message)
	}

	inPod := dnstest.InPod(t, egress.Policy{}, map[string]string{"server.shop.svc.cluster.local": "127.0.0.1"})
	for _, message := range failures(inPod, "127.0.0.1") {
		must.Contain(t, message, "connects from its own pods", "CronJob that has the sidecar")
		must.Equal(t, strings.Contains(message, "firewall"), false, message)
	}
	for _, message := range failures(inPod, "server") {
		must.Contain(t, message, "connects from its own pods", "network policies must admit them")
	}
}
