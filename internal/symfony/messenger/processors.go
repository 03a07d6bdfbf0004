package messenger

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/messaginginbox/operator/internal/broker/dsn"
)

// supportedProcessors is the set of processors that can be evaluated without the application.
var supportedProcessors = map[string]bool{
	"base64": true, "bool": true, "csv": true, "default": true, "float": true, "int": true, "json": true, "key": true,
	"not": true, "query_string": true, "resolve": true, "string": true, "trim": true, "url": true, "urlencode": true,
}

// opaqueProcessor returns the first unsupported processor of a chain, or "".
func opaqueProcessor(expression string) string {
	chain := strings.Split(expression, ":")
	for i := 0; i < len(chain)-1; i++ {
		if !supportedProcessors[chain[i]] {
			return chain[i]
		}
		if chain[i] == "default" || chain[i] == "key" {
			i++ // skip the processor's argument
		}
	}
	return ""
}

// process evaluates a processor that is a pure function. If PHP would throw, problem explains why,
// without quoting the value.
func process(processor string, value *Value, text string, at Position) (result *Value, found resolution, problem string) {
	scalar := func(kind Kind, text string) (*Value, resolution, string) {
		return &Value{Kind: kind, Text: literal(text), At: at, size: 1}, known, ""
	}
	switch value.Kind {
	case Null:
		switch processor {
		case "string", "bool", "not", "int", "float":
			text = ""
		default:
			return value, known, ""
		}
	case List, Map:
		if processor == "shuffle" {
			return nil, opaque, ""
		}
		return nil, opaque, "is a list or map, but the " + processor + " processor needs a scalar"
	}
	text = asText(&Value{Kind: value.Kind, Text: literal(text)}).text
	switch processor {
	case "string":
		return scalar(Text, text)
	case "trim":
		return scalar(Text, strings.Trim(text, " \t\n\r\x00\x0B"))
	case "urlencode":
		return scalar(Text, strings.ReplaceAll(url.QueryEscape(text), "+", "%20"))
	case "base64":
		decoded := decodeBase64(text)
		if !utf8.ValidString(decoded) {
			return nil, opaque, "" // binary data is not supported
		}
		return scalar(Text, decoded)
	case "int", "float":
		number, ok := dsn.ParseNumber(text)
		switch {
		case value.Kind == Null:
			number = 0
		case !ok:
			return nil, opaque, "is not a number, which the " + processor + " processor needs"
		}
		result, found, problem = scalar(Number, numberText(processor, text, number))
		result.isFloat = processor == "float"
		return result, found, problem
	case "bool", "not":
		return scalar(Bool, strconv.FormatBool(dsn.IsTrue(text) != (processor == "not")))
	case "json":
		return processJSON(text, at)
	case "url":
		return processURL(text, at)
	case "query_string":
		return processQuery(text, at), known, ""
	case "csv":
		return processCSV(text, at), known, ""
	}
	return nil, opaque, ""
}

func numberText(processor, text string, number float64) string {
	if processor == "float" {
		return strconv.FormatFloat(number, 'f', -1, 64)
	}
	if whole, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64); err == nil {
		return strconv.FormatInt(whole, 10)
	}
	return strconv.FormatInt(int64(number), 10)
}

// decodeBase64 decodes text, skipping invalid characters as PHP does.
func decodeBase64(text string) string {
	kept := strings.Map(func(r rune) rune {
		switch {
		case r == '-':
			return '+'
		case r == '_':
			return '/'
		case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9', r == '+', r == '/':
			return r
		}
		return -1
	}, text)
	if len(kept)%4 == 1 {
		kept = kept[:len(kept)-1]
	}
	decoded, err := base64.RawStdEncoding.DecodeString(kept)
	if err != nil {
		return ""
	}
	return string(decoded)
}

func textValue(text string, at Position) *Value {
	return &Value{Kind: Text, Text: literal(text), At: at, size: 1}
}

func (v *Value) put(key string, value *Value) {
	for i := range v.Entries {
		if v.Entries[i].Key == key {
			v.Entries[i].Value = value
			return
		}
	}
	v.Entries = append(v.Entries, Entry{Key: key, At: v.At, Value: value})
}

