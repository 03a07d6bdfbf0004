package postgres

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/messaginginbox/operator/test/support/must"
)

// pgx reads in the background during a slow write. This test relies on the race detector.
func TestBoundedConn_WritesDuringRead(t *testing.T) {
	const messages = 1000
	login, parameter := []byte("R\x00\x00\x00\x08\x00\x00\x00\x00Z\x00\x00\x00\x05I"), []byte("S\x00\x00\x00\x08a\x00b\x00")
	client, server := net.Pipe()
	conn := newBoundedConn(client, Limits{})
	var group sync.WaitGroup
	group.Go(func() { _, _ = io.Copy(io.Discard, server) })
	group.Go(func() {
		_, _ = server.Write(login)
		for range messages {
			_, _ = server.Write(parameter)
		}
	})
	must.Get(io.ReadFull(conn, make([]byte, len(login)))).Or(t)
	group.Go(func() {
		for range messages {
			_, _ = conn.Write([]byte("command"))
		}
	})
	must.Get(io.ReadFull(conn, make([]byte, messages*len(parameter)))).Or(t)
	must.Succeed(t, conn.Close())
	group.Wait()
}

// pgx drains an abandoned connection while a background read may still be running.
func TestBoundedConn_AllowsConcurrentReads(t *testing.T) {
	stream := []byte("R\x00\x00\x00\x08\x00\x00\x00\x00Z\x00\x00\x00\x05I")
	for range 1000 {
		stream = append(stream, "C\x00\x00\x00\x0dDELETE 1\x00"...)
	}
	conn := newBoundedConn(&chunkedConn{stream: stream, random: rand.New(rand.NewPCG(1, 1))}, Limits{})
	var (
		readers sync.WaitGroup
		total   atomic.Int64
	)
	for range 2 {
		readers.Go(func() {
			n, err := io.Copy(io.Discard, conn)
			total.Add(n)
			if err != nil {
				t.Error(err)
			}
		})
	}
	readers.Wait()
	must.Equal(t, total.Load(), int64(len(stream)), "bytes")
}

func TestBoundedConn_TimesOutWithoutResponse(t *testing.T) {
	login := []byte("R\x00\x00\x00\x08\x00\x00\x00\x00Z\x00\x00\x00\x05I")
	client, server := net.Pipe()
	conn := newBoundedConn(client, Limits{ResponseTimeout: 50 * time.Millisecond})
	must.Cleanup(t, conn.Close)
	go func() {
		_, _ = server.Write(login)
		_, _ = io.Copy(io.Discard, server)
	}()
	must.Get(io.ReadFull(conn, make([]byte, len(login)))).Or(t)
	must.Get(conn.Write([]byte("command"))).Or(t)
	must.Get(conn.Read(make([]byte, 1))).Fails(t, "did not answer within 50ms")
}

// chunkedConn is a connection whose bytes arrive in pieces of random length.
type chunkedConn struct {
	net.Conn
	stream []byte
	random *rand.Rand
}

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
		got := readInChunks(t, newBoundedConn(&chunkedConn{stream: sent, random: random}, Limits{}), random)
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
		got := must.Get(io.ReadAll(newBoundedConn(server, Limits{}))).Or(t)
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
		conn := newBoundedConn(server, Limits{})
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
