package brokers

import (
	"context"
	"os/exec"

	"github.com/messaginginbox/operator/test/support/process"
)

// Beanstalkd is a running server that keeps its jobs in memory only.
type Beanstalkd struct{ single }

// StartBeanstalkd returns once the server takes connections. The context bounds the start only.
func StartBeanstalkd(ctx context.Context) (*Beanstalkd, error) {
	program, err := process.Find("beanstalkd", "beanstalkd")
	if err != nil {
		return nil, err
	}
	s := &Beanstalkd{}
	err = s.start(ctx, "beanstalkd", func(port string) *exec.Cmd {
		return exec.Command(program, "-l", host, "-p", port) // #nosec G204 -- a test tool
	})
	return s, err
}
