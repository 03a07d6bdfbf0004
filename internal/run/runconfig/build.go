package runconfig

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/broker/queuescan"
	"github.com/messaginginbox/operator/internal/credentials"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/policy"
)

// buildTimeout limits each index build of a migration.
const buildTimeout = 24 * time.Hour

// Contract returns the table contract that the spec declares. Its schema may be unresolved.
func Contract(spec *v1alpha1.MessagingInboxSpec) dbschema.Contract {
	return dbschema.Contract{
		Schema: string(spec.Database.Schema),
		Table:  string(spec.Table.Name),
		Owner:  string(spec.Table.Owner),
	}
}

// ForScan builds the part of a pruning run's configuration that locates the records and the queues.
func ForScan(spec *v1alpha1.MessagingInboxSpec) Config {
	prune := &Prune{Transports: policy.CoveredTransports(spec), Queues: scannedQueues(spec)}
	return Config{Version: Version, Table: Contract(spec), Prune: prune}
}

// ForPrune builds the configuration of a pruning run. The run only renews unless d permits deletion.
func ForPrune(d *policy.Decision) Config {
	config := ForScan(&d.Spec)
	pruning := &d.Spec.Pruning
	config.Table.Schema = d.SchemaName
	prune := config.Prune
	prune.RenewOnly = !d.MayDelete
	prune.Retention.Duration = d.PruneAfter
	prune.Renewal = d.Renewal
	prune.MaxDuration = pruning.MaxDuration.Duration
	prune.ExcludedTables, prune.WorkTables = policy.DoctrineTables(&d.Spec, d.SchemaName)
	prune.FailureQueues = policy.FailureQueues(&d.Spec)
	prune.Outboxes = scannedOutboxes(&d.Spec)
	if len(prune.Outboxes) > 0 {
		prune.DeclaredQueues = declaredQueues(&d.Spec)
	}
	prune.NamedTables = policy.NamedTables(&d.Spec)
	if d.Required != nil {
		prune.Required = &metav1.Duration{Duration: *d.Required}
	}
	if pruning.MaxReplicaLag != nil {
		prune.MaxReplicaLag = pruning.MaxReplicaLag.Duration
	}
	return config
}

// ForMigrate builds the configuration that applies the plan.
func ForMigrate(table dbschema.Contract, plan dbschema.Plan) Config {
	migrate := &Migrate{ApprovedPlan: plan.Digest(), BuildTimeout: metav1.Duration{Duration: buildTimeout}}
	return Config{Version: Version, Table: table, Migrate: migrate}
}

// notInVariable matches the characters that shells do not accept in a variable name.
var notInVariable = regexp.MustCompile(`[^A-Z0-9]`)

// Queues returns a Queue for each transport, in the order of spec.transports. If two names map to
// the same variable, such as a-b and a.b, the later one gets the suffix _2.
func Queues(spec *v1alpha1.MessagingInboxSpec) []Queue {
	queues := make([]Queue, 0, len(spec.Transports))
	taken := map[string]bool{}
	for i := range spec.Transports {
		transport := &spec.Transports[i]
		base := "INBOX_QUEUE_" + notInVariable.ReplaceAllString(strings.ToUpper(string(transport.Name)), "_")
		prefix := base
		for n := 2; taken[prefix]; n++ {
			prefix = fmt.Sprintf("%s_%d", base, n)
		}
		taken[prefix] = true
		queues = append(queues, Queue{Queue: credentials.QueueOf(transport), EnvPrefix: prefix})
	}
	return queues
}

// scannedQueues returns the queues of policy.ScannedTransports.
func scannedQueues(spec *v1alpha1.MessagingInboxSpec) []Queue {
	all := Queues(spec)
	var scanned []Queue
	for _, transport := range policy.ScannedTransports(spec) {
		queue := all[slices.IndexFunc(all, func(q Queue) bool { return q.Name == string(transport.Name) })]
		queue.Role = roleOf(spec, transport)
		scanned = append(scanned, queue)
	}
	return scanned
}

func roleOf(spec *v1alpha1.MessagingInboxSpec, scanned *v1alpha1.Transport) queuescan.Role {
	switch {
	case slices.Contains(policy.ScannedFailuresAndOutboxes(spec), scanned):
		return queuescan.FailureOrOutbox
	case slices.Contains(policy.TransportsOnRoutes(spec), string(scanned.Name)):
		return queuescan.WorkQueue
	default:
		return queuescan.OffRoute
	}
}
