package policy

import (
	"fmt"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// overdueWait is the wait of a transport's oldest message, if it is longer than declared.
type overdueWait struct {
	transport *v1alpha1.Transport
	wait      time.Duration
	// field names the declared limit, and limit is its value.
	field string
	limit time.Duration
	// renewed is true if runs renew the message's record, so that the wait does not extend the window.
	renewed bool
}

// worseThan ranks a message whose record is not renewed first, and then the longer wait.
func (w overdueWait) worseThan(other overdueWait) bool {
	if w.renewed != other.renewed {
		return !w.renewed
	}
	return w.wait > other.wait
}

// overdueWaits returns the backlogs by transport name. The size of a backlog is irrelevant, because
// any waiting message may duplicate a handled one.
func overdueWaits(spec *v1alpha1.MessagingInboxSpec, observations Observations) map[string]overdueWait {
	if len(observations.Oldest) == 0 {
		return nil
	}
	waits := map[string]overdueWait{}
	delivers := delivering(spec)
	for i := range spec.Transports {
		t := &spec.Transports[i]
		w := overdueWait{
			transport: t, wait: observations.waitForWorkers(string(t.Name), redelivery.Type(t.Type)),
			field: "maxDowntime", limit: spec.Redelivery.GetMaxDowntime(),
		}
		if t.Redelivery != nil && t.Redelivery.Window != nil {
			w.field = "window"
			w.limit = t.Redelivery.Window.Duration.Duration
		}
		if delivers[t.Name] && w.wait > w.limit {
			// The age at the probe decides whether there is a backlog. The retention must also cover
			// the time since the probe, because the message may still be waiting.
			w.wait += observations.Now.Sub(observations.waitedUntil(string(t.Name)))
			w.renewed = isInScannedTable(spec, t)
			waits[string(t.Name)] = w
		}
	}
	return waits
}

// delivering returns the covered transports and their outboxes. A message waiting in one of them
// may be a duplicate that has yet to be delivered.
func delivering(spec *v1alpha1.MessagingInboxSpec) map[v1alpha1.TransportName]bool {
	found := map[v1alpha1.TransportName]bool{}
	chains := FailureTransports(spec)
	for i := range spec.Transports {
		if transport := &spec.Transports[i]; transport.HasInbox() || len(chains[string(transport.Name)]) > 0 {
			found[transport.Name] = true
			found[transport.Outbox] = true
		}
	}
	return found
}

// backloggedTransports is like observedTransports, but counts the wait of a message whose record is
// not renewed as downtime. The wait is rounded up to whole hours to keep the window stable.
func backloggedTransports(spec *v1alpha1.MessagingInboxSpec, observations Observations) []redelivery.Transport {
	transports, _ := observedTransports(spec, observations)
	waits := overdueWaits(spec, observations)
	for i := range transports {
		t := &transports[i]
		w, found := waits[t.Name]
		if !found || w.renewed {
			continue
		}
		counted := redelivery.Setting{Value: wholeHours(w.wait), Origin: redelivery.OriginObserved}
		if !t.Window.IsSet() {
			t.LongestWait = counted
		} else if counted.Value > t.Window.Value {
			t.Window = counted
		}
	}
	return transports
}

// wholeHours rounds up.
func wholeHours(d time.Duration) time.Duration { return (d + time.Hour - 1).Truncate(time.Hour) }

// backlogRetention returns the retention that a backlog requires, or 0 if no backlog raises the
// required retention.
func (r *Resource) backlogRetention(observations Observations) time.Duration {
	if r.State.Required == nil || len(overdueWaits(&r.Spec, observations)) == 0 {
		return 0
	}
	required := requiredRetention(&r.Spec, require(&r.Spec, backloggedTransports(&r.Spec, observations)))
	if required == nil || *required <= *r.State.Required {
		return 0
	}
	return *required
}

// BacklogPostponesDeletion reports whether a backlog keeps records for longer than the period.
func (r *Resource) BacklogPostponesDeletion() bool { return r.requiredByBacklog > Period(&r.Spec) }

// backlog warns about the longest wait, preferring messages whose records are not renewed.
func (r *Resource) backlog(observations Observations) *v1alpha1.Warning {
	var worst overdueWait
	waits := overdueWaits(&r.Spec, observations)
	for i := range r.Spec.Transports {
		w, found := waits[string(r.Spec.Transports[i].Name)]
		if found && (worst.transport == nil || w.worseThan(worst)) {
			worst = w
		}
	}
	if worst.transport == nil {
		return nil
	}
	name := string(worst.transport.Name)
	warning := &v1alpha1.Warning{Reason: v1alpha1.ReasonBacklog, Subject: "transport " + name}
	if seen := observations.Results[name].Seen; seen != nil && seen.OldestRow != "" {
		warning.Subject = displayText("row " + seen.OldestRow + " of " + warning.Subject)
	}
	var risk string
	switch {
	case worst.renewed:
		risk = "Each scan renews its record, if its id is readable."
	case r.requiredByBacklog > r.Spec.Retention.ApplicationPeriod.Duration():
		warning.Critical = true
		warning.HoldsDeletion = true
		risk = "Symfony may delete its record meanwhile, so it can be handled twice. Nothing is pruned while it waits."
	case r.BacklogPostponesDeletion():
		risk = "Deletion is postponed, so that the retention still covers it."
	case r.State.Required != nil:
		risk = "The retention still covers it."
	}
	fact := fmt.Sprintf("The oldest message, in %s, has waited since %s%s, longer than the %s of %s.", warning.Subject,
		instantText(observations.Oldest[name]), observations.unconfirmedNote(name), worst.field, display.Duration(worst.limit))
	warning.Message = joinSentences(fact, risk, "Check the workers.")
	return warning
}
