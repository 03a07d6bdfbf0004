// Package story tells the worst case behind a window as a timeline: how one message comes
// back as late as it can, and whether its proof is still there.
package story

import (
	"fmt"
	"strings"
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

// Step is one part of the message's way.
type Step struct {
	// At is when it begins, counted from the time in the proof.
	At time.Duration
	// Lasts is how long it takes; 0 for the last step, and for one that nothing bounds.
	Lasts time.Duration
	// Text says what happens, in a sentence.
	Text string
	// Short is the text in a few words, for a picture.
	Short string
}

// Story is the worst case of one transport.
type Story struct {
	// Transport is its name.
	Transport string
	// Steps in the order of time. Empty when nothing comes back.
	Steps []Step
	// Undeclared are the fields that leave the window unbounded: the story has no end without them.
	Undeclared []string
	// Window is when the message comes back for the last time.
	Window time.Duration
	// Kept is for how long its proof is kept.
	Kept time.Duration
	// Blind says that the message comes back at last from where Symfony does not find its proof.
	Blind bool
}

// Of tells how late a message of the window's transport comes back. The terms of the window are
// its steps, so that the story ends when the window does.
func Of(window redelivery.Window, kept time.Duration) Story {
	s := Story{Transport: window.Transport, Undeclared: window.Undeclared, Window: window.Duration, Kept: kept, Blind: len(window.BlindTransports()) > 0}
	if len(window.Way) == 0 {
		return s
	}
	at := time.Duration(0)
	for _, term := range window.Way {
		text, short := sayings[term.Name].of(term)
		s.Steps = append(s.Steps, Step{At: at, Lasts: term.Value, Text: text, Short: short})
		at += term.Value
	}
	if window.Bounded {
		s.Steps = append(s.Steps, s.end(at))
	}
	return s
}

// Safe says whether the proof is still there at the end.
func (s Story) Safe() bool { return len(s.Undeclared) == 0 && s.Kept > s.Window && !s.Blind }

func (s Story) end(at time.Duration) Step {
	if s.Kept > at && s.Blind {
		return Step{At: at, Short: "done twice: the proof is not found", Text: "The message is taken for the last time. Its proof is still there, but behind a second failure transport Symfony looks for it under another name: the work is done twice."}
	}
	if s.Kept > at {
		return Step{At: at, Short: "skipped: the proof is still there", Text: fmt.Sprintf(
			"The message is taken for the last time. Its proof is %s old and is kept for %s: it is still there, and the work is skipped.", redelivery.Human(at), redelivery.Human(s.Kept))}
	}
	return Step{At: at, Short: "done twice: the proof is gone", Text: fmt.Sprintf(
		"The message is taken for the last time. Its proof was kept for %s and may have been pruned %s ago: the work is done twice.", redelivery.Human(s.Kept), redelivery.Human(at-s.Kept))}
}

// saying is what a term means on the message's way, in a sentence and in a few words. LASTS is how
// long it takes, if anything bounds that, and NAME the other transport.
type saying struct{ text, short string }

func (s saying) of(term redelivery.Term) (text, short string) {
	lasts := redelivery.Human(term.Value)
	if term.Origin == "" {
		lasts = "an unknown time"
	}
	fill := strings.NewReplacer("LASTS", lasts, "NAME", term.Transport)
	return fill.Replace(s.text), fill.Replace(s.short)
}

var sayings = map[string]saying{
	redelivery.TermDeclaredWindow: {"The message can come back for LASTS, as the manifest declares.", "declared window"},
	redelivery.TermHandling:       {"A worker takes the message, and the proof gets this time. Another worker has it too, and fails. This one commits LASTS later, and dies before the acknowledgement.", "handled and committed"},

	redelivery.TermOutboxWindow:     {"The outbox NAME can publish it again for LASTS, as the manifest declares.", "NAME: declared window"},
	redelivery.TermOutboxRedelivery: {"The relay of the outbox NAME published it and died before its own acknowledgement: it publishes it again LASTS later.", "published again by NAME"},
	redelivery.TermOutboxRetries:    {"Publishing it is reported as failed, though the broker took it: the outbox NAME tries again for LASTS.", "retried by NAME"},

	redelivery.TermOutboxFailureWindow:     {"The outbox's failure transport NAME can publish it again for LASTS, as the manifest declares.", "NAME: declared window"},
	redelivery.TermOutboxFailureStay:       {"The last of these tries fails, too. It stays in the outbox's failure transport NAME for LASTS, until somebody retries it.", "waits in NAME"},
	redelivery.TermOutboxFailureRedelivery: {"An acknowledgement is lost there: NAME hands it out again LASTS later.", "handed out again by NAME"},
	redelivery.TermOutboxFailureRetries:    {"Publishing it fails again: it is retried from NAME for LASTS.", "retried from NAME"},

	redelivery.TermRedelivery: {"The acknowledgement is lost: the broker hands the message out again LASTS later.", "acknowledgement lost"},
	redelivery.TermRetries:    {"It fails this time, because the database is out of reach for example, and is retried for LASTS.", "retried"},

	redelivery.TermFailureWindow:     {"The failure transport NAME can hand it out for LASTS, as the manifest declares.", "NAME: declared window"},
	redelivery.TermFailureStay:       {"The last retry fails, too. It stays in the failure transport NAME for LASTS, until somebody retries it.", "waits in NAME"},
	redelivery.TermFailureRedelivery: {"An acknowledgement is lost there: NAME hands it out again LASTS later.", "handed out again by NAME"},
	redelivery.TermFailureRetries:    {"It fails again and is retried from NAME for LASTS.", "retried from NAME"},

	redelivery.TermReplay:   {"It is kept for LASTS, until somebody replays it.", "replayed"},
	redelivery.TermDowntime: {"No worker runs, or the workers have to catch up, for LASTS.", "no worker"},

	redelivery.TermScanInterval: {
		"The last retry fails, too. The message waits in NAME for LASTS; any longer, and a scan would renew its record.",
		"waits in NAME between scans",
	},
	redelivery.TermRedispatch: {
		"The message is redispatched before a scan has seen it. The additional route takes LASTS.",
		"redispatched between scans",
	},
	redelivery.TermRenewal: {
		"Renewal adds LASTS: a scan skips recent records, and the message can leave its queue just before the next scan.",
		"renewal delay",
	},
}
