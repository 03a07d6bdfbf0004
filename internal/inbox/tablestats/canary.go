package tablestats

import (
	"cmp"
	"encoding/json"
	"maps"
	"math"
	"slices"
	"time"
	"unicode/utf8"
)

// Limits on canary records.
const (
	// maxCanaries is the maximum number of canaries.
	maxCanaries = 24
	// minCanaryAge is the minimum age of a canary.
	minCanaryAge = time.Minute
	// youngCanary is the age up to which a replica may lack a record when it is promoted.
	youngCanary = 10 * time.Minute
	// maxKeyBytes limits the size of a key in the status.
	maxKeyBytes = 512
)

// Key identifies a record. The zero value means no record.
type Key struct {
	Transport string `json:"t"`
	ID        string `json:"id"`
}

// storable reports whether the status can hold the key unchanged.
func (k Key) storable() bool {
	return k.ID != "" && len(k.Transport)+len(k.ID) <= maxKeyBytes && utf8.ValidString(k.Transport+" "+k.ID)
}

// Canary is a record that must still exist at the next check.
type Canary struct {
	Key
	// Handled is the time that the record had when it was chosen.
	Handled time.Time `json:"at"`
}

// savedCanaries is the form of the remembered keys in the status.
type savedCanaries struct {
	Oldest   Key      `json:"oldest"`
	Canaries []Canary `json:"canaries"`
}

// EncodeCanaries returns the canaries and the oldest key for the status, or nil if there are none.
func (h *History) EncodeCanaries() []byte {
	if len(h.Canaries) == 0 && h.OldestKey == (Key{}) {
		return nil
	}
	encoded, _ := json.Marshal(savedCanaries{h.OldestKey, h.Canaries}) // fails only after the year 9999
	return encoded
}

// DecodeCanaries restores the result of EncodeCanaries. It ignores other input: the next check then
// chooses new canaries.
func (h *History) DecodeCanaries(encoded []byte) {
	var saved savedCanaries
	if json.Unmarshal(encoded, &saved) == nil && len(saved.Canaries) <= maxCanaries {
		h.OldestKey, h.Canaries = saved.Oldest, saved.Canaries
	}
}

// targetAges returns the target ages of the canaries, youngest first. Half are spaced linearly, to
// detect a gap of a twelfth of the protected period at any age. Half are spaced geometrically, to
// detect short gaps among recent records, whose messages are most likely to be redelivered.
func targetAges(protected time.Duration) []time.Duration {
	if protected <= minCanaryAge {
		return nil
	}
	const half = maxCanaries / 2
	ages := make([]time.Duration, 0, maxCanaries)
	ratio := float64(protected) / float64(minCanaryAge)
	for i := range half {
		ages = append(ages,
			time.Duration(float64(minCanaryAge)*math.Pow(ratio, float64(i)/half)),
			time.Duration((float64(i)+0.5)/half*float64(protected)))
	}
	slices.Sort(ages)
	return ages
}

// candidate is a record near one of the wanted ages.
type candidate struct {
	Canary
	slot int
}

// choose picks one candidate per target age. It prefers the transport with the fewest canaries, so
// that low-traffic transports are covered too.
func choose(candidates []candidate, now time.Time, protected time.Duration) []Canary {
	taken, perTransport := map[Key]Canary{}, map[string]int{}
	bySlot := map[int][]candidate{}
	for _, found := range candidates {
		if age := now.Sub(found.Handled); age >= minCanaryAge && age <= protected && found.storable() {
			bySlot[found.slot] = append(bySlot[found.slot], found)
		}
	}
	for slot := range maxCanaries {
		free := slices.DeleteFunc(bySlot[slot], func(c candidate) bool { _, known := taken[c.Key]; return known })
		if len(free) == 0 {
			continue
		}
		best := slices.MinFunc(free,
			func(a, b candidate) int { return perTransport[a.Transport] - perTransport[b.Transport] })
		taken[best.Key] = best.Canary
		perTransport[best.Transport]++
	}
	return slices.SortedFunc(maps.Values(taken), func(a, b Canary) int {
		return cmp.Or(a.Handled.Compare(b.Handled), cmp.Compare(a.Transport, b.Transport), cmp.Compare(a.ID, b.ID))
	})
}
