package queuescan

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
	"github.com/messaginginbox/operator/test/symfony"
)

const id = "0f9a3b5c7d1e2f4a6b8c0d1e2f3a4b5c"

// envelope is a message in the format of PHP's serialize().
var envelope = symfony.Envelope(id)

func identify(headers, body string) (ids []string, unreadable bool) {
	var m Message
	read([]byte(headers), []byte(body)).fill(&m, false)
	return m.IDs, m.Unreadable
}

// wrapped wraps a body as often as it failed to decode.
func wrapped(body string, times int) string {
	for range times {
		body = base64.StdEncoding.EncodeToString([]byte(symfony.Undecoded(body)))
	}
	decoded, _ := base64.StdEncoding.DecodeString(body)
	return string(decoded)
}

// wantMessage returns the correct reading of a reference row.
func wantMessage(row symfony.Row) Message {
	m := Message{Class: `App\Ship`, FailedIn: "async", Unreadable: row.Want == symfony.WantUnreadable}
	if row.Want == symfony.WantID {
		m.ID, m.IDs = row.ID, []string{row.ID}
	}
	switch {
	case strings.Contains(row.Name, "mail"):
		m.Class = `Symfony\Component\Mailer\Messenger\SendEmailMessage`
	case strings.HasPrefix(row.Name, "claim"), row.Name == "outbox-row":
		m.FailedIn = ""
	case row.Name == "undecodable-custom-gzip":
		m.Class = ""
	case row.Name == "php-second-failure-transport":
		m.FailedIn, m.FailedElsewhere = "slow", true
	}
	return m
}

func TestIdentify_ReadsReferenceRows(t *testing.T) {
	large := symfony.LargeMail()
	large.Body = large.Body[:maxTextLength]
	for _, row := range append(symfony.Rows(), large) {
		var fromTable, fromStream Message
		read([]byte(row.Headers), []byte(row.Body)).fill(&fromTable, true)
		readEntry(symfony.Entry(row.Headers, row.Body)).fill(&fromStream, true)
		want := fmt.Sprintf("%+v", wantMessage(row))
		must.Equal(t, fmt.Sprintf("%+v", fromTable), want, row.Name)
		must.Equal(t, fmt.Sprintf("%+v", fromStream), want, row.Name)
	}
}

func TestIdentify_ConclusivePrefixAgreesWithWholeRow(t *testing.T) {
	for _, row := range symfony.Rows() {
		want := wantMessage(row)
		for n := 0; n < max(len(row.Headers), len(row.Body)); n += 7 {
			r := read([]byte(row.Headers[:min(n, len(row.Headers))]), []byte(row.Body[:min(n, len(row.Body))]))
			if r.conclusive() && (!slices.Equal(r.ids, want.IDs) || r.unreadable() != want.Unreadable) {
				t.Fatalf("%s: the first %d bytes yield %+v, want %+v", row.Name, n, r, want)
			}
		}
	}
}

func TestReadPrefix_LooksForSymfonysStampAfterAnotherID(t *testing.T) {
	padding := strings.Repeat("x", prefixLength)
	for name, row := range map[string][2]string{
		"JSON": {fmt.Sprintf(`{"message_id":"other","padding":%q,%q:%q}`, padding, stampHeader+idStamp, `[{"id":"`+id+`"}]`), "{}"},
		"PHP": {"[]", strings.Replace(envelope, "a:1:{", fmt.Sprintf(
			`a:3:{s:18:"App\MessageIdStamp";a:1:{i:0;s:5:"other";}s:3:"Pad";s:%d:%q;`, len(padding), padding), 1)},
	} {
		prefix, suffices := readPrefix([]byte(row[0]), []byte(row[1]))
		must.EqualList(t, prefix.ids, []string{"other"}, name)
		must.Equal(t, suffices, false, name)
		must.EqualList(t, read([]byte(row[0]), []byte(row[1])).ids, []string{"other", id}, name)
	}
}

func TestIdentify_UsesLatestFailureStamp(t *testing.T) {
	php := func(second string) string {
		first := `O:1:"S":1:{s:20:"originalReceiverName";s:1:"a";}`
		return envelopeStart + `2:{s:6:"stamps";a:1:{s:61:"` + failureStamp + `";a:2:{i:0;` + first + `i:1;` + second
	}
	headers := func(second string) string {
		return fmt.Sprintf(`{%q:%q}`, stampHeader+failureStamp, `[{"originalReceiverName":"a"},`+second+`]`)
	}
	for name, test := range map[string]struct{ headers, body, want string }{
		"PHP":             {"[]", php(`O:1:"S":1:{s:20:"originalReceiverName";s:1:"b";}}`), "b"},
		"PHP reference":   {"[]", php(`r:4;}`), ""},
		"PHP truncated":   {"[]", strings.TrimSuffix(php(""), "i:1;"), ""},
		"JSON":            {headers(`{"originalReceiverName":"b"}`), "{}", "b"},
		"JSON unreadable": {headers(`{}`), "{}", ""},
		"PHP same":        {"[]", php(`O:1:"S":1:{s:20:"originalReceiverName";s:1:"a";}}`), "a"},
		"JSON other key":  {headers(`{"receiver":"a","count":1}`), "{}", "a"},
		"JSON ambiguous":  {headers(`{"receiver":"a","host":"b"}`), "{}", ""},
	} {
		r := read([]byte(test.headers), []byte(test.body))
		must.Equal(t, r.failedIn, test.want, name)
		must.Equal(t, r.failedElsewhere, test.want != "a", name)
	}
}

