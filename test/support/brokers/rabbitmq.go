package brokers

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/messaginginbox/operator/test/support/certificates"
	"github.com/messaginginbox/operator/test/support/process"
)

// RabbitMQ is a running node with the management plugin. It has its own Erlang port mapper, because
// the default epmd listens on a fixed port and outlives the node.
type RabbitMQ struct {
	process     *process.Process
	portMapper  *process.Process
	dir         string
	port        int
	management  string                    // host:port of the management API
	tlsPort     int                       // of the management API, if it has a certificate
	certificate *certificates.Certificate // for the management API; nil disables TLS
	ca          *certificates.CA          // the issuer of certificate
	settings    []string                  // extra lines for rabbitmq.conf
}

// serverVariable names the environment variable that selects another rabbitmq-server binary. A
// matching Erlang must be on PATH.
const serverVariable = "TEST_RABBITMQ_SERVER"

// StartRabbitMQ starts a node and waits until it accepts connections. ctx bounds only the startup.
// It first waits, regardless of ctx, until no other test of this user is starting a node.
// Tests should prefer SharedRabbitMQ.
func StartRabbitMQ(ctx context.Context) (*RabbitMQ, error) {
	ports, err := process.FreePorts(ctx, host, 1)
	if err != nil {
		return nil, err
	}
	return startRabbitMQ(ctx, &RabbitMQ{management: net.JoinHostPort(host, strconv.Itoa(ports[0]))})
}

// StartRabbitMQAt is like StartRabbitMQ, but serves the management API on another IPv4 address of this host.
func StartRabbitMQAt(ctx context.Context, address string) (*RabbitMQ, error) {
	ports, err := process.FreePorts(ctx, address, 1)
	if err != nil {
		return nil, err
	}
	return startRabbitMQ(ctx, &RabbitMQ{
		management: net.JoinHostPort(address, strconv.Itoa(ports[0])),
		settings:   []string{"loopback_users = none"}, // lets the default user log in at that address
	})
}

// StartRabbitMQTLS is like StartRabbitMQ, but also serves the management API over HTTPS. ca signs the
// certificate. settings are extra lines for rabbitmq.conf.
func StartRabbitMQTLS(ctx context.Context, ca *certificates.CA, settings ...string) (*RabbitMQ, error) {
	ports, err := process.FreePorts(ctx, host, 2)
	if err != nil {
		return nil, err
	}
	certificate, err := ca.Issue(host)
	if err != nil {
		return nil, err
	}
	return startRabbitMQ(ctx, &RabbitMQ{
		management: net.JoinHostPort(host, strconv.Itoa(ports[0])), tlsPort: ports[1],
		certificate: &certificate, ca: ca, settings: settings,
	})
}

func startRabbitMQ(ctx context.Context, s *RabbitMQ) (*RabbitMQ, error) {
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
	if err = os.WriteFile(plugins, []byte("[rabbitmq_management].\n"), 0o600); err != nil {
		return err
	}
	if err = s.configure(); err != nil {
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

func (s *RabbitMQ) configure() error {
	address, port, err := net.SplitHostPort(s.management)
	if err != nil {
		return err
	}
	settings := []string{
		// Tests compare exact statistics, which by default lag by up to five seconds.
		"collect_statistics_interval = 200",
		"management.tcp.ip = " + address,
		"management.tcp.port = " + port,
	}
	if s.certificate != nil {
		if _, err = s.certificate.WriteTo(s.dir); err != nil {
			return err
		}
		settings = append(settings,
			"management.ssl.ip = "+address,
			"management.ssl.port = "+s.ManagementTLSPort(),
			"management.ssl.cacertfile = "+filepath.Join(s.dir, certificates.CAFile),
			"management.ssl.certfile = "+filepath.Join(s.dir, certificates.CertificateFile),
			"management.ssl.keyfile = "+filepath.Join(s.dir, certificates.KeyFile))
	}
	settings = append(settings, s.settings...)
	return os.WriteFile(filepath.Join(s.dir, "rabbitmq.conf"), []byte(strings.Join(settings, "\n")+"\n"), 0o600)
}

// ping checks that both the node and its management API accept connections.
func (s *RabbitMQ) ping(ctx context.Context) error {
	connection, err := amqp.Dial(s.URL())
	if err != nil {
		return err
	}
	if err = connection.Close(); err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, s.ManagementURL()+"/api/overview", http.NoBody)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("the management API returned %s", response.Status)
	}
	return errors.Join(err, response.Body.Close())
}

// URL returns the AMQP URL for the default user.
func (s *RabbitMQ) URL() string { return fmt.Sprintf("amqp://guest:guest@127.0.0.1:%d/", s.port) }

// ManagementURL returns the management API's URL for the default user.
func (s *RabbitMQ) ManagementURL() string { return "http://guest:guest@" + s.management + s.prefix() }

// prefix returns the management API's path prefix, if one is configured.
func (s *RabbitMQ) prefix() string {
	for _, setting := range s.settings {
		if prefix, found := strings.CutPrefix(setting, "management.path_prefix = "); found {
			return prefix
		}
	}
	return ""
}

// ManagementHost returns the IP address of the management API.
func (s *RabbitMQ) ManagementHost() string { return strings.Split(s.management, ":")[0] }

// ManagementPort returns the HTTP port of the management API.
func (s *RabbitMQ) ManagementPort() string { return strings.Split(s.management, ":")[1] }

// ManagementTLSPort returns the HTTPS port of the management API. It requires StartRabbitMQTLS.
func (s *RabbitMQ) ManagementTLSPort() string { return strconv.Itoa(s.tlsPort) }

// ManagementTLSURL is the HTTPS variant of ManagementURL. It requires StartRabbitMQTLS.
func (s *RabbitMQ) ManagementTLSURL() string {
	return "https://guest:guest@" + net.JoinHostPort(s.ManagementHost(), s.ManagementTLSPort()) + s.prefix()
}

// CA returns the issuer of the management API's certificate. It requires StartRabbitMQTLS.
func (s *RabbitMQ) CA() *certificates.CA { return s.ca }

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
