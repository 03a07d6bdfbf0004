// Package property runs property-based tests that give the same result every time.
package property

import (
	"flag"
	"os"
	"sync"
	"testing"

	"pgregory.net/rapid"
)

const (
	seedFlag     = "rapid.seed"
	seedVariable = "RAPID_SEED"
	fixedSeed    = "1"
)

// Check is like rapid.Check, but its default seed is fixed. -rapid.seed=0 selects a random seed.
func Check(t *testing.T, holds func(*rapid.T)) {
	t.Helper()
	if err := setDefaultSeed(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log("To keep this failure as a fixed case, commit its file in testdata/rapid.")
		}
	})
	rapid.Check(t, holds)
}

// setDefaultSeed runs once, because rapid has one seed for all tests of a binary.
var setDefaultSeed = sync.OnceValue(func() error {
	_, chosen := os.LookupEnv(seedVariable)
	flag.Visit(func(given *flag.Flag) {
		if given.Name == seedFlag {
			chosen = true
		}
	})
	if chosen {
		return nil
	}
	return flag.Set(seedFlag, fixedSeed)
})
