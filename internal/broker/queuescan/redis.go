package queuescan

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// EntryTime returns the time in the ID of a stream entry, or the zero time.
func EntryTime(id string) time.Time {
	digits, _, _ := strings.Cut(id, "-")
	milliseconds, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || milliseconds <= 0 {
		return time.Time{}
	}
	return time.UnixMilli(milliseconds)
}

// IsReplica reports whether the server is a replica, whose data may be arbitrarily stale. It uses
// HELLO, which needs no ACL permission. Cluster clients always read from masters.
func IsReplica(ctx context.Context, client redis.UniversalClient) (bool, error) {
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

// The commands and error codes that may appear in messages. Other server text is never displayed.
var (
	deniedCommand = regexp.MustCompile(
		`'(xinfo|xinfo\|groups|xlen|xpending|xrange|zcount|zrevrange|cluster|cluster\|slots|command|select)' command`)
	redisCode = regexp.MustCompile(`^(LOADING|BUSY|MASTERDOWN|MISCONF|OOM|READONLY|TRYAGAIN|DENIED)\b`)
)

// explainRedis converts the text of an error reply into a Failure.
func explainRedis(target Target, reply string) *Failure {
	broker := target.Broker()
	stream, delayed := target.StreamKeys()
	code, _, _ := strings.Cut(reply, " ")
	switch command := deniedCommand.FindStringSubmatch(reply); {
	case strings.Contains(reply, "no such key"), code == "WRONGTYPE", code == "NOGROUP":
		return failed(ReasonQueueNotFound,
			"%s has no stream %s: check queue.name, or run messenger:setup-transports", broker, stream)
	case code == "WRONGPASS", code == "NOAUTH", strings.HasPrefix(reply, "ERR AUTH"):
		return failed(ReasonAuthenticationFailed, "%s refused the user or the password: correct the DSN", broker)
	case code == "NOPERM" && command != nil:
		return failed(ReasonPermissionDenied, "%s: a command is denied: grant it with ACL SETUSER (+%s)", broker, command[1])
	case code == "NOPERM":
		return failed(ReasonPermissionDenied, "%s: a key is denied: grant it with ACL SETUSER (~%s ~%s)", broker, stream, delayed)
	case code == "CLUSTERDOWN":
		return failed(ReasonUnreachable, "%s: some cluster slots have no node: check redis-cli cluster info", broker)
	case strings.Contains(reply, "cluster support disabled"):
		return failed(ReasonInvalidURL, "%s is not a cluster: use a single host in the DSN", broker)
	case code == "MOVED":
		return failed(ReasonInvalidURL,
			"%s is a cluster node: list several hosts in the DSN, as in redis://a:6379,redis://b:6379/stream", broker)
	default:
		return failed(ReasonUnexpectedError, "%s returned %s: see its log", broker, cmp.Or(redisCode.FindString(reply), "an error"))
	}
}
