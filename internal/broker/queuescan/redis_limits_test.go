package queuescan

import (
	"fmt"
	"strings"
	"testing"
)

// The result must not depend on how the stream is split into reads.
func TestRESPConn_EnforcesLimitsAtAnyChunkSize(t *testing.T) {
	entry := "*2\r\n$15\r\n1700000000000-0\r\n*2\r\n$7\r\nmessage\r\n$5\r\nab\r\nc\r\n"
	for name, test := range map[string]struct {
		stream string
		fails  string
	}{
		"consecutive replies": {
			strings.Repeat("+OK\r\n:5\r\n-ERR no\r\n$-1\r\n*-1\r\n*0\r\n*1\r\n"+entry, 3000), "",
		},
		"one large string": {fmt.Sprintf("$%d\r\n%s\r\n", 3<<20, strings.Repeat("x", 3<<20)), ""},
		"combined strings too large": {
			"*5\r\n" + strings.Repeat(fmt.Sprintf("$%d\r\n%s\r\n", 1<<20, strings.Repeat("x", 1<<20)), 5),
			"more than 4 MiB",
		},
		"array too long": {"*100000\r\n", "more than 4 MiB"},
		"nested arrays too large": {
			"*3\r\n" + strings.Repeat("*30000\r\n"+strings.Repeat(":1\r\n", 30000), 3), "more than 4 MiB",
		},
		"length overflow": {"*9223372036854775807\r\n", "more than 4 MiB"},
		"invalid length":  {"$12x\r\n", "does not speak the protocol"},
		"long line":       {"+" + strings.Repeat("x", 10_000), "more than 8 KiB"},
		"deep arrays":     {strings.Repeat("*1\r\n", 17), "does not speak the protocol"},
	} {
		t.Run(name, func(t *testing.T) {
			for _, chunk := range []int{1, 7, 4096, len(test.stream)} {
				connection, err := inspectChunks(test.stream, chunk)
				if test.fails == "" && (err != nil || len(connection.open) > 0 || connection.weight != 0) {
					t.Errorf("chunk size %d: %v, %d open, weight %d", chunk, err, len(connection.open), connection.weight)
				}
				if test.fails != "" && (err == nil || !strings.Contains(err.Error(), test.fails)) {
					t.Errorf("chunk size %d: %v", chunk, err)
				}
			}
		})
	}
}

// inspectChunks feeds the stream to a respConn in chunks, until the first error.
func inspectChunks(stream string, chunk int) (*respConn, error) {
	connection := newRESPConn(nil, 4<<20)
	for rest := []byte(stream); len(rest) > 0; {
		next := min(chunk, len(rest))
		if err := connection.inspect(rest[:next]); err != nil {
			return connection, err
		}
		rest = rest[next:]
	}
	return connection, nil
}
