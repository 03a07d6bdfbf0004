package hostile

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"net"
	"time"
)

// message encodes a PostgreSQL protocol message.
func message(kind byte, body string) []byte {
	return append(header(kind, len(body)), body...)
}

func header(kind byte, body int) []byte {
	return binary.BigEndian.AppendUint32([]byte{kind}, uint32(body+4)) // #nosec G115 -- at most a gigabyte
}

var (
	accepted = message('R', "\x00\x00\x00\x00")
	ready    = message('Z', "I")
)

// parameter encodes a ParameterStatus message.
func parameter(name, value string) []byte { return message('S', name+"\x00"+value+"\x00") }

// row encodes a DataRow message.
func row(columns ...string) []byte {
	body := binary.BigEndian.AppendUint16(nil, uint16(len(columns))) // #nosec G115 -- rows have few columns
	for _, column := range columns {
		body = append(binary.BigEndian.AppendUint32(body, uint32(len(column))), column...) // #nosec G115 -- values are short
	}
	return message('D', string(body))
}

// rowDescription encodes a RowDescription message whose columns all have the type oid.
func rowDescription(columns int, oid uint32) []byte {
	body := binary.BigEndian.AppendUint16(nil, uint16(columns)) // #nosec G115 -- at most 30,000
	for range columns {
		body = append(body, "c\x00\x00\x00\x00\x00\x00\x00"...)
		body = binary.BigEndian.AppendUint32(body, oid)
		body = append(body, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0, 0)
	}
	return message('T', string(body))
}

// readStartup declines TLS and reads the startup message.
func readStartup(c net.Conn) {
	if request := receive(c); len(request) == 8 { // SSLRequest
		send(c, []byte("N"))
		receive(c)
	}
}

// duringLogin returns a server that runs behave instead of authenticating the client.
func duringLogin(behave Behavior) Behavior {
	return func(ctx context.Context, c net.Conn) {
		readStartup(c)
		behave(ctx, c)
	}
}

func acceptLogin(c net.Conn) {
	send(c, bytes.Join([][]byte{
		accepted, parameter("server_version", "15.0"), parameter("client_encoding", "UTF8"),
		parameter("standard_conforming_strings", "on"), ready,
	}, nil))
}

// StalledProxy is a Behavior that accepts any login, keeps the connection open and answers no query.
func StalledProxy(_ context.Context, c net.Conn) {
	readStartup(c)
	acceptLogin(c)
	discardInput(c)
}

// afterLogin returns a server that accepts any login and responds normally to pings and the search
// path query. It runs behave for every other query.
func afterLogin(behave Behavior) Behavior {
	return duringLogin(func(ctx context.Context, c net.Conn) {
		acceptLogin(c)
		for {
			switch request := receive(c); {
			case request == nil:
				return
			case bytes.Contains(request, []byte("current_schemas")):
				send(c, bytes.Join([][]byte{message('1', ""), message('2', ""), rowDescription(1, 1003),
					row("{pg_catalog,public}"), message('C', "SELECT 1\x00"), ready}, nil))
			case bytes.Contains(request, []byte("-- ping")):
				send(c, bytes.Join([][]byte{message('1', ""), message('2', ""), message('n', ""), message('I', ""), ready}, nil))
			default:
				behave(ctx, c)
			}
		}
	})
}

// reportParameters sends parameters with distinct names until the client disconnects.
func reportParameters(c net.Conn, value string) {
	for i, connected := 0, true; connected; i++ {
		connected = send(c, parameter(fmt.Sprintf("%s%d", Banner, i), value))
	}
}

// RefuseLate simulates a high-latency PostgreSQL server that rejects each password after delay.
func RefuseLate(delay time.Duration) Behavior {
	return duringLogin(func(ctx context.Context, c net.Conn) {
		select {
		case <-ctx.Done():
		case <-time.After(delay):
			send(c, message('E', "SFATAL\x00C28P01\x00Mno\x00\x00"))
		}
	})
}

