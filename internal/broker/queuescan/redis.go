package queuescan

import (
	"cmp"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/messaginginbox/operator/internal/broker/dsn"
)

// entryTime returns the time in the ID of a stream entry, or the zero time.
func entryTime(id string) time.Time {
	digits, _, _ := strings.Cut(id, "-")
	milliseconds, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || milliseconds <= 0 {
		return time.Time{}
	}
	return time.UnixMilli(milliseconds)
}

// defaultStream is the stream of a DSN that names none, and of the DSN in Symfony's recipe.
const defaultStream = "messages"

// streamKeys returns a Redis transport's stream key and the key of its delayed messages.
func (t Target) streamKeys() (stream, delayed string) {
	stream = cmp.Or(t.Place.Queue, t.option("stream", defaultStream))
	return stream, stream + "__queue"
}

// assumesDefaultStream reports whether the stream has Symfony's default name although the spec does not
// state that name.
func (t Target) assumesDefaultStream() bool {
	stream, _ := t.streamKeys()
	return stream == defaultStream && t.Place.Queue == ""
}

// keyspace identifies the Redis database that holds the stream, without credentials: the broker's
// address, the database number unless it is 0, and the name of a Sentinel-managed master.
func (t Target) keyspace() string {
	selectors := url.Values{}
	if database, err := t.databaseNumber(); err == nil && database != 0 {
		selectors.Set("dbindex", strconv.Itoa(database))
	}
	if master := t.masterName(); master != "" {
		selectors.Set("sentinel_master", master)
	}
	if len(selectors) == 0 {
		return t.Server()
	}
	return t.Server() + "?" + selectors.Encode()
}

func (t Target) databaseNumber() (int, error) { return strconv.Atoi(t.option("dbindex", "0")) }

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
