package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/internal/broker/queuestate"
)

// maxPendingEntries is how many unacknowledged entries a probe classifies as in flight or stuck.
const maxPendingEntries = 500

// redisProbe holds the state of one Redis probe.
type redisProbe struct {
	client                 redis.UniversalClient
	target                 Target
	stream, delayed, group string

	state redis.XInfoGroup
	seen  queuestate.Observation
}

// probeRedis reads the stream, its consumer group and the set of delayed messages.
func probeRedis(ctx context.Context, target Target) (queuestate.Observation, error) {
	client, err := NewRedis(target)
	if err != nil {
		return queuestate.Observation{}, err
	}
	defer func() { _ = client.Close() }()
	p := &redisProbe{client: client, target: target}
	p.stream, p.delayed, p.group = target.StreamKeys()
	for _, step := range []func(context.Context) error{p.readGroup, p.readPending, p.readWaiting, p.readDelayed} {
		if err = step(ctx); err != nil {
			return p.seen, err
		}
	}
	replica, err := IsReplica(ctx, client)
	if replica {
		p.seen.AddGap("the server is a replica and may lack messages: point the URL at the master")
	}
	return p.seen, err
}

func (p *redisProbe) readGroup(ctx context.Context) error {
	groups, err := p.client.XInfoGroups(ctx, p.stream).Result()
	if err != nil {
		return err
	}
	index := slices.IndexFunc(groups, func(group redis.XInfoGroup) bool { return group.Name == p.group })
	if index < 0 {
		return failed(ReasonQueueNotFound,
			"%s: the stream %s has no group %s: check observe.group, or the DSN's path /stream/group",
			p.target.Broker(), p.stream, p.group)
	}
	p.state = groups[index]
	p.seen.Settings.PendingEntries = &p.state.Pending
	return nil
}

// readPending classifies unacknowledged entries as in flight or stuck.
func (p *redisProbe) readPending(ctx context.Context) error {
	entries, err := p.client.XPendingExt(ctx,
		&redis.XPendingExtArgs{Stream: p.stream, Group: p.group, Start: "-", End: "+", Count: maxPendingEntries}).Result()
	for _, entry := range entries {
		if entry.Idle >= p.target.RedeliverTimeout {
			p.seen.Stuck++
		}
		p.seen.UpdateOldest(EntryTime(entry.ID))
	}
	p.seen.InFlight = max(p.state.Pending-p.seen.Stuck, 0)
	if p.state.Pending > maxPendingEntries {
		p.seen.AddGap(fmt.Sprintf("stuck entries were counted among the oldest %d only", maxPendingEntries))
	}
	return err
}

// readWaiting counts undelivered entries.
func (p *redisProbe) readWaiting(ctx context.Context) error {
	first, err := p.client.XRangeN(ctx, p.stream, "("+p.state.LastDeliveredID, "+", 1).Result()
	if err != nil || len(first) == 0 {
		return err
	}
	p.seen.UpdateOldest(EntryTime(first[0].ID))
	if p.seen.Pending = p.state.Lag; p.state.Lag > 0 {
		return nil
	}
	// The lag is unknown before Redis 7, and after deletions in the middle of the stream. The length
	// gives an upper bound, which is exact with Symfony's default of delete_after_ack.
	length, err := p.client.XLen(ctx, p.stream).Result()
	p.seen.Pending = max(length-p.state.Pending, 1)
	return err
}

// readDelayed counts the delayed messages that are due. They stay in the set until a worker moves them
// to the stream.
func (p *redisProbe) readDelayed(ctx context.Context) error {
	due, err := p.client.ZCount(ctx, p.delayed, "-inf", strconv.FormatInt(time.Now().UnixMilli(), 10)).Result()
	if err != nil || due == 0 {
		return err
	}
	p.seen.Pending += due
	// Read the oldest member with ZREVRANGE instead of ZRANGE. Queue scans use the same command, so
	// the Redis user needs no additional ACL permission.
	oldest, err := p.client.ZRevRangeWithScores(ctx, p.delayed, -1, -1).Result()
	if len(oldest) > 0 {
		p.seen.UpdateOldest(time.UnixMilli(int64(max(oldest[0].Score, 0))))
	}
	return err
}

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
func explainRedis(target Target, reply string) *queuestate.Failure {
	broker := target.Broker()
	stream, delayed, _ := target.StreamKeys()
	code, _, _ := strings.Cut(reply, " ")
	switch command := deniedCommand.FindStringSubmatch(reply); {
	case strings.Contains(reply, "no such key"), code == "WRONGTYPE", code == "NOGROUP":
		return failed(ReasonQueueNotFound,
			"%s has no stream %s: check observe.queue, or run messenger:setup-transports", broker, stream)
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
