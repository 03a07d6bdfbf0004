package messenger

import (
	"encoding/base64"
	"net/url"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/messaginginbox/operator/internal/broker/dsn"
)

// workedOut are the processors whose result follows from the variable alone.
var workedOut = map[string]bool{
	"base64": true, "bool": true, "csv": true, "default": true, "float": true, "int": true, "json": true, "key": true, "not": true,
	"query_string": true, "resolve": true, "string": true, "trim": true, "url": true, "urlencode": true,
}

// opaqueProcessor is the first processor of a chain that is not worked out here; "" when all are.
func opaqueProcessor(expression string) string {
	chain := strings.Split(expression, ":")
	for i := 0; i < len(chain)-1; i++ {
		if !workedOut[chain[i]] {
			return chain[i]
		}
		if chain[i] == "default" || chain[i] == "key" {
			i++ // a parameter, or a key
		}
	}
	return ""
}

// process evaluates a processor that is a pure function. The refusal says why PHP would stop
// with an error; it does not hold the text.
func process(processor string, value *Value, text string, at Position) (result *Value, found finding, refusal string) {
	scalar := func(kind Kind, text string) (*Value, finding, string) {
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
		return nil, opaque, "is a list or map, which " + processor + ": cannot take"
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
			return nil, opaque, "" // bytes, which no text of a configuration is
		}
		return scalar(Text, decoded)
	case "int", "float":
		number, ok := dsn.ParseNumber(text)
		switch {
		case value.Kind == Null:
			number = 0
		case !ok:
			return nil, opaque, "is not a number, as " + processor + ": asks for"
		}
		result, found, refusal = scalar(Number, numberText(processor, text, number))
		result.fraction = processor == "float"
		return result, found, refusal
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

// decodeBase64 passes over what is not base64, as PHP does.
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
