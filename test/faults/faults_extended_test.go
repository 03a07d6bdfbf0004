//go:build integration && extended

package main

import (
	"flag"
	"os"
	"strconv"
	"testing"

	"github.com/messaginginbox/operator/test/faults/brokers"
	"github.com/messaginginbox/operator/test/faults/worker"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestMain(m *testing.M) {
	worker.Main()
	flag.Parse()
	if err := flag.Set("test.parallel", strconv.Itoa(parallelism)); err != nil {
		panic(err) // every test binary defines this flag
	}
	os.Exit(m.Run())
}

// This test runs all scenarios of the faults command with fewer kills and cycles.
func TestInbox_DeduplicatesUnderFaults(t *testing.T) {
	kinds := []brokers.Kind{brokers.RabbitMQ, brokers.RedisStreams, brokers.Doctrine}
	e := must.Get(startEnvironment(t.Context(), kinds)).Or(t)
	must.Cleanup(t, e.stop)
	inbox := must.Get(buildCLI(t.Context())).Or(t)
	must.Cleanup(t, inbox.remove)
	short := plan{kills: 5, cycles: 2, inbox: inbox}
	for _, s := range short.scenarios() {
		for _, kind := range kinds {
			t.Run(string(kind)+" "+s.name, func(t *testing.T) {
				t.Parallel()
				c := must.Get(short.runScenario(t.Context(), e, kind, s)).Or(t)
				if !c.passed {
					t.Errorf("%s\nexpected: %s\nactual:   %s", c.name, c.expected, c.actual)
				}
			})
		}
	}
}