// Postgres returns hostile PostgreSQL servers by name.
func Postgres() map[string]Behavior {
	const hugeSize = 100 << 20
	parsedAndBound := bytes.Join([][]byte{message('1', ""), message('2', "")}, nil)
	started := append(bytes.Clone(parsedAndBound), rowDescription(1, 25)...)
	servers := map[string]Behavior{
		"login: 100 MB error": duringLogin(func(_ context.Context, c net.Conn) {
			send(c, header('E', hugeSize))
			send(c, []byte("SFATAL\x00C28P01\x00M"))
			sendFiller(c, hugeSize)
		}),
		"login: huge declared error": duringLogin(func(ctx context.Context, c net.Conn) {
			send(c, header('E', 1<<30-10))
			sendSlowly(ctx, c, []byte("SFATAL"))
		}),
		"login: negative length": duringLogin(func(_ context.Context, c net.Conn) {
			send(c, []byte("E\xff\xff\xff\xff"))
			discardInput(c)
		}),
		"login: endless parameters": duringLogin(func(_ context.Context, c net.Conn) {
			send(c, accepted)
			reportParameters(c, string(filler[:1000]))
		}),
		"login: endless password requests": duringLogin(func(_ context.Context, c net.Conn) {
			for connected := true; connected; connected = receive(c) != nil {
				send(c, append(message('R', "\x00\x00\x00\x03"), parameter(Banner, "x")...))
			}
		}),
		"login: huge SCRAM iteration count": duringLogin(func(_ context.Context, c net.Conn) {
			send(c, message('R', "\x00\x00\x00\x0aSCRAM-SHA-256\x00\x00"))
			first := receive(c)
			_, nonce, _ := bytes.Cut(first, []byte("r="))
			send(c, message('R', "\x00\x00\x00\x0br="+string(nonce)+"x,s=c2FsdA==,i=9999999"))
			discardInput(c)
		}),
		"login: endless notices": duringLogin(func(_ context.Context, c net.Conn) {
			sendForever(c, message('N', "SNOTICE\x00M"+Banner+"\x00\x00"))
		}),
		"login: slow response":     duringLogin(func(ctx context.Context, c net.Conn) { sendSlowly(ctx, c, parameter(Banner, Banner)) }),
		"login: truncated message": duringLogin(func(_ context.Context, c net.Conn) { send(c, []byte("R\x00\x00\x00\x08\x00")) }),
		"login: unsolicited rows":  duringLogin(func(_ context.Context, c net.Conn) { sendForever(c, row(Banner)) }),
		"query: 100 MB row": afterLogin(func(_ context.Context, c net.Conn) {
			send(c, started)
			send(c, header('D', hugeSize))
			sendFiller(c, hugeSize)
		}),
		"query: unfinished 1 MB row": afterLogin(func(_ context.Context, c net.Conn) {
			send(c, started)
			send(c, header('D', 1<<20-8))
			sendFiller(c, 1<<20-16)
			discardInput(c)
		}),
		"query: endless rows": afterLogin(func(_ context.Context, c net.Conn) { send(c, started); sendForever(c, row("1")) }),
		"query: endless columns": afterLogin(func(_ context.Context, c net.Conn) {
			send(c, parsedAndBound)
			sendForever(c, rowDescription(30000, 25))
		}),
		"query: endless parameters": afterLogin(func(_ context.Context, c net.Conn) {
			reportParameters(c, "x")
		}),
		"query: endless notifications": afterLogin(func(_ context.Context, c net.Conn) {
			sendForever(c, message('A', "\x00\x00\x00\x01"+Banner+"\x00"+Banner+"\x00"))
		}),
		"query: 100 MB error": afterLogin(func(_ context.Context, c net.Conn) {
			send(c, header('E', hugeSize))
			send(c, []byte("SERROR\x00CXX000\x00M"))
			sendFiller(c, hugeSize)
		}),
		"query: slow response": afterLogin(func(ctx context.Context, c net.Conn) {
			sendSlowly(ctx, c, message('N', "M"+Banner+"\x00\x00"))
		}),
		"query: no response": afterLogin(func(_ context.Context, c net.Conn) { discardInput(c) }),
		"query: truncated message": afterLogin(func(_ context.Context, c net.Conn) {
			send(c, append(started, "D\x00\x00"...))
			_ = c.Close()
		}),
		"query: wrong column types": afterLogin(func(_ context.Context, c net.Conn) {
			send(c, bytes.Join([][]byte{parsedAndBound, rowDescription(7, 25),
				row(Banner, Banner, Banner, Banner, Banner, Banner, Banner), message('C', "SELECT 1\x00"), ready}, nil))
		}),
		"query: unsolicited responses": afterLogin(func(_ context.Context, c net.Conn) {
			sendForever(c, bytes.Join([][]byte{message('C', Banner+"\x00"), ready}, nil))
		}),
	}
	maps.Copy(servers, wrongProtocol())
	maps.Copy(servers, StalledTLS(func(c net.Conn) { receive(c); send(c, []byte("S")) }))
	return servers
}
