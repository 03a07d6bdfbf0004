package hostile

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"net"
)

// answer is a redis that knows no HELLO, accepts every password, and answers everything else with what it is told to.
func answer(behave Behaviour) Behaviour {
	return func(ctx context.Context, c net.Conn) {
		for {
			switch asked := bytes.ToLower(heard(c)); {
			case len(asked) == 0:
				return
			case bytes.Contains(asked, []byte("hello")):
				say(c, []byte("-ERR unknown command 'HELLO'\r\n"))
			case bytes.Contains(asked, []byte("auth")):
				say(c, []byte("+OK\r\n"))
			default:
				behave(ctx, c)
			}
		}
	}
}

// Redis are hostile servers of redis.
func Redis() map[string]Behaviour {
	const giant = 400 << 20
	servers := map[string]Behaviour{
		"an error of 200 MB":          answer(func(_ context.Context, c net.Conn) { say(c, []byte("-ERR ")); pour(c, giant/2) }),
		"an error of 200 MB at HELLO": func(_ context.Context, c net.Conn) { heard(c); say(c, []byte("-ERR ")); pour(c, giant/2) },
		"an array of 100 million":     answer(func(_ context.Context, c net.Conn) { say(c, []byte("*100000000\r\n")); listen(c) }),
		"an array of 100 million, sent": answer(func(_ context.Context, c net.Conn) {
			say(c, []byte("*100000000\r\n"))
			repeat(c, []byte("*0\r\n"))
		}),
		"an array that overflows": answer(func(_ context.Context, c net.Conn) { say(c, []byte("*9223372036854775807\r\n")); listen(c) }),
		"a text of 400 MB": answer(func(_ context.Context, c net.Conn) {
			say(c, []byte("*1\r\n*2\r\n$4\r\nname\r\n$419430400\r\n"))
			pour(c, giant)
		}),
		"a text that is announced": answer(func(ctx context.Context, c net.Conn) {
			say(c, []byte("*1\r\n*2\r\n$4\r\nname\r\n$419430400\r\n"))
			drip(ctx, c, []byte(Banner))
		}),
		"arrays within arrays": answer(func(_ context.Context, c net.Conn) { repeat(c, []byte("*1\r\n")) }),
		"a map of 100 million": answer(func(_ context.Context, c net.Conn) {
			say(c, []byte("%100000000\r\n"))
			repeat(c, []byte("+a\r\n+b\r\n"))
		}),
		"push messages without end":     answer(func(_ context.Context, c net.Conn) { repeat(c, []byte(">2\r\n+message\r\n+"+Banner+"\r\n")) }),
		"attributes without end":        answer(func(_ context.Context, c net.Conn) { repeat(c, []byte("|1\r\n+a\r\n+"+Banner+"\r\n")) }),
		"replies that nobody asked for": answer(func(_ context.Context, c net.Conn) { repeat(c, []byte("+"+Banner+"\r\n")) }),
		"dripping": answer(func(ctx context.Context, c net.Conn) {
			say(c, []byte("*1\r\n*14\r\n$100\r\n"))
			drip(ctx, c, []byte(Banner))
		}),
		"an end within a reply":             answer(func(_ context.Context, c net.Conn) { say(c, []byte("*1\r\n*14\r\n$4\r\nna")); _ = c.Close() }),
		"an error that has a secret's form": answer(func(_ context.Context, c net.Conn) { say(c, []byte("-"+Banner+" 'hunter' command\r\n")) }),
	}
	maps.Copy(servers, Strangers())
	return servers
}

// RedisCluster are hostile nodes of a cluster of redis.
func RedisCluster() map[string]Behaviour {
	// slots are all at nodes of these addresses, of which each is another one.
	slots := func(nodes int, host func(int) string) Behaviour {
		var reply bytes.Buffer
		_, _ = fmt.Fprintf(&reply, "*1\r\n*%d\r\n:0\r\n:16383\r\n", nodes+2) // a Buffer takes everything
		for i := range nodes {
			_, _ = fmt.Fprintf(&reply, "*2\r\n$%d\r\n%s\r\n:1\r\n", len(host(i)), host(i))
		}
		return answer(func(_ context.Context, c net.Conn) { say(c, reply.Bytes()) })
	}
	return map[string]Behaviour{
		"nodes without end":   slots(15000, func(i int) string { return fmt.Sprintf("127.1.%d.%d", i>>8, i&255) }),
		"a node that is text": slots(1, func(int) string { return "call " + Banner + "\nnow" }),
	}
}

// Sentinels are hostile, and name a master that is none.
func Sentinels() map[string]Behaviour {
	master := func(host, port string) Behaviour {
		return answer(func(_ context.Context, c net.Conn) {
			say(c, fmt.Appendf(nil, "*2\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n", len(host), host, len(port), port))
		})
	}
	return map[string]Behaviour{
		"a master that is text":           master("call "+Banner+"\nnow", "6379"),
		"a master at a port that is text": master("127.0.0.1", Banner),
		"a master that is a socket":       master("/run/"+Banner, "6379"),
	}
}

// Beanstalkd are hostile servers of beanstalkd.
func Beanstalkd() map[string]Behaviour {
	const giant = 900000000
	statistics := "---\nname: default\ncurrent-jobs-ready: 1\ncurrent-jobs-delayed: 0\ncurrent-jobs-reserved: 0\ncurrent-jobs-buried: 0\n"
	servers := map[string]Behaviour{
		"a body that is announced": func(ctx context.Context, c net.Conn) {
			heard(c)
			say(c, []byte("OK 900000000\r\n"))
			drip(ctx, c, []byte(Banner))
		},
		"a body of 900 MB": func(_ context.Context, c net.Conn) { heard(c); say(c, []byte("OK 900000000\r\n")); pour(c, giant) },
		"a job of 900 MB": func(_ context.Context, c net.Conn) {
			heard(c)
			say(c, append([]byte("OK 112\r\n"), (statistics+"\r\n")...))
			heard(c)
			say(c, []byte("FOUND 1 900000000\r\n"))
			pour(c, giant)
		},
		"a body of 2 MB without its end": func(_ context.Context, c net.Conn) {
			heard(c)
			say(c, []byte("OK 2000000\r\n"))
			pour(c, 2000000)
			listen(c)
		},
		"a length below zero":           func(_ context.Context, c net.Conn) { heard(c); say(c, []byte("OK -5\r\n")); listen(c) },
		"a line without end":            func(_ context.Context, c net.Conn) { heard(c); say(c, []byte("OK ")); pour(c, giant) },
		"tubes without end":             func(_ context.Context, c net.Conn) { heard(c); repeat(c, []byte("USING "+Banner+"\r\n")) },
		"answers that nobody asked for": func(_ context.Context, c net.Conn) { repeat(c, []byte("OK 5\r\n---\na\r\n")) },
		"dripping": func(ctx context.Context, c net.Conn) {
			heard(c)
			say(c, []byte("OK 100\r\n"))
			drip(ctx, c, []byte(Banner))
		},
		"an end within a body": func(_ context.Context, c net.Conn) { heard(c); say(c, []byte("OK 100\r\n---")) },
		"statistics of another kind": func(_ context.Context, c net.Conn) {
			heard(c)
			say(c, []byte("OK 37\r\n---\n"+Banner+"\r\n"))
			listen(c)
		},
	}
	maps.Copy(servers, Strangers())
	return servers
}
