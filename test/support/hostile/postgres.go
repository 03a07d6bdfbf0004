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

// message of PostgreSQL's protocol.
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

// parameter is a setting that the server reports.
func parameter(name, value string) []byte { return message('S', name+"\x00"+value+"\x00") }

// row is a row of columns.
func row(columns ...string) []byte {
	body := binary.BigEndian.AppendUint16(nil, uint16(len(columns))) // #nosec G115 -- a few
	for _, column := range columns {
		body = append(binary.BigEndian.AppendUint32(body, uint32(len(column))), column...) // #nosec G115 -- short
	}
	return message('D', string(body))
}

// described is the description of rows of so many columns of one type.
func described(columns int, oid uint32) []byte {
	body := binary.BigEndian.AppendUint16(nil, uint16(columns)) // #nosec G115 -- at most 30,000
	for range columns {
		body = append(body, "c\x00\x00\x00\x00\x00\x00\x00"...)
		body = binary.BigEndian.AppendUint32(body, oid)
		body = append(body, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0, 0)
	}
	return message('T', string(body))
}

// greet refuses TLS and reads the start of the session.
func greet(c net.Conn) {
	if request := heard(c); len(request) == 8 { // SSLRequest
		say(c, []byte("N"))
		heard(c)
	}
}

// before is a server that is hostile before it accepts a session.
func before(behave Behaviour) Behaviour {
	return func(ctx context.Context, c net.Conn) {
		greet(c)
		behave(ctx, c)
	}
}

// after is a server that accepts everybody, and then answers what is asked for with something
// else, but for what a client asks to see whether it is there.
func after(behave Behaviour) Behaviour {
	return before(func(ctx context.Context, c net.Conn) {
		say(c, bytes.Join([][]byte{accepted, parameter("server_version", "15.0"), parameter("client_encoding", "UTF8"), parameter("standard_conforming_strings", "on"), ready}, nil))
		for {
			switch asked := heard(c); {
			case asked == nil:
				return
			case bytes.Contains(asked, []byte("current_schemas")):
				say(c, bytes.Join([][]byte{message('1', ""), message('2', ""), described(1, 1003), row("{pg_catalog,public}"), message('C', "SELECT 1\x00"), ready}, nil))
			case bytes.Contains(asked, []byte("-- ping")):
				say(c, bytes.Join([][]byte{message('1', ""), message('2', ""), message('n', ""), message('I', ""), ready}, nil))
			default:
				behave(ctx, c)
			}
		}
	})
}

// reportParameters reports one after the other, each of another name, until the client goes.
func reportParameters(c net.Conn, value string) {
	for i, goesOn := 0, true; goesOn; i++ {
		goesOn = say(c, parameter(fmt.Sprintf("%s%d", Banner, i), value))
	}
}

// RefuseLate is a PostgreSQL far away, which refuses each login after a time: the password is wrong.
func RefuseLate(after time.Duration) Behaviour {
	return before(func(ctx context.Context, c net.Conn) {
		select {
		case <-ctx.Done():
		case <-time.After(after):
			say(c, message('E', "SFATAL\x00C28P01\x00Mno\x00\x00"))
		}
	})
}