func TestIdentify_ComparesFailureStampsOfWrapperAndOriginal(t *testing.T) {
	failed := func(transports ...string) *reading {
		r := &reading{}
		for _, transport := range transports {
			r.addFailure(transport)
		}
		return r
	}
	for name, test := range map[string]struct {
		wrapper, original *reading
		elsewhere         bool
	}{
		"same":            {failed("b"), failed("b"), false},
		"only wrapper":    {failed("b"), failed(), false},
		"only original":   {failed(), failed("b"), false},
		"different":       {failed("b"), failed("a"), true},
		"two in wrapper":  {failed("a", "b"), failed(), true},
		"two in original": {failed(), failed("a", "b"), true},
	} {
		test.wrapper.merge(test.original)
		must.Equal(t, test.wrapper.failedIn, "b", name)
		must.Equal(t, test.wrapper.failedElsewhere, test.elsewhere, name)
	}
}

func TestIdentify_FindsID(t *testing.T) {
	headers, body := symfony.JSON(id)
	binary := symfony.AddSlashes(strings.ReplaceAll(envelope, "a'b", "a\xffb"))
	uid := strings.Replace(envelope, `s:32:"`+id+`";`, `O:4:"Uuid":1:{s:3:"uid";s:32:"`+id+`";}`, 1)
	for name, message := range map[string][2]string{
		"JSON serializer":           {headers, body},
		"JSON stamp with an object": {`{"X-Message-Stamp-App\\MessageIdStamp":"[{\"id\":{\"uid\":\"` + id + `\"}}]"}`, body},
		"interop serializer":        {`{"message_id":"` + id + `"}`, body},
		"PHP serializer":            {"[]", symfony.AddSlashes(envelope)},
		"PHP without slashes":       {"[]", envelope},
		"PHP in base64":             {"[]", base64.StdEncoding.EncodeToString([]byte(binary))},
		"PHP stamp with an object":  {"[]", symfony.AddSlashes(uid)},
		"undecodable PHP message":   {"[]", symfony.Undecoded(symfony.AddSlashes(envelope))},
		"undecodable twice":         {"[]", wrapped(envelope, 2)},
		"truncated original":        {"[]", strings.Split(wrapped(envelope, 1), "Order")[0]},
		"undecodable JSON message":  {"[]", symfony.UndecodedJSON(id)},
	} {
		ids, unreadable := identify(message[0], message[1])
		must.EqualList(t, ids, []string{id}, name)
		must.Equal(t, unreadable, false, name)
	}
}

func TestIdentify_DistinguishesAbsentFromUnreadableID(t *testing.T) {
	withoutID := strings.ReplaceAll(envelope, "MessageIdStamp", "SomeOtherStamp")
	allTypes := strings.Replace(withoutID, `s:3:"a'b";`,
		`a:6:{i:0;N;i:1;b:1;i:2;d:0.5;i:3;r:2;i:4;E:3:"A:B";i:5;C:1:"A":2:{}}}}`, 1)
	for name, test := range map[string]struct {
		headers, body string
		unreadable    bool
	}{
		"PHP envelope from before Symfony 8.2": {"[]", symfony.AddSlashes(withoutID), false},
		"all PHP types":                        {"[]", symfony.AddSlashes(allTypes), false},
		"JSON with a similar stamp":            {`{"X-Message-Stamp-A\\TransportMessageIdStamp":"[{\"id\":7}]"}`, "{}", false},
		"truncated message":                    {"[]", withoutID[:len(withoutID)-1], false},
		"truncated stamps":                     {"[]", strings.Split(withoutID, id)[0], true},
		"truncated class":                      {"[]", strings.Split(withoutID, "Order")[0], true},
		"truncated headers":                    {`{"X-Message-Stamp-A\\DelayStamp":"[]","X-Mess`, "{}", true},
		"wrapper named in the payload":         {"[]", strings.Replace(withoutID, `3:"a'b`, `31:"`+wrapperSuffix, 1), false},
		"too many wrappers":                    {"[]", wrapped(envelope, maxWrappers+1), true},
		"truncated id":                         {"[]", envelope[:strings.Index(envelope, id)+9], true},
		"wrong length":                         {"[]", strings.Replace(envelope, "s:32:", "s:99999:", 1), true},
		"stamp in XML":                         {`{"X-Message-Stamp-A\\MessageIdStamp":"<id>a</id>"}`, "", true},
		"custom serializer":                    {`{"type":"order"}`, `{"id":5}`, true},
		"opaque reference":                     {"[]", "order-5", true},
		"claim check":                          {`{"X-Message-Stamp-A\\ClaimCheckStamp":"[{}]"}`, "{}", true},
		"undecodable opaque message":           {"[]", symfony.Undecoded("opaque"), true},
		"id header with an object":             {`{"message_id":{"a":"b"}}`, "{}", true},
		"id with a NUL":                        {`{"message_id":"a\u0000b"}`, "{}", true},
	} {
		ids, unreadable := identify(test.headers, test.body)
		must.EqualList(t, ids, nil, name)
		must.Equal(t, unreadable, test.unreadable, name)
	}
}

func TestIdentifyEntry_UnwrapsRedisEntry(t *testing.T) {
	entry := symfony.Entry(symfony.PHP(id))
	for _, value := range []string{entry, "s:" + strconv.Itoa(len(entry)) + `:"` + entry + `";`} {
		must.EqualList(t, readEntry(value).ids, []string{id})
	}
}

func FuzzIdentify(f *testing.F) {
	f.Add([]byte(`{"message_id":"a"}`), []byte(envelope))
	f.Fuzz(func(t *testing.T, headers, body []byte) {
		ids, _ := identify(string(headers), string(body))
		for _, found := range ids {
			if found == "" || len(found) > maxIDBytes {
				t.Errorf("id %q", found)
			}
		}
	})
}
