package postgres

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/test/support/must"
)

// pgx can write while it reads. This test relies on the race detector.
func TestBoundedConn_WritesDuringRead(t *testing.T) {
	const messages = 1000
	login, parameter := []byte("R\x00\x00\x00\x08\x00\x00\x00\x00Z\x00\x00\x00\x05I"), []byte("S\x00\x00\x00\x08a\x00b\x00")
	client, server := net.Pipe()
	conn := newBoundedConn(client, Limits{})
	parsed := conn.parse(conn)
	var group sync.WaitGroup
	group.Go(func() { _, _ = io.Copy(io.Discard, server) })
	group.Go(func() {
		_, _ = server.Write(login)
		for range messages {
			_, _ = server.Write(parameter)
		}
	})
	must.Get(io.ReadFull(parsed, make([]byte, len(login)))).Or(t)
	group.Go(func() {
		for range messages {
			_, _ = conn.Write([]byte("command"))
		}
	})
	must.Get(io.ReadFull(parsed, make([]byte, messages*len(parameter)))).Or(t)
	must.Succeed(t, conn.Close())
	group.Wait()
}

// pgx reads without the parser during a slow write, and when it drains an abandoned connection.
func TestBoundedConn_LimitsUnparsedReads(t *testing.T) {
	server := &chunkedConn{stream: make([]byte, 1<<20), random: rand.New(rand.NewPCG(1, 1))}
	_, err := io.Copy(io.Discard, newBoundedConn(server, Limits{MaxResponse: 1 << 10}))
	must.Fail(t, err, egress.TooLarge(1<<10).Error())
}

// A server can provoke a write at any time with a TLS key update.
func TestBoundedConn_KeepsLimitAfterWriteDuringResponse(t *testing.T) {
	const login, row = "R\x00\x00\x00\x08\x00\x00\x00\x00Z\x00\x00\x00\x05I", "D\x00\x00\x00\x06\x00\x00"
	conn := newBoundedConn(&chunkedConn{}, Limits{MaxResponse: 2 * rowOverhead})
	messages := conn.parse(strings.NewReader(login + row + row))
	for _, message := range []string{login, row} {
		must.Get(io.ReadFull(messages, make([]byte, len(message)))).Or(t)
		must.Get(conn.Write([]byte("data"))).Or(t)
	}
	must.Get(io.ReadAll(messages)).Fails(t, egress.TooLarge(2*rowOverhead).Error())
}

// parseUnencrypted returns the parser of a connection without TLS.
func parseUnencrypted(server net.Conn) io.Reader {
	conn := newBoundedConn(server, Limits{})
	return conn.parse(conn)
}

func TestBoundedConn_TimesOutWithoutResponse(t *testing.T) {
	login := []byte("R\x00\x00\x00\x08\x00\x00\x00\x00Z\x00\x00\x00\x05I")
	client, server := net.Pipe()
	conn := newBoundedConn(client, Limits{ResponseTimeout: 50 * time.Millisecond})
	parsed := conn.parse(conn)
	must.Cleanup(t, conn.Close)
	go func() {
		_, _ = server.Write(login)
		_, _ = io.Copy(io.Discard, server)
	}()
	must.Get(io.ReadFull(parsed, make([]byte, len(login)))).Or(t)
	must.Get(conn.Write([]byte("command"))).Or(t)
	must.Get(parsed.Read(make([]byte, 1))).Fails(t, "did not answer within 50ms")
}

// chunkedConn is a connection whose bytes arrive in pieces of random length.
type chunkedConn struct {
	net.Conn
	stream []byte
	random *rand.Rand
}

func (*chunkedConn) Write(p []byte) (int, error) { return len(p), nil }

func (c *chunkedConn) Read(p []byte) (int, error) {
	if len(c.stream) == 0 {
		return 0, io.EOF
	}
	n := copy(p[:min(len(p), 1+c.random.IntN(40))], c.stream)
	c.stream = c.stream[n:]
	return n, nil
}

// Errors are redacted wherever reads split them. All other bytes pass unchanged, including row
// values that look like errors.
func TestBoundedConn_RedactsSplitMessages(t *testing.T) {
	for seed := range uint64(3000) {
		random := rand.New(rand.NewPCG(seed, 1))
		sent, want := randomStream(t, random)
		got := readInChunks(t, parseUnencrypted(&chunkedConn{stream: sent, random: random}), random)
		if !bytes.Equal(got, want) {
			t.Fatalf("seed %d: got\n%q\nwant\n%q", seed, got, want)
		}
		if bytes.Contains(got, []byte("hunter2")) {
			t.Fatalf("seed %d: an error was not redacted: %q", seed, got)
		}
	}
}