func numbered(items []*Value) []Entry {
	entries := make([]Entry, 0, len(items))
	for i, item := range items {
		entries = append(entries, Entry{Key: strconv.Itoa(i), At: item.At, Value: item})
	}
	return entries
}

// processJSON implements the json: processor, which accepts an array, an object or null.
func processJSON(text string, at Position) (*Value, resolution, string) {
	decoder := json.NewDecoder(bytes.NewReader([]byte(text)))
	decoder.UseNumber()
	value, err := readJSON(decoder, at, 0)
	if err == nil {
		if _, more := decoder.Token(); !errors.Is(more, io.EOF) {
			err = errors.New("more than one value")
		}
	}
	switch {
	case err != nil:
		return nil, opaque, "is not valid JSON"
	case value.Kind != List && value.Kind != Map && value.Kind != Null:
		return nil, opaque, "is " + value.Kind.String() + ", but the json processor needs a list, a map or null"
	}
	if value.measure(); value.size > maxValues {
		return nil, opaque, "contains too many values"
	}
	return value, known, ""
}

func readJSON(decoder *json.Decoder, at Position, depth int) (*Value, error) {
	token, err := decoder.Token()
	if err != nil || depth > maxDepth {
		return nil, errors.Join(err, errors.New("not a value"))
	}
	value := &Value{At: at, size: 1}
	switch token := token.(type) {
	case bool:
		value.Kind, value.Text = Bool, literal(strconv.FormatBool(token))
	case json.Number:
		value.Kind, value.Text = Number, literal(token.String())
		_, err := token.Int64()
		value.isFloat = err != nil
	case string:
		value.Kind, value.Text = Text, literal(token)
	case json.Delim:
		value.Kind = List
		if token == '{' {
			value.Kind = Map
		}
		if err := value.readChildren(decoder, depth); err != nil {
			return nil, err
		}
	}
	return value, nil
}

// readChildren reads a list or map up to its closing bracket.
func (v *Value) readChildren(decoder *json.Decoder, depth int) error {
	for decoder.More() {
		key := ""
		if v.Kind == Map {
			name, err := decoder.Token()
			if err != nil {
				return fmt.Errorf("reading a key: %w", err)
			}
			key, _ = name.(string)
		}
		child, err := readJSON(decoder, v.At, depth+1)
		if err != nil {
			return err
		}
		if v.Kind == List {
			v.Items = append(v.Items, child)
		} else {
			v.Entries = append(v.Entries, Entry{Key: key, At: v.At, Value: child})
		}
	}
	if _, err := decoder.Token(); err != nil {
		return fmt.Errorf("reading a closing bracket: %w", err)
	}
	v.deduplicateKeys()
	return nil
}

// deduplicateKeys keeps the last value of a duplicate key, at the index of its first occurrence.
func (v *Value) deduplicateKeys() {
	index := map[string]int{}
	kept := v.Entries[:0]
	for _, entry := range v.Entries {
		if i, repeated := index[entry.Key]; repeated {
			kept[i].Value = entry.Value
			continue
		}
		index[entry.Key] = len(kept)
		kept = append(kept, entry)
	}
	v.Entries = kept
}

// processURL implements the url: processor. Absent parts are null, except the path, which is "".
func processURL(text string, at Position) (*Value, resolution, string) {
	const problem = "is not a URL with a scheme and a host"
	parsed, err := url.Parse(text)
	if err != nil || parsed.Scheme == "" || parsed.Hostname() == "" {
		return nil, opaque, problem
	}
	result := &Value{Kind: Map, At: at}
	null := &Value{At: at, size: 1}
	orNull := func(text string, set bool) *Value {
		if !set {
			return null
		}
		return textValue(text, at)
	}
	scheme, _, _ := strings.Cut(text, ":") // url.Parse would lowercase it
	result.put("scheme", textValue(scheme, at))
	host := parsed.Hostname()
	if strings.HasPrefix(parsed.Host, "[") {
		host = "[" + host + "]"
	}
	result.put("host", textValue(host, at))
	port := null
	if number, err := strconv.ParseUint(parsed.Port(), 10, 16); err == nil {
		port = &Value{Kind: Number, Text: literal(strconv.FormatUint(number, 10)), At: at, size: 1}
	} else if parsed.Port() != "" {
		return nil, opaque, problem
	}
	result.put("port", port)
	password, hasPassword := parsed.User.Password()
	result.put("user", orNull(parsed.User.Username(), parsed.User != nil))
	result.put("pass", orNull(password, hasPassword))
	result.put("path", textValue(strings.TrimPrefix(parsed.EscapedPath(), "/"), at))
	result.put("query", orNull(parsed.RawQuery, parsed.RawQuery != "" || parsed.ForceQuery))
	result.put("fragment", orNull(parsed.EscapedFragment(), strings.Contains(text, "#")))
	result.measure()
	return result, known, ""
}

