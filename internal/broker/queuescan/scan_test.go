package queuescan

import (
	"testing"

	"github.com/messaginginbox/operator/internal/broker/probe"
	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestScan_FailsForTypeWithoutScanner(t *testing.T) {
	target := must.Get(probe.NewTarget("failed", redelivery.Beanstalkd, "beanstalkd://127.0.0.1:1", probe.Place{})).Or(t)
	_, err := Scan(t.Context(), []probe.Target{target}, nil)
	must.Fail(t, err, `scan transport "failed": a queue of type beanstalkd cannot be scanned`)
}
