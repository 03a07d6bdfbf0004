package database

import (
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/messaginginbox/operator/test/must"
)

// pgx reads in the background while the network takes long to accept a command. make test-integration runs
// this test with the race detector.
func TestACommandIsSentWhileTheServerTalks(t *testing.T) {
	const messages = 1000
	login, parameter := []byte("R\x00\x00\x00\x08\x00\x00\x00\x00Z\x00\x00\x00\x05I"), []byte("S\x00\x00\x00\x08a\x00b\x00")
	ours, theirs := net.Pipe()
	connection := newBoundedConn(ours, Limits{})
	var others sync.WaitGroup
	others.Go(func() { _, _ = io.Copy(io.Discard, theirs) })
	others.Go(func() {
		_, _ = theirs.Write(login)
		for range messages {
			_, _ = theirs.Write(parameter)
		}
	})
	must.Get(io.ReadFull(connection, make([]byte, len(login)))).Or(t)
	others.Go(func() {
		for range messages {
			_, _ = connection.Write([]byte("command"))
		}
	})
	must.Get(io.ReadFull(connection, make([]byte, messages*len(parameter)))).Or(t)
	must.Succeed(t, connection.Close())
	others.Wait()
}

// pgx reads the rest of a connection that it gives up, while a read from the background may still be at work.
func TestTwoReadTheAnswersOfAConnection(t *testing.T) {
	stream := []byte("R\x00\x00\x00\x08\x00\x00\x00\x00Z\x00\x00\x00\x05I")
	for range 1000 {
		stream = append(stream, "C\x00\x00\x00\x0dDELETE 1\x00"...)
	}
	connection := newBoundedConn(&chunks{stream: stream, random: rand.New(rand.NewPCG(1, 1))}, Limits{})
	var (
		readers sync.WaitGroup
		total   atomic.Int64
	)
	for range 2 {
		readers.Go(func() {
			n, err := io.Copy(io.Discard, connection)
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
	must.End(t, conn.Close)
	go func() {
		_, _ = server.Write(login)
		_, _ = io.Copy(io.Discard, server)
	}()
	must.Get(io.ReadFull(conn, make([]byte, len(login)))).Or(t)
	must.Get(conn.Write([]byte("command"))).Or(t)
	must.Get(conn.Read(make([]byte, 1))).Fails(t, "did not answer within 50ms")
}
