package postgres

import (
	"slices"
	"strings"
	"sync/atomic"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/egress"
)

// maxIdentifier is the maximum length of a PostgreSQL identifier, in bytes.
const maxIdentifier = 63

// showRowData is false in the manager and its Jobs, whose errors reach the status, events and logs.
var showRowData atomic.Bool

// ShowRowData makes this process show the server's messages that can contain row data. Only the CLI
// calls it, because its user holds the database's credentials.
func ShowRowData() { showRowData.Store(true) }

// showsMessage reports whether the message of an error with this SQLSTATE may be shown after login.
func showsMessage(code string) bool {
	if !isState(code) {
		return false
	}
	switch code[:2] {
	case "08", "28": // connection and authorization errors, which a pooler can also relay after login
		return false
	case "22", "P0": // data exceptions and PL/pgSQL's RAISE
		return showRowData.Load()
	default:
		return true
	}
}

// redactErrorResponse decodes the body of an ErrorResponse and returns the whole message, redacted.
func redactErrorResponse(body []byte, loggedIn bool) ([]byte, error) {
	var received pgproto3.ErrorResponse
	if err := received.Decode(body); err != nil {
		return nil, egress.WrongProtocol("PostgreSQL")
	}
	clean := redactError(pgconn.ErrorResponseToPgError(&received), loggedIn)
	return (&pgproto3.ErrorResponse{
		Severity: clean.Severity, SeverityUnlocalized: clean.SeverityUnlocalized, Code: clean.Code,
		Message: clean.Message, Routine: clean.Routine, ConstraintName: clean.ConstraintName,
	}).Encode(nil)
}

// redactError keeps only the SQLSTATE, severity, constraint name and primary message. The other
// fields, such as Detail, can quote rows. A withheld message is reduced to its known phrases.
//
// It does not search for the password: if that is a common word, its absence from a well-known
// message would reveal it.
func redactError(e *pgconn.PgError, loggedIn bool) *pgconn.PgError {
	clean := &pgconn.PgError{Message: knownPhrases(e)}
	if loggedIn && showsMessage(e.Code) {
		clean.Message = display.Printable(e.Message)
	}
	if isState(e.Code) {
		clean.Code = e.Code
	}
	for _, severity := range []string{"ERROR", "FATAL", "PANIC"} {
		if strings.EqualFold(severity, e.SeverityUnlocalized) || strings.EqualFold(severity, e.Severity) {
			clean.Severity = severity
			clean.SeverityUnlocalized = severity
		}
	}
	if loggedIn && len(e.ConstraintName) <= maxIdentifier {
		clean.ConstraintName = display.Printable(e.ConstraintName) // catalog names are not secret
	}
	if e.Routine == rlsRoutine {
		clean.Routine = rlsRoutine
	}
	return clean
}

// knownPhrases returns the fragments of the error's message that lookupState or
// refusesStartupParameter matches.
func knownPhrases(e *pgconn.PgError) string {
	var phrases []string
	switch e.Code {
	case "28000":
		phrases = []string{"no encryption", "SSL off"}
	case "08P01":
		for _, state := range poolerStates {
			phrases = append(phrases, state.text)
		}
	}
	for _, refusal := range refusals {
		if refusal.code == e.Code {
			phrases = append(phrases, refusal.text)
		}
	}
	phrases = append(phrases, featureNotSupported)
	phrases = slices.DeleteFunc(phrases, func(phrase string) bool { return !strings.Contains(e.Message, phrase) })
	return strings.Join(phrases, "; ")
}

// isState reports whether code is a well-formed SQLSTATE.
func isState(code string) bool {
	const alphabet = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	return len(code) == 5 && strings.Trim(code, alphabet) == ""
}
