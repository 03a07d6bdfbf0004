package connect

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// Count returns the number of open TCP connections on a local port. Unlike pg_stat_activity,
// it does not count sessions that the client has closed and a busy server has yet to clean up.
func Count(t testing.TB, port int) int {
	t.Helper()
	// The kernel's list is not a snapshot, but connections that appear in two consecutive lists were
	// open at the same time.
	first, second := clients(t, port), clients(t, port)
	concurrent := 0
	for client := range first {
		if second[client] {
			concurrent++
		}
	}
	return max(concurrent, min(len(first), 1))
}

func clients(t testing.TB, port int) map[string]bool {
	t.Helper()
	const localAddress, remoteAddress, state, established = 1, 2, 3, "01"
	server, addresses := fmt.Sprintf(":%04X", port), map[string]bool{}
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text, err := os.ReadFile(table)
		if err != nil {
			t.Error(err)
		}
		for line := range strings.Lines(string(text)) {
			if !strings.Contains(line, server) {
				continue
			}
			fields := strings.Fields(line)
			if fields[state] == established && strings.HasSuffix(fields[localAddress], server) {
				addresses[fields[remoteAddress]] = true
			}
		}
	}
	return addresses
}
