package brokers

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/messaginginbox/operator/test/support/consumer"
)

const (
	// group is the consumer group that all workers share.
	group = "symfony"
	// messageField is the stream entry field that holds the message.
	messageField = "message"
)

// moveDue atomically moves one due message from the delayed set to the stream. Symfony uses two
// commands instead, and loses the message if it crashes between them.
var moveDue = redis.NewScript(`
	local due = redis.call('ZRANGE', KEYS[1], '-inf', ARGV[1], 'BYSCORE', 'LIMIT', 0, 1)
	if #due == 0 then return 0 end
	redis.call('ZREM', KEYS[1], due[1])
	redis.call('XADD', KEYS[2], '*', ARGV[2], string.sub(due[1], 34))
	return 1`)

// Redis implements Symfony's Redis transport: a stream with one consumer group, and a sorted set of
// delayed messages. Acknowledged entries are deleted, as Symfony's delete_after_ack does.
type Redis struct {
	client           *redis.Client
	stream           string
	consumer         string
	redeliverTimeout time.Duration
	claimInterval    time.Duration
	nextClaim        time.Time
	ownPending       bool
}

// OpenRedis connects and creates the consumer group. The consumer immediately receives pending
// entries under its own name. It claims other consumers' entries after redeliverTimeout, at most
// one per claimInterval.
func OpenRedis(
	ctx context.Context, url, stream, name string, redeliverTimeout, claimInterval time.Duration,
) (consumer.Broker, error) {
	options, err := redis.ParseURL(url)
	if err != nil {
		return nil, fmt.Errorf("parse the Redis URL: %w", err)
	}
	options.PoolSize = 1
	options.DisableIdentity = true
	b := &Redis{
		client: redis.NewClient(options), stream: stream, consumer: name,
		redeliverTimeout: redeliverTimeout, claimInterval: claimInterval, ownPending: true,
	}
	err = b.client.XGroupCreateMkStream(ctx, stream, group, "0").Err()
	if err != nil && !strings.HasPrefix(err.Error(), "BUSYGROUP") {
		return nil, errors.Join(fmt.Errorf("create the consumer group of the stream %s: %w", stream, err), b.client.Close())
	}
	return b, nil
}

func (b *Redis) delayed() string { return b.stream + "__queue" }

// Publish appends a message to the stream, or adds it to the delayed set with its due time in Unix
// milliseconds as the score.
func (b *Redis) Publish(ctx context.Context, message consumer.Message, delay time.Duration) error {
	text, err := encode(message)
	if err != nil {
		return err
	}
	if delay > 0 {
		due := float64(time.Now().Add(delay).UnixMilli())
		// A random 33-byte prefix keeps identical messages distinct. moveDue strips it.
		member := consumer.NewMessageID() + ":" + text
		err = b.client.ZAdd(ctx, b.delayed(), redis.Z{Score: due, Member: member}).Err()
	} else {
		err = b.client.XAdd(ctx, &redis.XAddArgs{Stream: b.stream, Values: []string{messageField, text}}).Err()
	}
	if err != nil {
		return fmt.Errorf("send message %s to the stream %s: %w", message.ID, b.stream, err)
	}
	return nil
}

// Receive moves due messages to the stream. It then returns one of this consumer's pending entries,
// or else a new entry.
func (b *Redis) Receive(ctx context.Context) (consumer.Delivery, bool, error) {
	if err := b.moveDue(ctx); err != nil {
		return consumer.Delivery{}, false, err
	}
	if !b.ownPending && !time.Now().Before(b.nextClaim) {
		if err := b.claimOldest(ctx); err != nil {
			return consumer.Delivery{}, false, err
		}
	}
	if b.ownPending {
		delivery, ready, err := b.read(ctx, "0")
		if err != nil || ready {
			return delivery, ready, err
		}
		b.ownPending = false
	}
	return b.read(ctx, ">")
}