func TestBoundedConn_ShowsMessageOnlyAfterLogin(t *testing.T) {
	const failure = "E\x00\x00\x00\x15CXX000\x00Mhunter2\x00\x00"
	const accepted, ready = "R\x00\x00\x00\x08\x00\x00\x00\x00", "Z\x00\x00\x00\x05I"
	for before, shown := range map[string]bool{"": false, accepted: false, accepted + ready: true} {
		server := &chunkedConn{stream: []byte(before + failure), random: rand.New(rand.NewPCG(1, 1))}
		got := must.Get(io.ReadAll(parseUnencrypted(server))).Or(t)
		if !bytes.Contains(got, []byte("XX000")) || bytes.Contains(got, []byte("hunter2")) != shown {
			t.Errorf("after %q: got %q", before, got)
		}
	}
}

// randomStream returns a server's message stream and its expected redaction.
func randomStream(t *testing.T, random *rand.Rand) (sent, want []byte) {
	t.Helper()
	login, err := (&pgproto3.AuthenticationOk{}).Encode(nil)
	if err == nil {
		login, err = (&pgproto3.ReadyForQuery{TxStatus: 'I'}).Encode(login)
	}
	must.Succeed(t, err)
	sent, want = append(sent, login...), append(want, login...)
	for range 1 + random.IntN(12) {
		message := randomMessage(t, random)
		sent = append(sent, message...)
		if message[0] == errorResponse {
			if message, err = redactErrorResponse(message[5:], true); err != nil {
				t.Fatal(err)
			}
		}
		want = append(want, message...)
	}
	return sent, want
}

func readInChunks(t *testing.T, conn io.Reader, random *rand.Rand) []byte {
	t.Helper()
	var got []byte
	for {
		buffer := make([]byte, 1+random.IntN(60))
		n, err := conn.Read(buffer)
		got = append(got, buffer[:n]...)
		if errors.Is(err, io.EOF) {
			return got
		}
		must.Succeed(t, err)
	}
}

func randomMessage(t *testing.T, random *rand.Rand) []byte {
	t.Helper()
	looksLikeError := []byte("E\x00\x00\x00\x20SERROR\x00C42P01\x00Mno\x00\x00Z\x00\x00\x00\x05I")
	texts := []string{
		"", "relation \"hunter2\" does not exist", "100% of hunter2 %s %d %!", "пароль hunter2 密碼", "\xff\xfe hunter2",
		"duplicate key value violates unique constraint", "\"hunter2 without an end",
		string(bytes.Repeat([]byte("hunter2 é"), 4000)),
	}
	all := []pgproto3.BackendMessage{
		&pgproto3.DataRow{Values: [][]byte{looksLikeError, nil, bytes.Repeat([]byte{'E'}, random.IntN(300))}},
		&pgproto3.CommandComplete{CommandTag: []byte("SELECT 1")},
		&pgproto3.ReadyForQuery{TxStatus: 'E'},
		&pgproto3.CopyData{Data: looksLikeError},
		&pgproto3.NoticeResponse{Severity: "NOTICE", Message: "E"},
		&pgproto3.ParameterStatus{Name: "TimeZone", Value: "EST"},
		&pgproto3.EmptyQueryResponse{},
		&pgproto3.ErrorResponse{
			Severity: "ERROR", Code: "P0001", Message: texts[random.IntN(len(texts))], Detail: texts[random.IntN(len(texts))],
			Hint: "hunter2", ConstraintName: "payments_key", Where: "hunter2", InternalQuery: "hunter2",
		},
	}
	return must.Get(all[random.IntN(len(all))].Encode(nil)).Or(t)
}

// pgx interrupts reads with deadlines and keeps using the connection.
func TestBoundedConn_ResumesAfterDeadline(t *testing.T) {
	stream := []byte("R\x00\x00\x00\x08\x00\x00\x00\x00Z\x00\x00\x00\x05I")
	for split := range stream {
		server := &chunkedConn{stream: stream[:split], random: rand.New(rand.NewPCG(1, 1))}
		conn := parseUnencrypted(server)
		first := must.Get(io.ReadAll(conn)).Or(t) // ends with an error from the server's side
		server.stream = stream[split:]
		must.Equal(t, string(first)+string(must.Get(io.ReadAll(conn)).Or(t)), string(stream), "split at", split)
	}
}

func TestCheckLogin_LimitsSCRAMIterations(t *testing.T) {
	const challenge = "\x00\x00\x00\x0br=nonce,s=c2FsdA==,i="
	must.Succeed(t, checkLogin([]byte(challenge+"4096")))
	for _, count := range []string{"2000000000", "+2000000000", "0000000000000000002000000000"} {
		must.Fail(t, checkLogin([]byte(challenge+count)), "SCRAM iterations")
	}
}
