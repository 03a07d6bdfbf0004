package database

import (
	"errors"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/messaginginbox/operator/internal/boundary"
)

// maxIdentifier is how long a name of PostgreSQL can be, in bytes.
const maxIdentifier = 63

// cleanedMessage makes an ErrorResponse from the body of another one, with what cleaned keeps.
func cleanedMessage(body []byte) ([]byte, error) {
	var arrived pgproto3.ErrorResponse
	if err := arrived.Decode(body); err != nil {
		return nil, boundary.WrongProtocol("PostgreSQL")
	}
	clean := cleaned(pgconn.ErrorResponseToPgError(&arrived))
	return (&pgproto3.ErrorResponse{
		Severity: clean.Severity, SeverityUnlocalized: clean.SeverityUnlocalized, Code: clean.Code, Message: clean.Message, Routine: clean.Routine, ConstraintName: clean.ConstraintName,
	}).Encode(nil)
}

// cleaned keeps the SQLSTATE, the severity, the name of a constraint, and of the message only
// the known words and the phrases by which errors are distinguished.
func cleaned(e *pgconn.PgError) *pgconn.PgError {
	clean := &pgconn.PgError{Message: knownWords(e.Message)}
	if isState(e.Code) {
		clean.Code = e.Code
	}
	for _, severity := range []string{"ERROR", "FATAL", "PANIC"} {
		if strings.EqualFold(severity, e.SeverityUnlocalized) || strings.EqualFold(severity, e.Severity) {
			clean.Severity, clean.SeverityUnlocalized = severity, severity
		}
	}
	if len(e.ConstraintName) <= maxIdentifier {
		clean.ConstraintName = boundary.Printable(e.ConstraintName) // a name from the catalogue, like others that are shown
	}
	if e.Routine == refusesToFilter {
		clean.Routine = refusesToFilter
	}
	clean.Message += knownPhrases(clean.Message, e.Message)
	return clean
}

// knownPhrases are the phrases of the text that shown does not contain.
func knownPhrases(shown, text string) string {
	var known string
	for _, phrase := range phrases() {
		if strings.Contains(text, phrase) && !strings.Contains(shown, phrase) {
			known += "; " + phrase
		}
	}
	return known
}

// phrases are the texts of servers by which meaning distinguishes errors.
func phrases() []string {
	all := []string{"no encryption", "SSL off", affectedByPolicy}
	for _, state := range poolerStates {
		all = append(all, state.text)
	}
	for _, refusal := range refusals {
		all = append(all, refusal.text)
	}
	return all
}

// isState says whether the text has the form of a SQLSTATE. Any other text is not a code.
func isState(code string) bool {
	if len(code) != 5 {
		return false
	}
	return strings.IndexFunc(code, func(r rune) bool { return (r < '0' || r > '9') && (r < 'A' || r > 'Z') }) < 0
}

// classifyLogin says why no session was opened. It repeats none of the server's words, because
// the server or the pooler already knows the credentials. The SQLSTATE gives the cause.
func classifyLogin(err error) Failure {
	var server *pgconn.PgError
	failure := classify(err)
	switch {
	case errors.As(err, &server):
		failure = meaning(server)
		if isState(server.Code) {
			failure.Message += " (SQLSTATE " + server.Code + ")"
		}
	case strings.HasPrefix(failure.Message, unexpected):
		failure.Message = unexpected + knownWords(err.Error())
	}
	return failure
}
