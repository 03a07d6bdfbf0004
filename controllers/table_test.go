package controllers

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestDrill_CountedByNextIdleSample(t *testing.T) {
	look := time.Date(2026, 12, 9, 12, 0, 5, int(400*time.Millisecond), time.UTC)
	for name, test := range map[string]struct {
		end       time.Time
		uncounted bool
	}{
		"it ended in the same second, and its end has no fraction": {look.Truncate(time.Second), true},
		"it ended later": {look.Add(time.Minute), true},
		"it ended later, by a clock that is five seconds behind":   {look.Add(-5 * time.Second), true},
		"it ended so early that the look was quiet":                {look.Add(-statisticsDelay), false},
		"it ended so early, by a clock that is five seconds ahead": {look.Add(5*time.Second - statisticsDelay), false},
		"it ended long before":                                     {look.Add(-time.Hour), false},
	} {
		t.Run(name, func(t *testing.T) {
			must.Equal(t, uncountedAt(look, test.end), test.uncounted, "uncountedAt")
		})
	}
}
