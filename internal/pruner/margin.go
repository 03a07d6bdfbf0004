package pruner

import (
	"time"

	"github.com/messaginginbox/operator/internal/dbschema"
	"github.com/messaginginbox/operator/internal/inbox/writerclock"
)

// timeKind returns the type of the time column in the form of Options.ZoneMarginType.
func (t table) timeKind() string {
	if t.zoneless {
		return dbschema.TimeWithoutZone
	}
	return dbschema.TimeWithZone
}

// zoneMargin returns how much longer than the retention records are kept, and the reason.
func (o Options) zoneMargin(t table) (margin time.Duration, why string) {
	switch {
	case o.ZoneMargin != nil && o.ZoneMarginType != "" && o.ZoneMarginType != t.timeKind():
		return max(*o.ZoneMargin, writerclock.WidestDifference),
			"the column is a " + t.timeKind() + " now, but was verified as a " + o.ZoneMarginType
	case o.ZoneMargin != nil:
		return *o.ZoneMargin, "their times may not be in the declared time zone"
	default:
		return writerclock.WidestDifference, "their time zone has not been verified"
	}
}
