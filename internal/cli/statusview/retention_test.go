package statusview

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestShow_ReportsTimeZoneUntilVerified(t *testing.T) {
	for name, test := range map[string]struct {
		clock *v1alpha1.WriterClockStatus
		kept  time.Duration
		lines []string
	}{
		"not sampled": {nil, 0, []string{"168h\n"}},
		"unverified": {
			&v1alpha1.WriterClockStatus{State: v1alpha1.WriterClockUnverified, TimeZone: "Europe/Rome", FittingLooks: 1},
			194 * time.Hour,
			[]string{"168h, pruned after 194h (26h longer, for the time zone)\n",
				"  zone      Europe/Rome, not verified yet (1 of 3 samples)\n"}},
		"unverified, with time zone": {
			&v1alpha1.WriterClockStatus{State: v1alpha1.WriterClockUnverified, FittingLooks: 2},
			194 * time.Hour,
			[]string{"168h, pruned after 194h (26h longer, for the time zone)\n",
				"  zone      with time zone, not verified yet (2 of 3 samples)\n"}},
		"contradicted": {
			&v1alpha1.WriterClockStatus{State: v1alpha1.WriterClockContradicted, TimeZone: "Asia/Tokyo",
				Offset: &metav1.Duration{Duration: -9 * time.Hour}, FittingTimeZones: []string{"UTC", "Europe/London"}},
			194 * time.Hour,
			[]string{"  zone      Asia/Tokyo, contradicted: new records deviate by -9h; fits UTC, Europe/London\n"}},
		"a wrong clock": {
			&v1alpha1.WriterClockStatus{State: v1alpha1.WriterClockContradicted,
				Offset: &metav1.Duration{Duration: -40 * time.Minute}}, 168 * time.Hour,
			[]string{"168h\n", "  zone      with time zone, contradicted: new records deviate by -40m\n"}},
		"verified": {
			&v1alpha1.WriterClockStatus{State: v1alpha1.WriterClockVerified, TimeZone: "UTC"}, 168 * time.Hour, []string{"168h\n"}},
	} {
		t.Run(name, func(t *testing.T) {
			inbox := read(t, "ready")
			inbox.Status.Table.WriterClock = test.clock
			if test.kept > 0 {
				inbox.Status.Retention.KeptFor = &metav1.Duration{Duration: test.kept}
			}
			shown := show(t, inbox, options())
			must.Say(t, shown, test.lines...)
			if hasZone := strings.Contains(shown, "  zone  "); hasZone != (len(test.lines) > 1 || name == "contradicted") {
				t.Errorf("the line about the zone is shown: %t\n%s", hasZone, shown)
			}
		})
	}
}

func TestShow_ListsOtherLeases(t *testing.T) {
	at := func(hours int) metav1.Time {
		return metav1.NewTime(options().Now.Add(time.Duration(hours) * time.Hour))
	}
	for name, test := range map[string]struct {
		needs *metav1.Duration
		want  string
	}{
		"with a bound":    {&metav1.Duration{Duration: 300 * time.Hour}, "needs records for 300h ("},
		"without a bound": {nil, "needs records indefinitely ("},
	} {
		t.Run(name, func(t *testing.T) {
			inbox := read(t, "ready")
			inbox.Status.Retention.OtherLeases = []v1alpha1.Lease{{ID: "3f2a91bc07", Retention: test.needs, Expires: at(400)}}
			shown := show(t, inbox, options())
			must.Say(t, shown, "\n  other     lease 3f2a91bc07 "+test.want, "expires at "+at(400).UTC().Format(time.RFC3339))
		})
	}
}
