package credentials

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
)

type (
	secrets   map[string]map[string]string
	reference = v1alpha1.SecretKeyReference
)

func (s secrets) resolver(spec v1alpha1.DatabaseSpec) Resolver {
	return s.resolverWith(connect.Policy(), spec)
}

func (s secrets) resolverWith(policy *egress.Policy, spec v1alpha1.DatabaseSpec) Resolver {
	spec.SecretRef.Name = cmp.Or(spec.SecretRef.Name, "db")
	read := func(name string) (map[string][]byte, error) {
		data := map[string][]byte{}
		for key, value := range s[name] {
			data[key] = []byte(value)
		}
		return data, nil
	}
	return Resolver{Spec: spec, Read: read, Dialer: egress.Dialer{Policy: policy, Namespace: "shop"}, Now: time.Now()}
}

func TestDatabase_ReadsSecretLayouts(t *testing.T) {
	type data = map[string]string
	const url = "postgresql://u:hunter2@h/d"
	literals := v1alpha1.DatabaseSpec{Host: "literal:6432", Name: "d"}
	withKey := v1alpha1.DatabaseSpec{SecretRef: reference{Key: "dsn"}}
	withCA := v1alpha1.DatabaseSpec{CASecretRef: &reference{Name: "db"}}
	for name, test := range map[string]struct {
		spec v1alpha1.DatabaseSpec
		data data
		want string
	}{
		"URL overrides keys and spec": {literals, data{"DATABASE_URL": url, "host": "x", "user": "x"}, "h:5432/d as u"},
		"keys override spec":          {literals, data{"host": "h", "database": "d", "user": "u\n"}, "h:5432/d as u"},
		"spec fills in":               {literals, data{"username": "u"}, "literal:6432/d as u"},
		"port key":                    {literals, data{"endpoint": "h", "port": "1", "user": "u"}, "h:1/d as u"},
		"IPv6 host":                   {literals, data{"host": "fd00::1", "user": "u"}, "[fd00::1]:5432/d as u"},
		"explicit key":                {withKey, data{"dsn": url, "url": "x"}, "h:5432/d as u"},
		"missing explicit key":        {withKey, data{"url": url}, `Secret db: the key "dsn" has no value`},
		"no known key":                {literals, data{"dsn": url}, "name its key in the spec"},
		"no host":                     {v1alpha1.DatabaseSpec{Name: "d"}, data{"user": "u"}, "set spec.database.host"},
		"no database":                 {v1alpha1.DatabaseSpec{Host: "h"}, data{"user": "postgres"}, "set spec.database.name"},
		"only a password":             {literals, data{"password": "hunter2"}, "add username"},
		"DATABASE_URL overrides url":  {literals, data{"DATABASE_URL": url, "url": "https://shop"}, "h:5432/d as u"},
		"key of Helm charts":          {literals, data{"database-url": url}, "h:5432/d as u"},
		"oversized value":             {literals, data{"url": strings.Repeat(url, 2000)}, "url is larger than 32 KiB"},
		"missing CA":                  {withCA, data{"url": url}, `the key "ca.crt" has no value`},
		"invalid CA":                  {withCA, data{"url": url, "ca.crt": "hunter2"}, "no PEM certificate"},
		"unrelated certificate":       {literals, data{"url": url, "tls.crt": "x"}, "h:5432/d as u"},
	} {
		t.Run(name, func(t *testing.T) {
			got := fmt.Sprint(secrets{"db": test.data}.resolver(test.spec).Database(nil))
			must.Contain(t, got, test.want)
			must.Equal(t, strings.Contains(got, "hunter2"), false, got)
		})
	}
}

func TestDatabase_RefusesContradictingName(t *testing.T) {
	type spec = v1alpha1.DatabaseSpec
	const refused, accepted = `its database differs from spec.database.name "app"`, "h:5432/shop as u"
	data := secrets{"db": {"url": "postgresql://u:hunter2@h/shop"}, "keys": {"host": "h", "dbname": "shop", "user": "u"}}
	for name, test := range map[string]struct {
		spec spec
		want string
	}{
		"same name":         {spec{Name: "shop"}, accepted},
		"URL":               {spec{Name: "app"}, "Secret db: " + refused},
		"separate keys":     {spec{Name: "app", SecretRef: reference{Name: "keys"}}, "Secret keys: " + refused},
		"same Secret twice": {spec{Name: "app", PruningSecretRef: &reference{Name: "db"}}, refused},
		"explicit key":      {spec{Name: "app", PruningSecretRef: &reference{Name: "db", Key: "url"}}, refused},
		"migration Secret":  {spec{Name: "app", MigrationSecretRef: &reference{Name: "owner"}}, accepted},
		"handler Secret":    {spec{Name: "app", HandlerSecretRefs: []reference{{Name: "worker"}}}, accepted},
	} {
		t.Run(name, func(t *testing.T) {
			got := fmt.Sprint(data.resolver(test.spec).Database(nil))
			must.Contain(t, got, test.want)
			must.Equal(t, strings.Contains(got, "hunter2"), false, got)
		})
	}
}

// Falling back to the inbox's database would scan the wrong table.
func TestTarget_RejectsUnknownDatabase(t *testing.T) {
	queue := Queue{Type: redelivery.Doctrine, Spec: v1alpha1.QueueSpec{SecretRef: &reference{Name: "queue"}}}
	data := secrets{"db": {"url": "postgresql://u@h/d"}, "queue": {"url": "doctrine://default?queue_name=failed"}}
	r := data.resolver(v1alpha1.DatabaseSpec{})
	must.Equal(t, must.Get(r.Target(queue, "")).Or(t).InInboxDatabase(), true)

	for _, test := range []struct{ url, want string }{
		{" \n", "no value"},
		{"doctrine://legacy?queue_name=failed", "use its PostgreSQL URL"},
	} {
		data["queue"]["url"] = test.url
		must.Get(r.Target(queue, "")).Fails(t, "Secret queue", test.want)
	}
}
