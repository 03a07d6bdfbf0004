package policy

// wording holds the advice that depends on the reader. The user of a manifest without a cluster has no
// status to read and no operator to wait for.
type wording struct {
	// planSQL names the place that shows the SQL of a pending plan, and findPlanSQL is a sentence about it.
	planSQL, findPlanSQL string
	// applyPlan says how a permitted plan is applied.
	applyPlan string
}

var (
	clusterWording = wording{
		planSQL:     "status.schema.plan",
		findPlanSQL: "The SQL is in status.schema.plan.",
		applyPlan:   "The operator will migrate the table.",
	}
	standaloneWording = wording{
		planSQL:     "the output of inbox migrate --dry-run",
		findPlanSQL: "For the SQL, run inbox migrate --dry-run on this manifest.",
		applyPlan:   "Without the operator, run inbox migrate on this manifest.",
	}
)

// wordingFor returns the advice for the reader of the messages.
func wordingFor(facts *Facts) wording {
	if facts.Standalone {
		return standaloneWording
	}
	return clusterWording
}
