package database

import (
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/messaginginbox/operator/internal/boundary"
)

// classifyAnswer classifies the errors with which the operator itself ended or refused an
// exchange.
func classifyAnswer(err error) (Failure, bool) {
	var (
		answer  *boundary.ResponseError
		refused *boundary.RefusedError
		path    *SearchPathError
		scan    pgx.ScanArgError
	)
	switch {
	case errors.As(err, &path):
		return Failure{WaitingOnUser, ReasonUnsafeSearchPath, path.Error()}, true
	case errors.As(err, &refused):
		return Failure{WaitingOnUser, ReasonAddressNotAllowed, refused.Error()}, true
	case errors.As(err, &answer) && answer.Slow:
		return Failure{Transient, ReasonUnreachable, answer.Problem}, true
	case errors.As(err, &answer):
		return Failure{WaitingOnUser, ReasonProtocolViolation, answer.Problem}, true
	case errors.As(err, &scan):
		// The driver's text contains the value.
		return Failure{WaitingOnUser, ReasonProtocolViolation, fmt.Sprintf("column %d of the server's answer has another type than PostgreSQL gives it: check that the URL names the right server", scan.ColumnIndex+1)}, true
	case errors.Is(err, pgx.ErrNoRows), strings.Contains(err.Error(), "number of field descriptions must equal"): // pgx has no error value for this text
		return Failure{WaitingOnUser, ReasonProtocolViolation, "the server's answer has other rows or columns than PostgreSQL gives: check that the URL names the right server"}, true
	}
	return Failure{}, false
}
