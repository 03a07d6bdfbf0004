package policy

import (
	"fmt"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// wording holds the advice that depends on the reader. The user of a manifest without a cluster has no
// status to read, no annotation to set and no operator to wait for.
type wording struct {
	// planSQL names the place that shows the SQL of a pending plan, and findPlanSQL is a sentence about it.
	planSQL, findPlanSQL string
	// applyPlan says how a permitted plan is applied.
	applyPlan string
	// canAcknowledge is true if the reader can end a warning early.
	canAcknowledge bool
}

var (
	clusterWording = wording{
		planSQL:        "status.schema.plan",
		findPlanSQL:    "The SQL is in status.schema.plan.",
		applyPlan:      "The operator will migrate the table.",
		canAcknowledge: true,
	}
	standaloneWording = wording{
		planSQL:     "the output of inbox migrate --dry-run",
		findPlanSQL: "For the SQL, run inbox migrate --dry-run on this manifest.",
		applyPlan:   "Without the operator, run inbox migrate on this manifest.",
	}
)

// wording returns the advice for the reader of the resource's messages.
func (r *Resource) wording() wording {
	if r.standalone {
		return standaloneWording
	}
	return clusterWording
}

// acknowledgeCommand returns the command that ends a warning early.
func (r *Resource) acknowledgeCommand(id string) string {
	return fmt.Sprintf("kubectl annotate --overwrite -n %s messaginginbox/%s %s=%s",
		r.Namespace, r.Name, v1alpha1.AcknowledgeAnnotation, id)
}

// offerAcknowledge inserts acknowledgeCommand at the %s of offer. It returns "" if the reader cannot run
// the command. Nothing may follow the command, not even a full stop, so that it can be pasted.
func (r *Resource) offerAcknowledge(offer, id string) string {
	if !r.wording().canAcknowledge {
		return ""
	}
	return fmt.Sprintf(offer, r.acknowledgeCommand(id))
}
