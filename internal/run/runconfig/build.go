package runconfig

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/credentials"
	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/policy"
)

// buildTimeout limits each index build of a migration.
const buildTimeout = 24 * time.Hour

// ForPrune builds the configuration of a pruning run from the spec and the current status.
func ForPrune(inbox *v1alpha1.MessagingInbox, now time.Time) Config {
	spec, pruning := &inbox.Spec, &inbox.Spec.Pruning
	resource := policy.Load(inbox)
	prune := &Prune{
		Transports:    policy.CoveredTransports(spec),
		Retention:     metav1.Duration{Duration: resource.RunRetention()},
		DefaultPeriod: metav1.Duration{Duration: resource.DefaultPeriod()},
		Lease:         policy.LeaseID(inbox),
		Renewal:       policy.PlanRenewal(spec, policy.LastSeen(resource, now), resource.State.History),
		Queues:        scannedQueues(spec),
		DryRun:        pruning.DryRun,
		MaxDuration:   pruning.MaxDuration.Duration,
	}
	if state := resource.State; state.Required != nil && state.Reset == nil {
		prune.Required = &metav1.Duration{Duration: *state.Required}
	}
	if margin, known := resource.ZoneMargin(); known {
		prune.ZoneMargin, prune.ZoneMarginType = &metav1.Duration{Duration: margin}, resource.ZoneMarginType()
	}
	if pruning.MaxReplicaLag != nil {
		prune.MaxReplicaLag = pruning.MaxReplicaLag.Duration
	}
	return Config{Version: Version, Table: policy.Contract(spec), Prune: prune}
}

// ForMigrate builds the configuration that applies the plan.
func ForMigrate(spec *v1alpha1.MessagingInboxSpec, plan dbschema.Plan) Config {
	migrate := &Migrate{ApprovedPlan: plan.Digest(), BuildTimeout: metav1.Duration{Duration: buildTimeout}}
	return Config{Version: Version, Table: policy.Contract(spec), Migrate: migrate}
}

// ForDrill builds the configuration of a drill.
func ForDrill(spec *v1alpha1.MessagingInboxSpec) Config {
	return Config{Version: Version, Table: policy.Contract(spec), Drill: &Drill{}}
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
		scanned = append(scanned, all[slices.IndexFunc(all, func(q Queue) bool { return q.Name == string(transport.Name) })])
	}
	return scanned
}
