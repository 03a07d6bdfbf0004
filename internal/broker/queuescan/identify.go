package queuescan

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	// stampHeader prefixes the class of a stamp in the headers of Symfony's JSON serializer.
	stampHeader = "X-Message-Stamp-"
	// claimTypeHeader names the class of a message that a claim check stores elsewhere.
	claimTypeHeader = "X-Symfony-Messenger-Claim-Check-Type"

	idStamp      = `Symfony\Component\Messenger\Stamp\MessageIdStamp`
	failureStamp = `Symfony\Component\Messenger\Stamp\SentToFailureTransportStamp`
	// idStampSuffix also matches an application's own id stamp. The leading backslash keeps it from
	// matching TransportMessageIdStamp.
	idStampSuffix = `\MessageIdStamp`
	// wrapperSuffix ends the class of the message in which Symfony wraps one that it cannot decode.
	wrapperSuffix = `\MessageDecodingFailedException`
	// envelopeStart begins an envelope that PHP serialized, and base64Start is its start in base64.
	envelopeStart = `O:36:"Symfony\Component\Messenger\Envelope":`
	base64Start   = "TzozNj"

	// maxIDBytes is the size limit of a PostgreSQL btree index entry. Longer strings are not
	// considered as ids, because the inbox table indexes its ids.
	maxIDBytes = 2704
	// maxIDs limits the number of candidate ids of one message.
	maxIDs = 64
	// maxWrappers limits how many nested wrappers are opened.
	maxWrappers = 8
)

// claimCheck matches the name of a header or class that refers to an envelope stored elsewhere.
var claimCheck = regexp.MustCompile(`[Cc]laim[-_]?[Cc]heck`)

// reading holds the facts that were read from a stored message, which may be truncated. It follows the
// structure of the envelope, so text in a payload or in a nested envelope is never taken for a stamp.
type reading struct {
	// ids are the candidates. A wrong one only keeps an unrelated inbox record longer.
	ids []string
	// id is the value of the latest of Symfony's id stamps, and hasIDStamp reports that the whole list
	// of these stamps was read.
	id         string
	hasIDStamp bool
	// allStamps reports that every stamp was seen.
	allStamps bool
	// hidden reports that an id may exist despite allStamps: in a stamp that yields no candidate,
	// behind a claim check or in a wrapped message.
	hidden bool

	class           string
	failedIn        string
	hasFailureStamp bool
	failedElsewhere bool
}

// read reads a message as Symfony's PHP, JSON or interop serializer stores it.
func read(headers, body []byte) *reading {
	r := &reading{}
	r.readHeaders(headers)
	r.readBody(body, 0)
	return r
}

// unreadable reports whether the message may have an id that is not among the candidates.
func (r *reading) unreadable() bool {
	if len(r.ids) == 0 {
		return !r.sawEverything()
	}
	return len(r.ids) > maxIDs
}

// sawEverything reports whether every place that can hold an id was read.
func (r *reading) sawEverything() bool {
	return r.allStamps && !r.hidden
}

// conclusive reports whether the rest of a truncated message is irrelevant to renewal.
func (r *reading) conclusive() bool {
	return r.hasIDStamp || r.sawEverything()
}

// fill copies the result to m.
func (r *reading) fill(m *Message, details bool) {
	m.IDs = r.ids[:min(len(r.ids), maxIDs)]
	m.Unreadable = r.unreadable()
	if !details {
		return
	}
	m.ID = r.id
	m.Class = r.class
	m.FailedIn = r.failedIn
	m.FailedElsewhere = r.failedElsewhere
	if !r.hasIDStamp {
		m.ID = only(r.ids)
	}
}

// only returns the single element of ids, or "".
func only(ids []string) string {
	if len(ids) != 1 {
		return ""
	}
	return ids[0]
}

func (r *reading) addIDs(ids []string) {
	r.hidden = r.hidden || len(ids) == 0
	for _, id := range ids {
		r.ids = appendID(r.ids, id)
	}
}

// addIDStamps adds the candidates of each id stamp of one class, oldest stamp first.
func (r *reading) addIDStamps(class string, stamps [][]string) {
	r.addIDs(slices.Concat(stamps...))
	if class == idStamp && len(stamps) > 0 {
		r.id = only(stamps[len(stamps)-1])
		r.hasIDStamp = true
	}
}

