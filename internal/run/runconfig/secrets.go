package runconfig

import (
	"errors"
	"io/fs"
	"os"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/credentials"
	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/postgres"
)

// SecretsDir is where a Job's pod mounts Secret values, as <name>/<key>. The job-admission policy
// allows no other path.
const SecretsDir = "/etc/inbox/secrets" // #nosec G101 -- a path

// Connections provides the connections of a run.
type Connections interface {
	// Database returns the connection of the run's role to the inbox's database.
	Database() (*postgres.Config, error)
	// Target returns the connection to a queue.
	Target(queue Queue, inboxSchema string) (queuescan.Target, error)
}

// Connections reads the Secrets that are mounted in dir, or the environment if c references none.
func (c Config) Connections(dir string, policy *egress.Policy) Connections {
	dialer := egress.Dialer{Policy: policy}
	if c.Database == nil {
		// A webhook may have injected an unrelated DATABASE_URL.
		return EnvConnections{env: ProcessEnv().WithoutFallback(), dialer: dialer}
	}
	keys := c.SecretKeys()
	read := func(secret string) (map[string][]byte, error) {
		data := map[string][]byte{}
		for _, key := range keys[secret] {
			value, err := fs.ReadFile(os.DirFS(dir), secret+"/"+key)
			if errors.Is(err, fs.ErrNotExist) {
				continue
			}
			if err != nil {
				return nil, err
			}
			data[key] = value
		}
		return data, nil
	}
	return mounted{config: c, resolver: credentials.Resolver{Spec: *c.Database, Read: read, Dialer: dialer, Now: time.Now()}}
}

// SecretKeys returns the keys that the run may read, by Secret name. c.Database must be set.
func (c Config) SecretKeys() map[string][]string {
	var queues []credentials.Queue
	if c.Prune != nil && c.Prune.Renews() {
		queues = append(queues, InboxQueue.Queue)
		for _, queue := range c.Prune.Queues {
			queues = append(queues, queue.Queue)
		}
	}
	return credentials.Resolver{Spec: *c.Database}.Keys([]*v1alpha1.SecretKeyReference{c.role()}, queues)
}

// role returns the Secret reference of the run's database role, or nil for spec.database.secretRef.
func (c Config) role() *v1alpha1.SecretKeyReference {
	if c.Migrate != nil {
		return c.Database.MigrationSecretRef
	}
	return c.Database.PruningSecretRef
}

// mounted provides Connections from mounted Secrets.
type mounted struct {
	config   Config
	resolver credentials.Resolver
}

func (m mounted) Database() (*postgres.Config, error) {
	return m.resolver.Database(m.config.role())
}

// Target connects to a queue in the inbox's database with spec.database.secretRef, because the
// pruning role might lack the privilege to read messages.
func (m mounted) Target(queue Queue, inboxSchema string) (queuescan.Target, error) {
	return m.resolver.Target(queue.Queue, inboxSchema)
}
