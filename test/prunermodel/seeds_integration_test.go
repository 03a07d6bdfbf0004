//go:build integration

package prunermodel

import (
	"testing"
)

// If either of these environment variables is set, consecutive seeds replace the fixed seeds.
const (
	seedVariable     = "PRUNER_SEED"     // the first seed; random by default
	episodesVariable = "PRUNER_EPISODES" // the number of seeds; 1 by default
)

// explainReplay logs, if the test fails, how to repeat its seed and which list keeps it as a fixed case.
func explainReplay(t *testing.T, seed uint64, list string) {
	t.Helper()
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("Replay with: %s=%d go test -count=1 -tags integration,extended -run '%s' ./test/prunermodel",
				seedVariable, seed, t.Name())
			t.Logf("To keep this failure as a fixed case, add %d to %s, unless it is there.", seed, list)
		}
	})
}
