package queuescan

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/internal/broker/dsn"
	"github.com/messaginginbox/operator/internal/egress"
)

// dialRedis opens a connection with response limits.
func (t Target) dialRedis(ctx context.Context, _, address string) (net.Conn, error) {
	network := "tcp"
	if strings.HasPrefix(address, "/") {
		network = "unix"
	}
	conn, err := t.Dialer.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	if network == "tcp" && t.UsesRedisTLS() {
		host, _, _ := net.SplitHostPort(address) // Dial has checked the address
		encrypted := tls.Client(conn, t.redisTLSConfig(host))
		if err = encrypted.HandshakeContext(ctx); err != nil {
			_ = conn.Close()
			return nil, err
		}
		conn = encrypted
	}
	return newRESPConn(conn, t.largestReply), nil
}

// UsesRedisTLS reports whether the DSN enables TLS. As in Symfony, the scheme, the tls option or any
// ssl[...] option enables it.
func (t Target) UsesRedisTLS() bool {
	hasTLSScheme := t.dsn.Scheme == "rediss" || t.dsn.Scheme == "valkeys"
	hasTLSOption := dsn.IsTrue(t.dsn.Option("tls")) || len(t.subOptions("ssl")) > 0
	return hasTLSScheme || hasTLSOption
}

// VerifiesRedisServer reports whether the DSN authenticates the server without a CA bundle.
func (t Target) VerifiesRedisServer() bool {
	return t.UsesRedisTLS() && t.hasTLSCheck("verify_peer") && t.hasTLSCheck("verify_peer_name")
}

func (t Target) hasTLSCheck(option string) bool {
	return dsn.IsTrue(cmp.Or(t.dsn.Option("ssl", option), "1"))
}

// redisTLSConfig applies PHP's SSL context options peer_name, verify_peer and verify_peer_name. If
// the target has a CA bundle, the certificate chain is verified even if verify_peer is off.
func (t Target) redisTLSConfig(host string) *tls.Config {
	checkCA := t.CA != nil || t.hasTLSCheck("verify_peer")
	checkName := t.hasTLSCheck("verify_peer_name")
	config := t.tlsConfig()
	config.ServerName = cmp.Or(t.dsn.Option("ssl", "peer_name"), host)
	if checkCA && checkName {
		return config
	}
	config.InsecureSkipVerify = true // VerifyConnection runs the check that remains enabled
	config.VerifyConnection = func(state tls.ConnectionState) (err error) {
		switch leaf := state.PeerCertificates[0]; {
		case checkName:
			err = leaf.VerifyHostname(config.ServerName)
		case checkCA:
			options := x509.VerifyOptions{Roots: config.RootCAs, Intermediates: x509.NewCertPool()}
			for _, intermediate := range state.PeerCertificates[1:] {
				options.Intermediates.AddCert(intermediate)
			}
			_, err = leaf.Verify(options)
		}
		return err
	}
	return config
}

// nodeError is a dial error for a cluster node or a Sentinel-managed master. It has no Unwrap method,
// because the client library would then redial until the request times out.
type nodeError struct {
	suffix string // follows the broker's address in messages
	cause  error
}

func (e *nodeError) Error() string { return e.cause.Error() }

// dialClusterNode does not name the node in errors. The client tries nodes in random order, so the
// message would vary between runs.
func (t Target) dialClusterNode(ctx context.Context, network, address string) (conn net.Conn, err error) {
	if err = checkNode(address); err == nil {
		conn, err = t.dialRedis(ctx, network, address)
	}
	if err != nil {
		return nil, &nodeError{cause: err}
	}
	return conn, nil
}

// dialMaster connects to the master that the sentinels report.
func (t Target) dialMaster(ctx context.Context, network, _ string) (net.Conn, error) {
	address, err := t.findMaster(ctx)
	if err != nil {
		return nil, err
	}
	conn, err := t.dialRedis(ctx, network, address)
	if err != nil {
		return nil, &nodeError{suffix: fmt.Sprintf(", the master %s at %s", t.masterName(), address), cause: err}
	}
	return conn, nil
}

