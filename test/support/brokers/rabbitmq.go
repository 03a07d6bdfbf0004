package brokers

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/messaginginbox/operator/test/support/process"
)

// RabbitMQ is a running node. It has its own Erlang port mapper, because
// the default epmd listens on a fixed port and outlives the node.
type RabbitMQ struct {
	process    *process.Process
	portMapper *process.Process
	dir        string
	port       int
}

// serverVariable names the environment variable that selects another rabbitmq-server binary. A
// matching Erlang must be on PATH.
const serverVariable = "TEST_RABBITMQ_SERVER"

// StartRabbitMQ starts a node and waits until it accepts connections. ctx bounds only the startup.
// It first waits, regardless of ctx, until no other test of this user is starting a node.
func StartRabbitMQ(ctx context.Context) (*RabbitMQ, error) {
	// Avoid Debian's wrapper on PATH, which switches to another user.
	server, err := process.Find("rabbitmq-server", "rabbitmq-server", "/usr/lib/rabbitmq/bin/rabbitmq-server")
	if other := os.Getenv(serverVariable); other != "" {
		server, err = exec.LookPath(other)
	}
	if err != nil {
		return nil, err
	}
	portMapper, err := process.Find("epmd", "erlang-base")
	if err != nil {
		return nil, err
	}
	// A node needs many seconds of CPU to start, and several at once can miss their timeout.
	unlock, err := process.Lock("rabbitmq-start")
	if err != nil {
		return nil, err
	}
	defer unlock()
	s := &RabbitMQ{}
	if s.dir, err = os.MkdirTemp("", "rabbitmq-"); err != nil {
		return nil, err
	}
	if err := s.start(ctx, server, portMapper); err != nil {
		return nil, errors.Join(err, s.Stop())
	}
	return s, nil
}

func (s *RabbitMQ) start(ctx context.Context, server, portMapper string) error {
	ports, err := process.FreePorts(ctx, host, 3)
	if err != nil {
		return err
	}
	s.port = ports[0]
	mapperPort := strconv.Itoa(ports[1])
	mapper := exec.Command(portMapper, "-port", mapperPort, "-address", "127.0.0.1") // #nosec G204 -- a test tool
	mapper.Dir = s.dir
	if s.portMapper, err = process.Start(mapper, "epmd"); err != nil {
		return err
	}
	plugins := filepath.Join(s.dir, "enabled_plugins")
	if err = os.WriteFile(plugins, []byte("[].\n"), 0o600); err != nil {
		return err
	}
	node := exec.Command(server) // #nosec G204 -- a test tool
	node.Env = append(os.Environ(),
		"HOME="+s.dir, // for the Erlang cookie
		"ERL_EPMD_PORT="+mapperPort,
		"ERL_EPMD_ADDRESS=127.0.0.1",
		fmt.Sprintf("RABBITMQ_NODENAME=test-%d@localhost", s.port),
		"RABBITMQ_NODE_IP_ADDRESS=127.0.0.1",
		"RABBITMQ_NODE_PORT="+strconv.Itoa(s.port),
		"RABBITMQ_DIST_PORT="+strconv.Itoa(ports[2]),
		"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=+S 1:1 +sbwt none -kernel inet_dist_use_interface {127,0,0,1}",
		"RABBITMQ_SCHEDULER_BIND_TYPE=u", // by default, every node binds its scheduler to the first CPU
		"RABBITMQ_MNESIA_BASE="+filepath.Join(s.dir, "mnesia"),
		"RABBITMQ_LOG_BASE="+filepath.Join(s.dir, "log"),
		"RABBITMQ_ENABLED_PLUGINS_FILE="+plugins,
		"RABBITMQ_CONFIG_FILE="+filepath.Join(s.dir, "rabbitmq"),
		"RABBITMQ_CONF_ENV_FILE="+filepath.Join(s.dir, "none.sh"),
		"RABBITMQ_PID_FILE="+filepath.Join(s.dir, "pid"),
	)
	node.Dir = s.dir
	if s.process, err = process.Start(node, "rabbitmq"); err != nil {
		return err
	}
	return s.process.AwaitReady(ctx, s.ping)
}

// ping checks that the node accepts connections.
func (s *RabbitMQ) ping(context.Context) error {
	connection, err := amqp.Dial(s.URL())
	if err != nil {
		return err
	}
	return connection.Close()
}

// URL returns the AMQP URL for the default user.
func (s *RabbitMQ) URL() string { return fmt.Sprintf("amqp://guest:guest@127.0.0.1:%d/", s.port) }

// Stop stops the node and its port mapper, and removes their files.
func (s *RabbitMQ) Stop() error {
	var errs []error
	for _, p := range []*process.Process{s.process, s.portMapper} {
		if p != nil {
			errs = append(errs, p.Stop())
		}
	}
	return errors.Join(append(errs, os.RemoveAll(s.dir))...)
}
