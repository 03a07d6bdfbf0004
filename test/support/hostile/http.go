package hostile

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"maps"
	"net"
	"strings"
)

// page is an answer of HTTP without its body.
func page(status string, headers ...string) []byte {
	return []byte("HTTP/1.1 " + status + "\r\nContent-Type: application/json\r\n" + strings.Join(append(headers, ""), "\r\n") + "\r\n")
}

// packed is so much of nothing, as gzip packs it: a thousandth. One megabyte is packed once, as a
// reader takes packages one after the other for one text.
func packed(megabytes int) []byte {
	var small bytes.Buffer
	writer := gzip.NewWriter(&small)
	if _, err := writer.Write(make([]byte, 1<<20)); err != nil {
		panic(err) // a buffer takes everything
	}
	if err := writer.Close(); err != nil {
		panic(err) // a buffer takes everything
	}
	return bytes.Repeat(small.Bytes(), megabytes)
}

// HTTP are hostile servers of an API over HTTP. The address is where their redirections lead.
func HTTP(elsewhere string) map[string]Behaviour {
	const giant = 400 << 20
	body := func(text string) Behaviour {
		return func(_ context.Context, c net.Conn) {
			heard(c)
			say(c, append(page("200 OK", fmt.Sprintf("Content-Length: %d", len(text))), text...))
			listen(c)
		}
	}
	bomb := packed(400)
	servers := map[string]Behaviour{
		"a body of 400 MB": func(_ context.Context, c net.Conn) { heard(c); say(c, page("200 OK")); pour(c, giant) },
		"a body that is announced": func(ctx context.Context, c net.Conn) {
			heard(c)
			say(c, page("200 OK", "Content-Length: 9000000000"))
			drip(ctx, c, []byte(Banner))
		},
		"a packed body of 400 MB": func(_ context.Context, c net.Conn) {
			heard(c)
			say(c, append(page("200 OK", "Content-Encoding: gzip", fmt.Sprintf("Content-Length: %d", len(bomb))), bomb...))
			listen(c)
		},
		"headers without end": func(_ context.Context, c net.Conn) {
			heard(c)
			say(c, []byte("HTTP/1.1 200 OK\r\n"))
			repeat(c, []byte("X-"+Banner+": "+Banner+"\r\n"))
		},
		"a header without end": func(_ context.Context, c net.Conn) {
			heard(c)
			say(c, []byte("HTTP/1.1 200 OK\r\nX: "))
			pour(c, giant)
		},
		"interim answers without end": func(_ context.Context, c net.Conn) {
			heard(c)
			repeat(c, []byte("HTTP/1.1 103 Early Hints\r\nX: "+Banner+"\r\n\r\n"))
		},
		"values within values":    body(strings.Repeat("[", 900<<10)),
		"a million empty queues":  body(`{"items":[` + strings.TrimSuffix(strings.Repeat("{},", 300<<10), ",") + `]}`),
		"a million arguments":     body(`{"arguments":[` + strings.TrimSuffix(strings.Repeat("0,", 400<<10), ",") + `]}`),
		"an error with much text": func(_ context.Context, c net.Conn) { heard(c); say(c, page("500 "+Banner)); pour(c, giant) },
		"a redirection": func(_ context.Context, c net.Conn) {
			heard(c)
			say(c, page("302 Found", "Location: http://"+elsewhere+"/", "Content-Length: 0"))
			listen(c)
		},
		"a redirection that keeps the method": func(_ context.Context, c net.Conn) {
			heard(c)
			say(c, page("307 Temporary Redirect", "Location: http://"+elsewhere+"/", "Content-Length: 0"))
			listen(c)
		},
		"dripping headers": func(ctx context.Context, c net.Conn) { heard(c); drip(ctx, c, page("200 OK")) },
		"dripping":         func(ctx context.Context, c net.Conn) { heard(c); say(c, page("200 OK")); drip(ctx, c, []byte(Banner)) },
		"an end within a body": func(_ context.Context, c net.Conn) {
			heard(c)
			say(c, append(page("200 OK", "Content-Length: 100"), "{"...))
		},
		"what is no JSON": body("<html>" + Banner + "</html>"),
		"an answer before asked": func(_ context.Context, c net.Conn) {
			say(c, append(page("200 OK", "Content-Length: 2"), "[]"...))
			listen(c)
		},
	}
	maps.Copy(servers, Strangers())
	return servers
}
