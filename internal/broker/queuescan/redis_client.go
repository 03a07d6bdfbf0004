package queuescan

import (
	"cmp"
	"context"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/internal/broker/dsn"
)

// discardLogger silences the client library. Failures are reported in the resource's status.
type discardLogger struct{}

// Printf does nothing.
func (discardLogger) Printf(context.Context, string, ...any) {}

func init() { redis.SetLogger(discardLogger{}) }

// defaultStream is the stream of a DSN that names none, and of the DSN in Symfony's recipe.
const defaultStream = "messages"

// StreamKeys returns a Redis transport's stream key, delayed set key and consumer group.
func (t Target) StreamKeys() (stream, delayed string) {
	stream = cmp.Or(t.Place.Queue, t.option("stream", defaultStream))
	return stream, stream + "__queue"
}

// AssumesDefaultStream reports whether the stream has Symfony's default name although the spec does not
// state that name.
func (t Target) AssumesDefaultStream() bool {
	stream, _ := t.StreamKeys()
	return stream == defaultStream && t.Place.Queue == ""
}

// Keyspace identifies the Redis database that holds the stream, without credentials: the broker's
// address, the database number unless it is 0, and the name of a Sentinel-managed master.
func (t Target) Keyspace() string {
	selectors := url.Values{}
	if database, err := t.databaseNumber(); err == nil && database != 0 {
		selectors.Set("dbindex", strconv.Itoa(database))
	}
	if master := t.masterName(); master != "" {
		selectors.Set("sentinel_master", master)
	}
	if len(selectors) == 0 {
		return t.Broker()
	}
	return t.Broker() + "?" + selectors.Encode()
}

func (t Target) databaseNumber() (int, error) { return strconv.Atoi(t.option("dbindex", "0")) }

// NewRedis returns a client for a single server, a Sentinel-managed master or a cluster. As in
// Symfony, several hosts mean a cluster unless the DSN names a master. The client connects lazily,
// with one connection per node. The caller must close it.
func NewRedis(target Target) (redis.UniversalClient, error) {
	addresses := redisAddresses(target)
	if len(addresses) == 0 {
		return nil, failed(ReasonInvalidURL, "the DSN names no host: expected redis://host:6379/stream/group")
	}
	database, err := target.databaseNumber()
	if err != nil {
		return nil, failed(ReasonInvalidURL, "dbindex in the DSN is not a number")
	}
	user, password := target.dataLogin()
	options := target.redisOptions(addresses[0], user, password)
	options.DB = database
	switch {
	case target.masterName() != "":
		options.Dialer = target.dialMaster
	case target.isCluster():
		options.Addrs = addresses
		options.IsClusterMode = true
		options.Dialer = target.dialClusterNode
	}
	client := redis.NewUniversalClient(options)
	if clusterClient, ok := client.(*redis.ClusterClient); ok {
		clusterClient.OnNewNode(func(node *redis.Client) { node.AddHook(nodeLimitHook{}) })
	}
	return client, nil
}

// dataLogin returns the login for the servers that hold the stream. As in Symfony, the auth option
// overrides the URL's login, except with Sentinel, where it is only the fallback.
func (t Target) dataLogin() (user, password string) {
	user, password = t.dsn.Login()
	authUser, authPassword := t.dsn.Auth()
	hasLogin := user != "" || password != ""
	authIsForSentinelsOnly := t.masterName() != "" && hasLogin
	if authPassword == "" || authIsForSentinelsOnly {
		return user, password
	}
	return authUser, authPassword
}

// sentinelLogin returns the login for the sentinels: the one in Access, or else the auth option.
func (t Target) sentinelLogin() (user, password string) {
	if t.SentinelPassword != "" {
		return t.SentinelUsername, t.SentinelPassword
	}
	return t.dsn.Auth()
}

func (t Target) redisOptions(address, user, password string) *redis.UniversalOptions {
	return &redis.UniversalOptions{
		Addrs:                 []string{address},
		Dialer:                t.dialRedis,
		Username:              user,
		Password:              password,
		DialTimeout:           t.Timeout,
		ReadTimeout:           t.Timeout,
		MaxRetries:            -1, // the next probe is the retry
		PoolSize:              1,
		MaxActiveConns:        1,
		DisableIdentity:       true,
		Protocol:              2,
		DialerRetries:         1,
		ContextTimeoutEnabled: true,
	}
}

// masterName returns the Sentinel master name, or "" if the DSN does not use Sentinel.
func (t Target) masterName() string {
	return t.option("sentinel", t.option("redis_sentinel", t.option("sentinel_master", "")))
}

// isCluster reports whether the DSN names a Redis cluster. Symfony 8.1 refuses redis_cluster, so no
// message recommends that option.
func (t Target) isCluster() bool {
	if t.masterName() != "" {
		return false
	}
	listsNodes := len(redisAddresses(t)) > 1 || len(t.subOptions("host")) > 0
	return listsNodes || dsn.IsTrue(t.dsn.Option("redis_cluster"))
}

// redisAddresses returns the DSN's hosts. It falls back to the host[...] options, then to a Unix
// socket path.
func redisAddresses(target Target) []string {
	var addresses []string
	for host := range strings.SplitSeq(target.redisHost(), ",") {
		if host = strings.TrimSpace(host); host != "" {
			addresses = append(addresses, redisAddress(host))
		}
	}
	if len(addresses) > 0 {
		return addresses
	}
	for host := range target.subOptions("host") {
		addresses = append(addresses, redisAddress(host))
	}
	slices.Sort(addresses)
	// Require an absolute path. Addresses are printed, and the path of a truncated DSN such as
	// redis:user:password is a login.
	if socket := target.dsn.Path; len(addresses) == 0 && strings.HasPrefix(socket, "/") {
		addresses = append(addresses, socket)
	}
	return addresses
}

// redisHost returns the URL's hosts. As in Symfony, it appends the port option if the URL has a
// single host without a port.
func (t Target) redisHost() string {
	port := t.dsn.Option("port")
	_, err := strconv.ParseUint(port, 10, 16)
	isSingleHost := t.dsn.Host != "" && !strings.Contains(t.dsn.Host, ",")
	if err != nil || !isSingleHost {
		return t.dsn.Host
	}
	return withPort(t.dsn.Host, port)
}

func redisAddress(host string) string {
	if strings.HasPrefix(host, "/") {
		return strings.TrimSuffix(host, ":") // Symfony marks a socket with a trailing colon
	}
	return withPort(host, "6379")
}

func withPort(host, port string) string {
	if _, _, err := net.SplitHostPort(host); err == nil {
		return host
	}
	return net.JoinHostPort(strings.Trim(host, "[]"), port)
}
