package queuescan

import (
	"testing"

	"github.com/messaginginbox/operator/internal/redelivery"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestScan_FailsForTypeWithoutScanner(t *testing.T) {
	target := Target{Transport: "failed", Type: redelivery.Beanstalkd}
	_, err := Scan(t.Context(), []Target{target}, nil)
	must.Fail(t, err, `scan transport "failed": a queue of type beanstalkd cannot be scanned`)
}
