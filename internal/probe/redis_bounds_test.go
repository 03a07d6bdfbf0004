package probe

import (
	"fmt"
	"strings"
	"testing"
)

// The stream comes in pieces of any size; what counts is the same.
func TestRepliesOfRedisAreWeighedWhateverTheirPieces(t *testing.T) {
	entry := "*2\r\n$15\r\n1700000000000-0\r\n*2\r\n$7\r\nmessage\r\n$5\r\nab\r\nc\r\n"
	for name, test := range map[string]struct {
		stream string
		fails  string
	}{
		"replies one after the other":   {strings.Repeat("+OK\r\n:5\r\n-ERR no\r\n$-1\r\n*-1\r\n*0\r\n*1\r\n"+entry, 3000), ""},
		"one large text":                {fmt.Sprintf("$%d\r\n%s\r\n", 3<<20, strings.Repeat("x", 3<<20)), ""},
		"texts that are large together": {"*5\r\n" + strings.Repeat(fmt.Sprintf("$%d\r\n%s\r\n", 1<<20, strings.Repeat("x", 1<<20)), 5), "more than 4 MiB"},
		"an array of too many":          {"*100000\r\n", "more than 4 MiB"},
		"arrays of many":                {"*3\r\n" + strings.Repeat("*30000\r\n"+strings.Repeat(":1\r\n", 30000), 3), "more than 4 MiB"},
		"a number that overflows":       {"*9223372036854775807\r\n", "more than 4 MiB"},
		"a number that is none":         {"$12x\r\n", "does not speak the protocol"},
		"a long line":                   {"+" + strings.Repeat("x", 10_000), "more than 8 KiB"},
		"deep arrays":                   {strings.Repeat("*1\r\n", 17), "does not speak the protocol"},
	} {
		t.Run(name, func(t *testing.T) {
			for _, piece := range []int{1, 7, 4096, len(test.stream)} {
				connection, err := passed(test.stream, piece)
				if test.fails == "" && (err != nil || len(connection.open) > 0 || connection.weight != 0) {
					t.Errorf("in pieces of %d: %v, %d open, weight %d", piece, err, len(connection.open), connection.weight)
				}
				if test.fails != "" && (err == nil || !strings.Contains(err.Error(), test.fails)) {
					t.Errorf("in pieces of %d: %v", piece, err)
				}
			}
		})
	}
	if left := largeReplies.Len(); left > 0 {
		t.Errorf("%d places among the large replies are still taken", left)
	}
}

// passed lets the stream pass in pieces of a size, up to the first error.
func passed(stream string, piece int) (*respConn, error) {
	connection := newRESPConn(nil, 0)
	defer connection.slot.Release()
	for rest := []byte(stream); len(rest) > 0; {
		next := min(piece, len(rest))
		if err := connection.inspect(rest[:next]); err != nil {
			return connection, err
		}
		rest = rest[next:]
	}
	return connection, nil
}
