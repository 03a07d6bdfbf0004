package tablestats

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/inbox/lossdetect"
	"github.com/messaginginbox/operator/test/support/must"
)

const day = 24 * time.Hour

var start = time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)

func canary(transport, id string, handled time.Time) lossdetect.Canary {
	return lossdetect.Canary{Key: lossdetect.Key{Transport: transport, ID: id}, Handled: handled}
}

func TestTargetAges_CoverProtectedPeriod(t *testing.T) {
	ages := targetAges(120 * time.Hour)
	if len(ages) != maxCanaries || ages[0] != minCanaryAge {
		t.Fatalf("%d ages from %s", len(ages), ages[0])
	}
	young, previous := 0, time.Duration(0)
	for _, age := range append(ages, 120*time.Hour) {
		if age-previous > 10*time.Hour+time.Second {
			t.Errorf("nothing between %s and %s", previous, age)
		}
		if age <= time.Hour {
			young++
		}
		previous = age
	}
	if young < 4 {
		t.Errorf("only %d within the last hour", young)
	}
	if none := targetAges(0); none != nil {
		t.Errorf("ages of a window of 0: %v", none)
	}
}

func TestChoose_BalancesTransportsAndSkipsUnsuitableRecords(t *testing.T) {
	candidates := []candidate{
		{Canary: canary("young", "1", start.Add(-time.Second))},
		{Canary: canary("old", "1", start.Add(-31*day))},
		{Canary: canary("binary", "\xff", start.Add(-day))},
		{Canary: canary("long", strings.Repeat("a", maxKeyBytes), start.Add(-day))},
	}
	for slot := range maxCanaries {
		for _, name := range []string{"busy", "quiet"} {
			handled := start.Add(-time.Duration(slot+2) * time.Hour)
			candidates = append(candidates, candidate{canary(name, handled.String(), handled), slot})
		}
	}
	perTransport := map[string]int{}
	for _, canary := range choose(candidates, start, 30*day) {
		perTransport[canary.Transport]++
	}
	if !reflect.DeepEqual(perTransport, map[string]int{"busy": maxCanaries / 2, "quiet": maxCanaries / 2}) {
		t.Errorf("canaries by transport: %v", perTransport)
	}
	same := canary("orders", "1", start.Add(-day))
	must.Equal(t, len(choose([]candidate{{same, 1}, {same, 2}}, start, 30*day)), 1, "canaries of one record")
}
