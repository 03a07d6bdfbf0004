package dbschema

import (
	"errors"
	"fmt"

	"github.com/messaginginbox/operator/internal/errclass"
	"github.com/messaginginbox/operator/internal/postgres"
)

// reasonProgressing means that the plan must be recomputed before it is applied.
const reasonProgressing = "Progressing"

// failf returns an error that is already classified and worded for the user.
func failf(class errclass.Class, reason, format string, arguments ...any) error {
	return &errclass.Failure{Class: class, Reason: reason, Message: fmt.Sprintf(format, arguments...)}
}

// Classify is like postgres.Classify, but treats ErrInvalidContract as a terminal failure.
func Classify(err error) errclass.Failure {
	if errors.Is(err, ErrInvalidContract) {
		return errclass.Failure{Class: errclass.Terminal, Reason: errclass.ReasonUnexpectedError, Message: err.Error()}
	}
	return postgres.Classify(err)
}
