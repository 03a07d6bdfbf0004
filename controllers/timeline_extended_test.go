//go:build integration && extended

package controllers

import (
	"slices"
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// commit changes the spec and reconciles.
func (l *timeline) commit(edit func(*v1alpha1.MessagingInboxSpec)) {
	l.t.Helper()
	change(l.t, l.inbox, edit)
	l.operate()
}

// passUntil lets at most limit pass, until the status has exactly the given warnings.
func (l *timeline) passUntil(limit time.Duration, warnings ...string) {
	l.t.Helper()
	for end := l.now.Add(limit); l.now.Before(end) && !slices.Equal(l.warnings(), warnings); {
		l.work(l.stride)
		l.operate()
	}
	l.mustWarn(warnings...)
}
