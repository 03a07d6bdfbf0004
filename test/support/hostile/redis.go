package hostile

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"net"
)

// redisServer returns a server that rejects HELLO, accepts any password and runs behave for every
// other command.
func redisServer(behave Behavior) Behavior {
	return func(ctx context.Context, c net.Conn) {
		for {
			switch request := bytes.ToLower(receive(c)); {
			case len(request) == 0:
				return
			case bytes.Contains(request, []byte("hello")):
				send(c, []byte("-ERR unknown command 'HELLO'\r\n"))
			case bytes.Contains(request, []byte("auth")):
				send(c, []byte("+OK\r\n"))
			default:
				behave(ctx, c)
			}
		}
	}
}

// Redis returns hostile Redis servers by name.
func Redis() map[string]Behavior {
	const hugeSize = 400 << 20
	servers := map[string]Behavior{
		"200 MB error":           redisServer(func(_ context.Context, c net.Conn) { send(c, []byte("-ERR ")); sendFiller(c, hugeSize/2) }),
		"200 MB error for HELLO": func(_ context.Context, c net.Conn) { receive(c); send(c, []byte("-ERR ")); sendFiller(c, hugeSize/2) },
		"huge declared array":    redisServer(func(_ context.Context, c net.Conn) { send(c, []byte("*100000000\r\n")); discardInput(c) }),
		"huge array": redisServer(func(_ context.Context, c net.Conn) {
			send(c, []byte("*100000000\r\n"))
			sendForever(c, []byte("*0\r\n"))
		}),
		"array length overflow": redisServer(func(_ context.Context, c net.Conn) {
			send(c, []byte("*9223372036854775807\r\n"))
			discardInput(c)
		}),
		"400 MB string": redisServer(func(_ context.Context, c net.Conn) {
			send(c, []byte("*1\r\n*2\r\n$4\r\nname\r\n$419430400\r\n"))
			sendFiller(c, hugeSize)
		}),
		"huge declared string": redisServer(func(ctx context.Context, c net.Conn) {
			send(c, []byte("*1\r\n*2\r\n$4\r\nname\r\n$419430400\r\n"))
			sendSlowly(ctx, c, []byte(Banner))
		}),
		"unfinished 2 MB string": redisServer(func(_ context.Context, c net.Conn) {
			send(c, []byte("*1\r\n*2\r\n$4\r\nname\r\n$2000000\r\n"))
			sendFiller(c, 2000000)
			discardInput(c)
		}),
		"deeply nested arrays": redisServer(func(_ context.Context, c net.Conn) { sendForever(c, []byte("*1\r\n")) }),
		"huge map": redisServer(func(_ context.Context, c net.Conn) {
			send(c, []byte("%100000000\r\n"))
			sendForever(c, []byte("+a\r\n+b\r\n"))
		}),
		"endless push messages": redisServer(func(_ context.Context, c net.Conn) {
			sendForever(c, []byte(">2\r\n+message\r\n+"+Banner+"\r\n"))
		}),
		"endless attributes":  redisServer(func(_ context.Context, c net.Conn) { sendForever(c, []byte("|1\r\n+a\r\n+"+Banner+"\r\n")) }),
		"unsolicited replies": redisServer(func(_ context.Context, c net.Conn) { sendForever(c, []byte("+"+Banner+"\r\n")) }),
		"slow reply": redisServer(func(ctx context.Context, c net.Conn) {
			send(c, []byte("*1\r\n*14\r\n$100\r\n"))
			sendSlowly(ctx, c, []byte(Banner))
		}),
		"truncated reply": redisServer(func(_ context.Context, c net.Conn) {
			send(c, []byte("*1\r\n*14\r\n$4\r\nna"))
			_ = c.Close()
		}),
		"error that quotes a secret": redisServer(func(_ context.Context, c net.Conn) {
			send(c, []byte("-"+Banner+" 'hunter' command\r\n"))
		}),
	}
	maps.Copy(servers, wrongProtocol())
	return servers
}

// RedisCluster returns hostile Redis cluster nodes by name.
func RedisCluster() map[string]Behavior {
	// slots returns a server whose CLUSTER SLOTS reply lists the given number of nodes.
	slots := func(nodes int, host func(int) string) Behavior {
		var reply bytes.Buffer
		_, _ = fmt.Fprintf(&reply, "*1\r\n*%d\r\n:0\r\n:16383\r\n", nodes+2) // writes to a buffer cannot fail
		for i := range nodes {
			_, _ = fmt.Fprintf(&reply, "*2\r\n$%d\r\n%s\r\n:1\r\n", len(host(i)), host(i))
		}
		return redisServer(func(_ context.Context, c net.Conn) { send(c, reply.Bytes()) })
	}
	// shards returns a server whose CLUSTER SHARDS reply lists the given number of masters.
	shards := func(nodes int) Behavior {
		const master = "*8\r\n+ip\r\n+127.0.0.2\r\n+port\r\n:%d\r\n+role\r\n+master\r\n+health\r\n+online\r\n"
		reply := fmt.Appendf(nil, "*%d\r\n", nodes)
		for i := range nodes {
			reply = fmt.Appendf(reply, "*4\r\n+slots\r\n*2\r\n:%d\r\n:%d\r\n+nodes\r\n*1\r\n"+master, i, i, i+1)
		}
		return redisServer(func(_ context.Context, c net.Conn) { send(c, reply) })
	}
	return map[string]Behavior{
		"501 shards":        shards(501),
		"too many nodes":    slots(15000, func(i int) string { return fmt.Sprintf("127.1.%d.%d", i>>8, i&255) }),
		"node at 127.0.0.2": slots(1, func(int) string { return "127.0.0.2" }),
		"invalid node host": slots(1, func(int) string { return "call " + Banner + "\nnow" }),
	}
}

// Sentinels returns, by name, Redis sentinels that report an invalid master address.
func Sentinels() map[string]Behavior {
	master := func(host, port string) Behavior {
		return redisServer(func(_ context.Context, c net.Conn) {
			send(c, fmt.Appendf(nil, "*2\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n", len(host), host, len(port), port))
		})
	}
	return map[string]Behavior{
		"invalid master host":   master("call "+Banner+"\nnow", "6379"),
		"invalid master port":   master("127.0.0.1", Banner),
		"socket path as master": master("/run/"+Banner, "6379"),
	}
}