// addFailure adds the transport of the next failure stamp, which is "" if the stamp is unreadable.
func (r *reading) addFailure(transport string) {
	if r.hasFailureStamp && transport != r.failedIn {
		r.failedElsewhere = true
	}
	r.failedIn = transport
	r.hasFailureStamp = true
}

// checkName records whether the name of a header or class indicates a claim check.
func (r *reading) checkName(name string) {
	// The substring search is much faster than the regular expression.
	if strings.Contains(name, "laim") && claimCheck.MatchString(name) {
		r.hidden = true
	}
}

// readHeaders reads a JSON object of headers, as far as it is well-formed.
func (r *reading) readHeaders(headers []byte) {
	if !bytes.HasPrefix(headers, []byte("{")) {
		return
	}
	decoder := json.NewDecoder(bytes.NewReader(headers))
	_, _ = decoder.Token() // the opening brace
	for {
		token, err := decoder.Token()
		if token == json.Delim('}') {
			return
		}
		var raw json.RawMessage
		if err != nil || decoder.Decode(&raw) != nil {
			r.hidden = true
			return
		}
		var value string
		if json.Unmarshal(raw, &value) != nil {
			var number json.Number
			_ = json.Unmarshal(raw, &number) // a value of another type stays empty
			value = number.String()
		}
		name, _ := token.(string)
		r.readHeader(name, value)
	}
}

