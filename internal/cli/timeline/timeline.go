// Package timeline presents the worst case of a redelivery window as a timeline: how a message is
// redelivered as late as possible, and whether its record still exists then.
package timeline

import (
	"fmt"
	"strings"
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// Step is one stage of the timeline.
type Step struct {
	// At is the start of the step, relative to the record's time.
	At time.Duration
	// Duration is 0 for the last step and for an unbounded one.
	Duration time.Duration
	// Text describes the step in full sentences.
	Text string
	// Short is the label in a diagram.
	Short string
}

// Timeline is the worst case of one transport.
type Timeline struct {
	// Transport is the transport's name.
	Transport string
	// Steps are in chronological order. They are empty if the transport never redelivers.
	Steps []Step
	// Undeclared lists the missing fields that leave the window unbounded.
	Undeclared []string
	// Window is the time of the last redelivery.
	Window time.Duration
	// Retention is how long the record is kept.
	Retention time.Duration
	// Chained reports that the last redelivery comes from a chained failure transport, for which Symfony
	// does not find the record.
	Chained bool
}

// Of builds the timeline of a window, with one step per term.
func Of(window redelivery.Window, retention time.Duration) Timeline {
	tl := Timeline{
		Transport: window.Transport, Undeclared: window.Undeclared, Window: window.Duration, Retention: retention,
		Chained: len(window.BlindTransports()) > 0,
	}
	if len(window.Way) == 0 {
		return tl
	}
	at := time.Duration(0)
	for _, term := range window.Way {
		text, short := descriptions[term.Name].format(term)
		tl.Steps = append(tl.Steps, Step{At: at, Duration: term.Value, Text: text, Short: short})
		at += term.Value
	}
	if window.Bounded {
		tl.Steps = append(tl.Steps, tl.end(at))
	}
	return tl
}

// Safe reports whether the last redelivery finds the record.
func (tl Timeline) Safe() bool {
	return len(tl.Undeclared) == 0 && tl.Retention > tl.Window && !tl.Chained
}

func (tl Timeline) end(at time.Duration) Step {
	retention := redelivery.Human(tl.Retention)
	switch {
	case tl.Retention <= at:
		return Step{At: at, Short: "handled twice: the record is deleted", Text: fmt.Sprintf(
			"Last redelivery. The record was kept for %s and may have been deleted %s ago: the work is done twice.",
			retention, redelivery.Human(at-tl.Retention))}
	case tl.Chained:
		return Step{At: at, Short: "handled twice: the record is not found", Text: "Last redelivery. After a second " +
			"failure transport, Symfony looks up the record under another name: the work is done twice."}
	default:
		return Step{At: at, Short: "skipped: the record still exists", Text: fmt.Sprintf(
			"Last redelivery. The record is %s old and is kept for %s: the work is skipped.", redelivery.Human(at), retention)}
	}
}

// description holds the templates of Step.Text and Step.Short. DURATION stands for the term's
// duration and NAME for its transport.
type description struct{ text, short string }

func (d description) format(term redelivery.Term) (text, short string) {
	duration := redelivery.Human(term.Value)
	if term.Origin == "" {
		duration = "an unknown time"
	}
	fill := strings.NewReplacer("DURATION", duration, "NAME", term.Transport)
	return fill.Replace(d.text), fill.Replace(d.short)
}

var descriptions = map[string]description{
	redelivery.TermDeclaredWindow: {
		"The message can be redelivered for DURATION, as declared.",
		"declared window",
	},
	redelivery.TermHandling: {
		"A worker inserts the record, waits for a failing duplicate, commits DURATION later and crashes.",
		"handled and committed",
	},
	redelivery.TermOutboxWindow: {
		"Outbox NAME can republish the message for DURATION, as declared.",
		"NAME: declared window",
	},
	redelivery.TermOutboxRedelivery: {
		"The relay of outbox NAME crashes before acknowledging, and republishes the message DURATION later.",
		"republished by NAME",
	},
	redelivery.TermOutboxRetries: {
		"The broker accepts the message, but publishing reports an error. Outbox NAME retries for DURATION.",
		"retried by NAME",
	},
	redelivery.TermOutboxFailureWindow: {
		"The outbox's failure transport NAME can republish the message for DURATION, as declared.",
		"NAME: declared window",
	},
	redelivery.TermOutboxFailureStay: {
		"The last attempt fails. The message waits in the outbox's failure transport NAME for DURATION.",
		"waits in NAME",
	},
	redelivery.TermOutboxFailureRedelivery: {
		"An acknowledgement is lost, and NAME redelivers the message DURATION later.",
		"redelivered by NAME",
	},
	redelivery.TermOutboxFailureRetries: {
		"Publishing fails again and is retried from NAME for DURATION.",
		"retried from NAME",
	},
	redelivery.TermRedelivery: {
		"The acknowledgement is lost, and the broker redelivers the message DURATION later.",
		"acknowledgement lost",
	},
	redelivery.TermRetries: {
		"The delivery fails, for example because the database is unreachable, and is retried for DURATION.",
		"retried",
	},
	redelivery.TermFailureWindow: {
		"Failure transport NAME can redeliver the message for DURATION, as declared.",
		"NAME: declared window",
	},
	redelivery.TermFailureStay: {
		"The last retry fails, too. The message waits in NAME for DURATION, until a manual retry.",
		"waits in NAME",
	},
	redelivery.TermFailureRedelivery: {
		"An acknowledgement is lost, and NAME redelivers the message DURATION later.",
		"redelivered by NAME",
	},
	redelivery.TermFailureRetries: {
		"The delivery fails again and is retried from NAME for DURATION.",
		"retried from NAME",
	},
	redelivery.TermReplay: {
		"The message is replayed after DURATION.",
		"replayed",
	},
	redelivery.TermDowntime: {
		"The workers are down or draining a backlog for DURATION.",
		"no worker",
	},
	redelivery.TermScanInterval: {
		"The last retry fails, too. The message waits in NAME for DURATION; any longer, and a scan would renew its record.",
		"waits in NAME between scans",
	},
	redelivery.TermRedispatch: {
		"The message is redispatched before a scan has seen it. The additional route takes DURATION.",
		"redispatched between scans",
	},
	redelivery.TermRenewal: {
		"Renewal adds DURATION: a scan skips recent records, and the message can leave its queue just before the next scan.",
		"renewal delay",
	},
}
