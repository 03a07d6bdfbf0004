//go:build integration

package probe

import (
	"testing"
	"time"

	"github.com/beanstalkd/go-beanstalk"

	"github.com/messaginginbox/operator/internal/broker/queuestate"
	"github.com/messaginginbox/operator/test/support/brokers"
	"github.com/messaginginbox/operator/test/support/must"
)

// Without a binlog, beanstalkd reuses job IDs after a restart. The ID from the previous probe may
// then belong to another tube.
func TestBeanstalkd_IgnoresReusedJobID(t *testing.T) {
	t.Parallel()
	server := brokers.Run(t, brokers.StartBeanstalkd)
	connection := must.Get(beanstalk.Dial("tcp", server.Address())).Or(t)
	t.Cleanup(func() { _ = connection.Close() })
	job := must.Get(beanstalk.NewTube(connection, "mail").Put([]byte("old"), 1, 0, time.Hour)).Or(t)

	var seen queuestate.Observation
	must.Succeed(t, readAges(connection, beanstalk.NewTube(connection, "orders"), &queuestate.Observation{OldestJob: job}, &seen))
	if seen.Oldest != nil || seen.OldestJob != 0 {
		t.Errorf("got oldest job %d from %v, want none", seen.OldestJob, seen.Oldest)
	}
	for _, name := range []string{"orders", `"orders"`} { // newer servers quote the name
		must.Equal(t, inTube(&beanstalk.Tube{Name: "orders"}, map[string]string{"tube": name}), true, name)
	}
}
