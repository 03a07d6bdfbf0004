package symfony

import (
	_ "embed" // for the reference rows
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"
)

// referenceRows were written by development commits of Symfony 8.2 (the inbox and the JSON, interop,
// signing and claim-check serializers), with PhpSerializer of 8.1 and the Doctrine transport of 7.2.
// The last two are from 7.4, with a stand-in for the inbox.
//
//go:embed testdata/envelopes.jsonl
var referenceRows string

// Values of Row.Want.
const (
	WantID         = "id"
	WantNoID       = "no id"
	WantUnreadable = "unreadable"
)

// Row is a row of messenger_messages as Symfony wrote it.
type Row struct {
	Name string `json:"name"`
	// Want is the correct reading: WantID, WantNoID or WantUnreadable.
	Want string `json:"want"`
	// ID is the id that Symfony gave the message, even if the row does not reveal it.
	ID      string `json:"id"`
	Headers string `json:"headers"`
	Body    string `json:"body"`
}

// Rows returns the reference rows. They do not include LargeMail.
func Rows() []Row {
	var rows []Row
	for line := range strings.Lines(referenceRows) {
		var row Row
		if err := json.Unmarshal([]byte(line), &row); err != nil {
			panic(err)
		}
		rows = append(rows, row)
	}
	return rows
}

// RowNamed returns one of Rows. It panics if there is no such row.
func RowNamed(name string) Row {
	rows := Rows()
	return rows[slices.IndexFunc(rows, func(row Row) bool { return row.Name == name })]
}

// LargeMail returns a failed mail from before identity_stamps, with an attachment of 800 kB. Its
// encoded body exceeds 1 MiB.
func LargeMail() Row {
	row := RowNamed("no-id-mail")
	escaped, err := base64.StdEncoding.DecodeString(row.Body)
	if err != nil {
		panic(err)
	}
	// The original attachment has 38 bytes.
	padding := strings.Repeat("\xff", 800_000-38)
	enlarged := strings.Replace(string(escaped), `s:38:\"%PDF`, `s:800000:\"%PDF`+padding, 1)
	row.Name, row.Body = "no-id-large-mail", base64.StdEncoding.EncodeToString([]byte(enlarged))
	return row
}
