package queuescan

import (
	"context"
	"errors"
	"slices"

	"github.com/redis/go-redis/v9"
)

// discardLogger silences the client library. Failures are reported through the scan's error.
type discardLogger struct{}

// Printf does nothing.
func (discardLogger) Printf(context.Context, string, ...any) {}

func init() { redis.SetLogger(discardLogger{}) }

// newRedis returns a client for a single server, a Sentinel-managed master or a cluster. As in
// Symfony, several hosts mean a cluster unless the DSN names a master. The client connects lazily,
// with one connection per node. The caller must close it.
func newRedis(target Target) (redis.UniversalClient, error) {
	addresses := redisAddresses(target)
	if len(addresses) == 0 {
		return nil, explainf("the DSN names no host: expected redis://host:6379/stream/group")
	}
	database, err := target.databaseNumber()
	if err != nil {
		return nil, explainf("dbindex in the DSN is not a number")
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
	client.AddHook(commandHook(target.recoverPanic))
	if clusterClient, ok := client.(*redis.ClusterClient); ok {
		clusterClient.OnNewNode(func(node *redis.Client) {
			node.AddHook(commandHook(target.recoverPanic)) // The library also queries nodes in the background.
			node.AddHook(commandHook(limitNodes))
		})
	}
	return client, nil
}

// commandHook is a redis.Hook that wraps only single commands. A scan uses no pipelines.
type commandHook func(next redis.ProcessHook) redis.ProcessHook

// ProcessHook implements redis.Hook.
func (h commandHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook { return h(next) }

// DialHook implements redis.Hook.
func (commandHook) DialHook(next redis.DialHook) redis.DialHook { return next }

// ProcessPipelineHook implements redis.Hook.
func (commandHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

// recoverPanic turns a panic of the client library into an error. A malformed reply can cause such a
// panic, and the other queues must still be scanned.
func (t Target) recoverPanic(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, command redis.Cmder) (err error) {
		defer func() {
			if recover() != nil {
				err = invalidResponse(t.Server())
			}
		}()
		return next(ctx, command)
	}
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
		DialTimeout:           t.timeout,
		ReadTimeout:           t.timeout,
		MaxRetries:            -1, // the next run is the retry
		PoolSize:              1,
		MaxActiveConns:        1,
		DisableIdentity:       true,
		Protocol:              2,
		DialerRetries:         1,
		ContextTimeoutEnabled: true,
	}
}

// isReplica reports whether the server is a replica, whose data may be arbitrarily stale. It uses
// HELLO, which needs no ACL permission. Cluster clients always read from masters.
func isReplica(ctx context.Context, client redis.UniversalClient) (bool, error) {
	server, single := client.(*redis.Client)
	if !single {
		return false, nil
	}
	reply, err := server.Do(ctx, "HELLO").Result()
	var unknown redis.Error
	if errors.As(err, &unknown) { // before redis 6.2
		return false, nil
	}
	fields, _ := reply.([]any) // alternating names and values
	at := slices.Index(fields, any("role"))
	return at >= 0 && at+1 < len(fields) && fields[at+1] == "replica", err
}