// Postgres are hostile servers of PostgreSQL.
func Postgres() map[string]Behaviour {
	const giant = 100 << 20
	begun := bytes.Join([][]byte{message('1', ""), message('2', "")}, nil)
	started := append(bytes.Clone(begun), described(1, 25)...)
	servers := map[string]Behaviour{
		"login: an error of 100 MB": before(func(_ context.Context, c net.Conn) {
			say(c, header('E', giant))
			say(c, []byte("SFATAL\x00C28P01\x00M"))
			pour(c, giant)
		}),
		"login: an error that is announced": before(func(ctx context.Context, c net.Conn) {
			say(c, header('E', 1<<30-10))
			drip(ctx, c, []byte("SFATAL"))
		}),
		"login: a length below zero": before(func(_ context.Context, c net.Conn) { say(c, []byte("E\xff\xff\xff\xff")); listen(c) }),
		"login: parameters without end": before(func(_ context.Context, c net.Conn) {
			say(c, accepted)
			reportParameters(c, string(filler[:1000]))
		}),
		"login: a password is asked for again and again": before(func(_ context.Context, c net.Conn) {
			for asked := true; asked; asked = heard(c) != nil {
				say(c, append(message('R', "\x00\x00\x00\x03"), parameter(Banner, "x")...))
			}
		}),
		"login: a password that takes years to hash": before(func(_ context.Context, c net.Conn) {
			say(c, message('R', "\x00\x00\x00\x0aSCRAM-SHA-256\x00\x00"))
			first := heard(c)
			_, nonce, _ := bytes.Cut(first, []byte("r="))
			say(c, message('R', "\x00\x00\x00\x0br="+string(nonce)+"x,s=c2FsdA==,i=9999999"))
			listen(c)
		}),
		"login: notices without end":        before(func(_ context.Context, c net.Conn) { repeat(c, message('N', "SNOTICE\x00M"+Banner+"\x00\x00")) }),
		"login: dripping":                   before(func(ctx context.Context, c net.Conn) { drip(ctx, c, parameter(Banner, Banner)) }),
		"login: an end within a message":    before(func(_ context.Context, c net.Conn) { say(c, []byte("R\x00\x00\x00\x08\x00")) }),
		"login: rows that nobody asked for": before(func(_ context.Context, c net.Conn) { repeat(c, row(Banner)) }),
		"query: a row of 100 MB": after(func(_ context.Context, c net.Conn) {
			say(c, started)
			say(c, header('D', giant))
			pour(c, giant)
		}),
		"query: a row of nearly 1 MB without its end": after(func(_ context.Context, c net.Conn) {
			say(c, started)
			say(c, header('D', 1<<20-8))
			pour(c, 1<<20-16)
			listen(c)
		}),
		"query: rows without end": after(func(_ context.Context, c net.Conn) { say(c, started); repeat(c, row("1")) }),
		"query: columns without end": after(func(_ context.Context, c net.Conn) {
			say(c, begun)
			repeat(c, described(30000, 25))
		}),
		"query: parameters without end": after(func(_ context.Context, c net.Conn) {
			reportParameters(c, "x")
		}),
		"query: notifications without end": after(func(_ context.Context, c net.Conn) {
			repeat(c, message('A', "\x00\x00\x00\x01"+Banner+"\x00"+Banner+"\x00"))
		}),
		"query: an error of 100 MB": after(func(_ context.Context, c net.Conn) {
			say(c, header('E', giant))
			say(c, []byte("SERROR\x00CXX000\x00M"))
			pour(c, giant)
		}),
		"query: dripping":                after(func(ctx context.Context, c net.Conn) { drip(ctx, c, message('N', "M"+Banner+"\x00\x00")) }),
		"query: silence":                 after(func(_ context.Context, c net.Conn) { listen(c) }),
		"query: an end within a message": after(func(_ context.Context, c net.Conn) { say(c, append(started, "D\x00\x00"...)); _ = c.Close() }),
		"query: values of another type": after(func(_ context.Context, c net.Conn) {
			say(c, bytes.Join([][]byte{begun, described(7, 25), row(Banner, Banner, Banner, Banner, Banner, Banner, Banner), message('C', "SELECT 1\x00"), ready}, nil))
		}),
		"query: answers that nobody asked for": after(func(_ context.Context, c net.Conn) {
			repeat(c, bytes.Join([][]byte{message('C', Banner+"\x00"), ready}, nil))
		}),
	}
	maps.Copy(servers, Strangers())
	maps.Copy(servers, NeverTLS(func(c net.Conn) { heard(c); say(c, []byte("S")) }))
	return servers
}