// processQuery implements the query_string: processor (PHP's parse_str) for a URL or a bare query.
func processQuery(text string, at Position) *Value {
	query := text
	before, _, _ := strings.Cut(text, "#")
	if _, of, isURL := strings.Cut(before, "?"); isURL && of != "" {
		query = of
	}
	result := &Value{Kind: Map, At: at}
	for part := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(part, "=")
		name = strings.TrimLeft(unescapePlus(name), " ")
		if name == "" || name[0] == '[' || len(result.Entries) > maxProcessors*maxProcessors {
			continue
		}
		base, keys := queryKeys(name)
		putNested(result, append([]string{base}, keys...), textValue(unescapePlus(value), at))
	}
	result.measure()
	return result
}

func unescapePlus(text string) string {
	if unescaped, err := url.QueryUnescape(text); err == nil {
		return unescaped
	}
	return strings.ReplaceAll(text, "+", " ")
}

// queryKeys splits a[b][] into a name and keys. PHP replaces dots and spaces in the name with
// underscores.
func queryKeys(name string) (string, []string) {
	base, rest, _ := strings.Cut(name, "[")
	base = strings.NewReplacer(".", "_", " ", "_").Replace(base)
	var keys []string
	rest = "[" + rest
	for len(keys) < maxProcessors && strings.HasPrefix(rest, "[") {
		key, after, closed := strings.Cut(rest[1:], "]")
		if !closed {
			break
		}
		keys = append(keys, key)
		rest = after
	}
	if len(keys) == 0 && strings.Contains(name, "[") {
		return strings.NewReplacer(".", "_", " ", "_", "[", "_").Replace(name), nil
	}
	return base, keys
}

// putNested puts a value under a path of keys; an empty key is the next free index.
func putNested(into *Value, path []string, value *Value) {
	key := path[0]
	if key == "" {
		next := 0
		for _, entry := range into.Entries {
			if index, err := strconv.Atoi(entry.Key); err == nil && index >= next {
				next = index + 1
			}
		}
		key = strconv.Itoa(next)
	}
	if len(path) == 1 {
		into.put(key, value)
		return
	}
	child := into.Get(key)
	if child == nil || child.Kind != Map {
		child = &Value{Kind: Map, At: into.At}
		into.put(key, child)
	}
	putNested(child, path[1:], value)
	child.measure()
}

// processCSV implements the csv: processor, which parses one record with optional double quotes.
func processCSV(text string, at Position) *Value {
	result := &Value{Kind: List, At: at}
	if text == "" {
		result.measure()
		return result
	}
	for rest, more := text, true; more; {
		var field string
		field, rest, more = csvField(rest)
		result.Items = append(result.Items, textValue(field, at))
	}
	result.measure()
	return result
}

func csvField(text string) (field, rest string, more bool) {
	start := strings.TrimLeft(text, " \t")
	if !strings.HasPrefix(start, `"`) {
		field, rest, more = strings.Cut(text, ",")
		return field, rest, more
	}
	var quoted strings.Builder
	for rest = start[1:]; ; {
		before, after, closed := strings.Cut(rest, `"`)
		quoted.WriteString(before)
		if !closed {
			return quoted.String(), "", false
		}
		rest = after
		if !strings.HasPrefix(rest, `"`) {
			break
		}
		quoted.WriteByte('"')
		rest = rest[1:]
	}
	outside, rest, more := strings.Cut(rest, ",")
	return quoted.String() + outside, rest, more
}