func (b *Redis) moveDue(ctx context.Context) error {
	for {
		moved, err := moveDue.Run(ctx, b.client, []string{b.delayed(), b.stream}, time.Now().UnixMilli(), messageField).Int()
		if err != nil {
			return fmt.Errorf("move delayed messages to the stream %s: %w", b.stream, err)
		}
		if moved == 0 {
			return nil
		}
	}
}

// claimOldest considers only the group's oldest pending entry, as Symfony does.
func (b *Redis) claimOldest(ctx context.Context) error {
	pending, err := b.client.XPendingExt(ctx, &redis.XPendingExtArgs{Stream: b.stream, Group: group, Start: "-",
		End: "+", Count: 1}).Result()
	if err != nil {
		return fmt.Errorf("list pending entries of the stream %s: %w", b.stream, err)
	}
	for _, entry := range pending {
		switch {
		case entry.Consumer == b.consumer:
			b.ownPending = true
			return nil
		case entry.Idle >= b.redeliverTimeout:
			err := b.client.XClaimJustID(ctx, &redis.XClaimArgs{
				Stream: b.stream, Group: group, Consumer: b.consumer, MinIdle: b.redeliverTimeout, Messages: []string{entry.ID},
			}).Err()
			if err != nil {
				return fmt.Errorf("claim entry %s of the stream %s: %w", entry.ID, b.stream, err)
			}
			b.ownPending = true
		}
	}
	b.nextClaim = time.Now().Add(b.claimInterval)
	return nil
}

func (b *Redis) read(ctx context.Context, from string) (consumer.Delivery, bool, error) {
	streams, err := b.client.XReadGroup(ctx, &redis.XReadGroupArgs{
		Group: group, Consumer: b.consumer, Streams: []string{b.stream, from}, Count: 1, Block: -1,
	}).Result()
	if errors.Is(err, redis.Nil) || (err == nil && (len(streams) == 0 || len(streams[0].Messages) == 0)) {
		return consumer.Delivery{}, false, nil
	}
	if err != nil {
		return consumer.Delivery{}, false, fmt.Errorf("read the stream %s: %w", b.stream, err)
	}
	entry := streams[0].Messages[0]
	text, ok := entry.Values[messageField].(string)
	if !ok {
		return consumer.Delivery{}, false, fmt.Errorf("entry %s of the stream %s has no field %s", entry.ID, b.stream, messageField)
	}
	message, err := decode(text)
	if err != nil {
		return consumer.Delivery{}, false, fmt.Errorf("entry %s of the stream %s: %w", entry.ID, b.stream, err)
	}
	return consumer.Delivery{Message: message, Tag: entry.ID}, true, nil
}

// Acknowledge atomically acknowledges the entry and deletes it from the stream.
func (b *Redis) Acknowledge(ctx context.Context, delivery consumer.Delivery) error {
	_, err := b.client.TxPipelined(ctx, func(pipe redis.Pipeliner) error {
		pipe.XAck(ctx, b.stream, group, delivery.Tag)
		pipe.XDel(ctx, b.stream, delivery.Tag)
		return nil
	})
	if err != nil {
		return fmt.Errorf("acknowledge message %s: %w", delivery.ID, err)
	}
	return nil
}

// Reject does the same as Acknowledge, as Symfony's delete_after_reject does.
func (b *Redis) Reject(ctx context.Context, delivery consumer.Delivery) error {
	return b.Acknowledge(ctx, delivery)
}

// Waiting counts the entries of the stream and the delayed messages.
func (b *Redis) Waiting(ctx context.Context) (int64, error) {
	delayed, err := b.client.ZCard(ctx, b.delayed()).Result()
	if err != nil {
		return 0, err
	}
	// Count the stream last, because delayed messages move into it.
	entries, err := b.client.XLen(ctx, b.stream).Result()
	return delayed + entries, err
}

// Close closes the connection.
func (b *Redis) Close(context.Context) error { return b.client.Close() }
