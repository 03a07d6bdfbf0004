package v1alpha1

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/messaginginbox/operator/internal/display"
)

// The CRD rejects values that Go cannot parse, because one undecodable resource would prevent the
// operator from listing all others. CEL's duration() has no days, so the pattern with days limits
// its digits to rule out an overflow.

// Duration is a non-negative duration of at most 292 years, such as 90s, 15m, 36h, 30d or 1d12h.
// Valid units are ns, us, ms, s, m, h and d. Days are whole, come first and have 24 hours.
//
// +kubebuilder:validation:Type=string
// +kubebuilder:validation:MaxLength=40
// +kubebuilder:validation:XValidation:rule="self.matches('^(0d|[1-9][0-9]{0,4}d([0-9]{1,4}([.][0-9]{1,9})?[hms]){0,3})$') || (self.matches('^([0-9]+([.][0-9]+)?(ns|us|ms|s|m|h))+$') ? duration(self) >= duration('0s') : false)",message="must be a duration such as 90s, 15m, 36h, 1d12h or 365d"
type Duration struct {
	metav1.Duration `json:",inline"`
}

// NewDuration returns d as the value of a spec's field.
func NewDuration(d time.Duration) *Duration { return &Duration{Duration: metav1.Duration{Duration: d}} }

// UnmarshalJSON implements json.Unmarshaler.
func (d *Duration) UnmarshalJSON(content []byte) error {
	return (*CompactDuration)(&d.Duration).UnmarshalJSON(content)
}

// CompactDuration is a duration that is written for display, such as 57h, 365d or 364d18h.
//
// +kubebuilder:validation:Type=string
// +kubebuilder:validation:MinLength=2
// +kubebuilder:validation:Pattern=`^([0-9]{1,5}d)?([0-9]{1,5}h)?([0-9]{1,2}m)?([0-9]{1,3}([.][0-9]{1,9})?(s|ms|µs|ns))?$`
type CompactDuration metav1.Duration

const day = 24 * time.Hour

// NewCompactDuration returns the nearest duration that the pattern of CompactDuration accepts. The API
// server would reject a whole status for one value out of range.
func NewCompactDuration(d time.Duration) *CompactDuration {
	return &CompactDuration{Duration: min(max(d, 0), display.MaxDays*day)}
}

// String returns a value that a spec accepts. It uses days from three days on, and omits trailing
// zero units.
func (d CompactDuration) String() string { return display.Duration(d.Duration) }

// MarshalJSON implements json.Marshaler.
func (d CompactDuration) MarshalJSON() ([]byte, error) { return json.Marshal(d.String()) }

// UnmarshalJSON implements json.Unmarshaler.
func (d *CompactDuration) UnmarshalJSON(content []byte) error {
	var text string
	err := json.Unmarshal(content, &text)
	if err == nil {
		d.Duration, err = ParseDuration(text)
	}
	return err
}

// ParseDuration is like time.ParseDuration, but also accepts whole days at the start: 30d, 1d12h.
func ParseDuration(text string) (time.Duration, error) {
	hours := text
	if count, rest, found := strings.Cut(text, "d"); found {
		// Malformed days stay in the text, where time.ParseDuration rejects them.
		if days, err := strconv.ParseUint(count, 10, 32); err == nil {
			hours = fmt.Sprintf("%dh%s", 24*days, rest)
		}
	}
	d, err := time.ParseDuration(hours)
	if err != nil {
		return 0, fmt.Errorf("%q is not a duration such as 90s, 15m, 36h, 1d12h or 365d", text)
	}
	return d, nil
}
