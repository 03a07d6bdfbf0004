//go:build integration

package probe_test

import (
	"github.com/messaginginbox/operator/internal/broker/queuestate"
)

func inFlight(seen queuestate.Observation) int64 { return seen.InFlight }
