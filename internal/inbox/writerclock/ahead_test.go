package writerclock

import (
	"slices"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestAhead_DetectsFutureTimestamps(t *testing.T) {
	records := func(deviations ...time.Duration) (made []time.Time) {
		for _, deviation := range deviations {
			made = append(made, start.Add(deviation))
		}
		return made
	}
	for name, test := range map[string]struct {
		records        []time.Time
		nearTransition bool
		want           time.Duration
		fits           string
	}{
		"none":  {nil, false, 0, ""},
		"right": {records(0, -time.Second, -hour), false, 0, ""},
		"written in Rome": {
			records(hour-minute, hour-2*minute, hour-40*minute, -hour), false, hour - minute, "Europe/Rome",
		},
		"the same, rounded up": {
			records(hour+400*time.Millisecond, hour, hour), false, hour + 400*time.Millisecond, "Europe/Rome",
		},
		"the same, a while ago":            {records(20*minute, 19*minute, 18*minute), false, 20 * minute, ""},
		"near an offset transition":        {records(hour, hour, hour), true, 0, ""},
		"two manual records":               {records(hour, hour, 0, 0), false, 0, ""},
		"some of the year 2100":            {records(70*365*24*hour, 71*365*24*hour, 72*365*24*hour), false, 0, ""},
		"a clock two minutes ahead":        {records(2*minute, 2*minute, 2*minute), false, 0, ""},
		"past timestamps are inconclusive": {records(-9*hour, -9*hour, -9*hour), false, 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			ahead := Ahead(Sample{Start: start, End: start, Times: test.records, NearTransition: test.nearTransition})
			must.Equal(t, ahead, test.want, "ahead")
			if zones := ZonesAhead("UTC", ahead, start); ahead > 0 && slices.Contains(zones, test.fits) != (test.fits != "") {
				t.Errorf("%q would fit, want %q", zones, test.fits)
			}
		})
	}
}