// findMaster queries all sentinels concurrently, since some may be down, and returns the first address it
// gets. If all fail, it joins their errors in DSN order.
func (t Target) findMaster(ctx context.Context) (string, error) {
	sentinels := redisAddresses(t)
	type reply struct {
		position int
		address  string
		err      error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan reply, len(sentinels))
	for position, sentinel := range sentinels {
		go func() {
			address, err := t.askSentinel(ctx, sentinel)
			answers <- reply{position, address, err}
		}()
	}
	failures := make([]error, len(sentinels))
	for range sentinels {
		given := <-answers
		if given.err == nil {
			return given.address, nil
		}
		failures[given.position] = given.err
	}
	return "", errors.Join(failures...)
}

// maxSentinelReplyBytes limits a sentinel's reply. It is small, because all sentinels are asked at once.
const maxSentinelReplyBytes = 64 << 10

// askSentinel returns the master's address. Errors never quote the reply, which could echo the password.
func (t Target) askSentinel(ctx context.Context, address string) (string, error) {
	user, password := t.sentinelLogin()
	t.largestReply = maxSentinelReplyBytes
	client := redis.NewSentinelClient(t.redisOptions(address, user, password).Simple())
	defer func() { _ = client.Close() }()
	client.AddHook(commandHook(t.recoverPanic))
	found, err := client.GetMasterAddrByName(ctx, t.masterName()).Result()
	switch {
	case errors.Is(err, redis.Nil):
		return "", explainf("%s: the sentinels know no master named %s: correct sentinel_master in the DSN",
			t.Server(), t.masterName())
	case redis.HasErrorPrefix(err, "unknown command"):
		return "", explainf("%s is not a sentinel: use the Sentinel port, usually 26379", t.Server())
	case redis.HasErrorPrefix(err, "NOAUTH"), redis.HasErrorPrefix(err, "WRONGPASS"):
		return "", explainf("%s: the sentinels refuse the login: correct the DSN's auth option, or set the transport's sentinel-password",
			t.Server())
	case redis.HasErrorPrefix(err, "NOPERM"):
		return "", explainf("%s: the sentinels deny a command: grant +sentinel|get-master-addr-by-name",
			t.Server())
	case err != nil:
		return "", err
	case len(found) != 2:
		return "", egress.WrongProtocol("redis")
	}
	master := net.JoinHostPort(found[0], found[1])
	return master, checkNode(master)
}

// maxClusterNodes limits the cluster size. The client library keeps about 4 KiB per node, even
// without connecting to it.
const maxClusterNodes = 500

// limitNodes enforces maxClusterNodes before the library creates a client for each node.
func limitNodes(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, command redis.Cmder) error {
		if err := next(ctx, command); err != nil {
			return err
		}
		if nodes := reportedNodes(command); nodes > maxClusterNodes {
			command.SetErr(&egress.ResponseError{Problem: fmt.Sprintf("the cluster reports %d nodes, "+
				"but at most %d are supported: check that the URL names the right server",
				nodes, maxClusterNodes)})
			return command.Err()
		}
		return nil
	}
}

// reportedNodes counts the nodes in a reply to CLUSTER SHARDS, or to CLUSTER SLOTS, which the library
// uses as a fallback. It returns 0 for any other command.
func reportedNodes(command redis.Cmder) int {
	switch command := command.(type) {
	case *redis.ClusterShardsCmd:
		nodes := 0
		for _, shard := range command.Val() {
			nodes += len(shard.Nodes)
		}
		return nodes
	case *redis.ClusterSlotsCmd:
		addresses := map[string]bool{} // A node is listed once for each of its slot ranges.
		for _, slot := range command.Val() {
			for _, node := range slot.Nodes {
				addresses[node.Addr] = true
			}
		}
		return len(addresses)
	default:
		return 0
	}
}

// hostName matches a host name or IP address without a port.
var hostName = regexp.MustCompile(`^[A-Za-z0-9._:-]{1,253}$`)

// checkNode requires a server-supplied address to be host:port. This keeps a hostile server from
// directing the client to a local socket or injecting text into the status.
func checkNode(address string) error {
	host, port, err := net.SplitHostPort(address)
	_, notNumber := strconv.ParseUint(port, 10, 16)
	if err != nil || notNumber != nil || !hostName.MatchString(host) {
		return egress.WrongProtocol("redis")
	}
	return nil
}
