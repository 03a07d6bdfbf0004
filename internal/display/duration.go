package display

import (
	"time"

	"github.com/messaginginbox/operator/api/v1alpha1"
)

// Duration formats d as the status does, and as a manifest accepts it: 57h, 365d or 364d18h.
func Duration(d time.Duration) string {
	return v1alpha1.CompactDuration{Duration: d}.String()
}
