// Package wait lets a test wait for what comes by itself, such as a state of a server.
package wait

import (
	"testing"
	"time"
)

// patience is far more than anything takes on a quiet machine: it ends only what will never come.
const patience = 3 * time.Minute

// Until waits until something has happened, and ends the test when it has not after three minutes. The words complete
// "waited in vain: ".
func Until(t testing.TB, what string, happened func() bool) {
	t.Helper()
	if !Within(patience, 5*time.Millisecond, happened) {
		t.Fatalf("waited %s in vain: %s", patience, what)
	}
}

// Within asks at each interval whether something has happened, until it has or the limit is over, and says which.
func Within(limit, interval time.Duration, happened func() bool) bool {
	for deadline := time.Now().Add(limit); time.Now().Before(deadline); time.Sleep(interval) {
		if happened() {
			return true
		}
	}
	return false
}