func (r *reading) readHeader(name, value string) {
	r.checkName(name)
	class, isStamp := strings.CutPrefix(name, stampHeader)
	r.allStamps = r.allStamps || isStamp // A serializer that writes one stamp as a header writes all.
	switch {
	case name == "message_id":
		r.addIDs(appendID(nil, value))
	case name == "type", name == claimTypeHeader:
		r.class = value
		r.checkName(value)
		r.hidden = r.hidden || strings.HasSuffix(value, wrapperSuffix)
	case isStamp && strings.HasSuffix(`\`+class, idStampSuffix):
		var stamps [][]string
		for _, stamp := range jsonList(value) {
			stamps = append(stamps, appendJSON(nil, stamp))
		}
		r.addIDStamps(class, stamps)
	case isStamp && class == failureStamp:
		stamps := jsonList(value)
		for _, stamp := range stamps {
			r.addFailure(onlyString(stamp))
		}
		if len(stamps) == 0 {
			r.addFailure("")
		}
	}
}

// onlyString returns the single string property of a JSON object, or "". It ignores the key, which
// depends on the serializer's name converter.
func onlyString(object []byte) string {
	var properties map[string]any
	_ = json.Unmarshal(object, &properties) // another format yields no property
	var texts []string
	for _, value := range properties {
		if text, ok := value.(string); ok {
			texts = append(texts, text)
		}
	}
	return only(texts)
}

// jsonList returns the elements of a JSON array, or nil if the text is not an array or is too long.
func jsonList(text string) (list []json.RawMessage) {
	if len(text) > maxIDs*maxIDBytes || json.Unmarshal([]byte(text), &list) != nil {
		return nil
	}
	return list
}

// appendJSON appends all strings and numbers of a JSON value, because the stamp's property can
// have any name and can be an object.
func appendJSON(ids []string, encoded []byte) []string {
	decoder := json.NewDecoder(bytes.NewReader(encoded))
	decoder.UseNumber()
	var value any
	if decoder.Decode(&value) != nil {
		return ids
	}
	return appendScalars(ids, value)
}

func appendScalars(ids []string, value any) []string {
	switch value := value.(type) {
	case string:
		ids = appendID(ids, value)
	case json.Number:
		ids = appendID(ids, value.String())
	case []any:
		for _, inner := range value {
			ids = appendScalars(ids, inner)
		}
	case map[string]any:
		for _, inner := range value {
			ids = appendScalars(ids, inner)
		}
	}
	return ids
}

// readBody reads the body of Symfony's PhpSerializer, which adds slashes to the serialized envelope
// and applies base64 if the result is not UTF-8. depth is the number of enclosing wrappers.
func (r *reading) readBody(body []byte, depth int) {
	if bytes.HasPrefix(body, []byte(base64Start)) {
		body, _ = base64.StdEncoding.AppendDecode(nil, body) // a truncated body yields its start
	}
	if !bytes.HasPrefix(body, []byte("O:")) {
		return
	}
	if !bytes.HasPrefix(body, []byte(envelopeStart)) {
		body = stripSlashes(body)
	}
	p := &phpParser{rest: body}
	if !p.skip(envelopeStart) {
		return
	}
	r.allStamps = false
	var hasStamps, hasClass bool
	p.each(func(key []byte) bool {
		switch propertyName(key) {
		case "stamps":
			hasStamps = p.skip("a:") && p.each(func(class []byte) bool { return r.readStamps(p, string(class)) })
			return hasStamps
		case "message":
			hasClass = r.readMessage(p, depth)
			return false // Symfony serializes the stamps first.
		}
		return p.value(0, ignore)
	})
	r.allStamps = hasStamps && hasClass
}

// readStamps consumes the list of the stamps of one class.
func (r *reading) readStamps(p *phpParser, class string) bool {
	r.checkName(class)
	switch {
	case strings.HasSuffix(class, idStampSuffix):
		var stamps [][]string
		ok := p.skip("a:") && p.each(func([]byte) bool {
			var ids []string
			ok := p.value(0, func(id []byte) { ids = appendID(ids, string(id)) })
			stamps = append(stamps, ids)
			return ok && len(stamps) <= maxIDs
		})
		if ok {
			r.addIDStamps(class, stamps)
		}
		return ok
	case class == failureStamp:
		ok := p.skip("a:") && p.each(func([]byte) bool {
			r.addFailure(p.stringProperty("originalReceiverName"))
			return p.value(0, ignore)
		})
		if !ok {
			r.addFailure("")
		}
		return ok
	}
	return p.value(0, ignore)
}

// readMessage reads the class of the envelope's message, and the original if the message is a wrapper.
// It reports whether the class was found.
func (r *reading) readMessage(p *phpParser, depth int) bool {
	class, ok := p.class()
	if !ok {
		return false
	}
	r.class = class
	r.checkName(class)
	if !strings.HasSuffix(class, "Exception") { // A subclass of the wrapper can have another name.
		return true
	}
	wraps := false
	complete := p.each(func(key []byte) bool {
		wraps = propertyName(key) == "encodedEnvelope"
		return !wraps && p.value(0, ignore)
	})
	if wraps && depth < maxWrappers {
		r.merge(readOriginal(p, depth+1))
	} else if !complete || strings.HasSuffix(class, wrapperSuffix) {
		r.hidden = true
	}
	return true
}

// readOriginal reads the array of body and headers that a wrapper keeps of the original message.
func readOriginal(p *phpParser, depth int) *reading {
	r := &reading{}
	var body []byte
	if !p.skip("a:") {
		return r
	}
	p.each(func(key []byte) (ok bool) {
		switch string(key) {
		case "body":
			body, ok = p.strOrStart()
			return ok
		case "headers":
			ok = p.skip("a:") && p.each(func(name []byte) bool {
				var value []byte
				valid := p.value(0, func(scalar []byte) { value = scalar })
				if valid {
					r.readHeader(string(name), string(value))
				}
				return valid
			})
			r.hidden = r.hidden || !ok
			return ok
		}
		return p.value(0, ignore)
	})
	r.readBody(body, depth)
	return r
}

// merge adds the reading of the original to that of its wrapper, whose stamps are newer.
func (r *reading) merge(original *reading) {
	for _, id := range original.ids {
		r.ids = appendID(r.ids, id)
	}
	if r.id != "" && original.id != "" && r.id != original.id {
		r.id = "" // ambiguous
	} else {
		r.id = cmp.Or(original.id, r.id)
	}
	r.hasIDStamp = r.hasIDStamp || original.hasIDStamp
	r.hidden = r.hidden || !original.sawEverything()
	r.class = original.class
	if r.hasFailureStamp {
		original.addFailure(r.failedIn)
	}
	r.failedIn = original.failedIn
	r.hasFailureStamp = original.hasFailureStamp
	r.failedElsewhere = r.failedElsewhere || original.failedElsewhere
}

// isStorable reports whether a record can have this id.
func isStorable(id string) bool {
	if id == "" || len(id) > maxIDBytes {
		return false
	}
	return utf8.ValidString(id) && !strings.ContainsRune(id, 0)
}

// appendID ignores duplicates and text that no record can have as its id.
func appendID(ids []string, id string) []string {
	if !isStorable(id) || len(ids) > maxIDs || slices.Contains(ids, id) {
		return ids
	}
	return append(ids, id)
}
