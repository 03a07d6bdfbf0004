// Package runconfig defines the input of a pruning or migration run: a versioned
// configuration that is built from a MessagingInbox, and the sources of the
// credentials. The controller and the CLI build it with the same functions; package runner
// executes it.
package runconfig

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/credentials"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/policy"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// Version identifies the format of Config. Change it when a field changes its meaning.
const Version = 1

// Command is the subcommand that executes a Config. Its only argument is the encoded Config.
const Command = "job"

// Config describes one run. Exactly one of Prune and Migrate is set. A Config is visible to
// everyone who can read the Job, so it must not contain credentials.
type Config struct {
	Version int `json:"version"`
	// Table names the inbox table.
	Table dbschema.Contract `json:"table,omitzero"`
	// Database references the Secrets in SecretsDir. If nil, the run reads environment variables.
	Database *v1alpha1.DatabaseSpec `json:"database,omitempty"`
	// Network holds the settings that a Job inherits from the manager.
	Network Network `json:"network,omitzero"`
	// ConnectWait is how long a Job waits for an unreachable database. If zero, it does not wait.
	ConnectWait metav1.Duration `json:"connectWait,omitzero"`
	// ReportFile receives a copy of the JSON report. If empty, no copy is written.
	ReportFile string `json:"reportFile,omitempty"`

	Prune   *Prune   `json:"prune,omitempty"`
	Migrate *Migrate `json:"migrate,omitempty"`
}

// Network is the egress policy of the manager and its Jobs.
type Network struct {
	// AllowLinkLocal permits link-local and cloud metadata addresses.
	AllowLinkLocal bool `json:"allowLinkLocal,omitempty"`
	// AllowedHosts are the only hosts that URLs may name. If empty, all hosts are allowed.
	AllowedHosts []string `json:"allowedHosts,omitempty"`
	// DeniedCIDRs are networks that are refused even for an allowed host.
	DeniedCIDRs []string `json:"deniedCIDRs,omitempty"`
}

// Prune configures a pruning run. Fields without a comment are documented in pruner.Options.
type Prune struct {
	// Transports are the transports whose records may be deleted. If empty, the run is refused.
	Transports []string        `json:"transports,omitempty"`
	Retention  metav1.Duration `json:"retention"`
	// Required is the required retention, including the margin. If nil, the window is unbounded and
	// the run is refused.
	Required  *metav1.Duration `json:"required,omitempty"`
	RenewOnly bool             `json:"renewOnly,omitempty"`

	// Queues are scanned for waiting messages, in this order.
	Queues  []Queue            `json:"queues,omitempty"`
	Renewal policy.RenewalPlan `json:"renewal,omitzero"`
	// FailureQueues names the Queues that hold only failed messages. See policy.FailureQueues.
	FailureQueues []string `json:"failureQueues,omitempty"`
	// Outboxes are the Queues whose overdue messages are reported.
	Outboxes []Outbox `json:"outboxes,omitempty"`
	// DeclaredQueues are the values of queue_name that are assumed to belong to a transport. Only Outboxes need them.
	DeclaredQueues []string `json:"declaredQueues,omitempty"`
	// After Queues, the other queue tables of the inbox's schema are scanned. See policy.DoctrineTables.
	ExcludedTables []string `json:"excludedTables,omitempty"`
	WorkTables     []string `json:"workTables,omitempty"`
	// NamedTables are scanned with them, in any schema. See policy.NamedTables.
	NamedTables []string `json:"namedTables,omitempty"`

	DryRun        bool            `json:"dryRun,omitempty"`
	MaxDuration   metav1.Duration `json:"maxDuration,omitzero"`
	MaxReplicaLag metav1.Duration `json:"maxReplicaLag,omitzero"`
}

// Renews reports whether the run scans queues.
func (p *Prune) Renews() bool { return len(p.Queues) > 0 || p.Renewal.Enabled }

// InboxQueue is the connection through which a run finds and reads undeclared queue tables.
var InboxQueue = Queue{Queue: credentials.Queue{Name: "(undeclared)", Type: redelivery.Doctrine}, EnvPrefix: DatabasePrefix}

// Queue locates the messages of a transport.
type Queue struct {
	credentials.Queue
	// EnvPrefix is the prefix of the queue's variables in an Env, such as INBOX_QUEUE_FAILED.
	EnvPrefix string `json:"envPrefix"`
	// Role says how the application uses the queue. It is set only in Prune.Queues.
	Role queuescan.Role `json:"role,omitempty"`
}

// Migrate configures a migration.
type Migrate struct {
	// ApprovedPlan is the digest of the only plan that may be applied.
	ApprovedPlan string `json:"approvedPlan"`
	// BuildTimeout limits each index build.
	BuildTimeout metav1.Duration `json:"buildTimeout"`
}

// Args returns the container arguments that execute the configuration.
func (c Config) Args() []string {
	encoded, _ := json.Marshal(c) // Config has no field that can fail to encode.
	// Escape dollar signs: the kubelet would expand $(NAME) to an environment variable.
	return []string{Command, strings.ReplaceAll(string(encoded), "$", `\u0024`)}
}

// FromArgs is the inverse of Config.Args.
func FromArgs(args []string) (Config, error) {
	if len(args) != 2 || args[0] != Command {
		return Config{}, errors.New("the arguments contain no Job configuration")
	}
	return Decode(args[1])
}

// Decode parses a configuration. It rejects other versions and unknown fields, because a run that
// ignored a field could delete records that the field protects.
func Decode(text string) (Config, error) {
	const nextStep = "use the same image for the manager and its Jobs"
	var header struct {
		Version int `json:"version"`
	}
	if err := json.Unmarshal([]byte(text), &header); err != nil {
		return Config{}, fmt.Errorf("invalid Job configuration: %w", err)
	}
	if header.Version != Version {
		return Config{}, fmt.Errorf("the Job configuration has version %d, but this binary reads version %d; %s",
			header.Version, Version, nextStep)
	}
	var config Config
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&config); err != nil {
		return Config{}, fmt.Errorf("invalid Job configuration: %w; %s", err, nextStep)
	}
	if (config.Prune == nil) == (config.Migrate == nil) {
		return Config{}, errors.New("invalid Job configuration: set exactly one of prune and migrate")
	}
	return config, nil
}
