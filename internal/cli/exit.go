package cli

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/messaginginbox/operator/internal/messenger"
	"github.com/messaginginbox/operator/internal/tracing"
)

// Exit codes of the commands.
const (
	exitDone      = 0
	exitFailure   = 1 // an error, also in the usage; and the no of a command that answers yes or no
	exitTimeLimit = 3 // stopped by its time limit, or asked to stop, with work left
	exitRefused   = 4 // refused to start: trying again would be refused again

	exitNotTried = exitTimeLimit // the drill could not be tried to its end: a lock, another drill, no privilege
	exitBroken   = exitRefused   // the drill found the contract broken: trying again would end the same way
)

// exitError is an error with an exit code of its own.
type exitError struct {
	code int
	err  error
}

// Error is the cause's text.
func (e *exitError) Error() string { return e.err.Error() }

// Unwrap is the cause.
func (e *exitError) Unwrap() error { return e.err }

// Main runs the program that arguments[0] names with the other arguments, prints an error, and
// returns the exit code of the process.
func Main(arguments []string) int {
	defer tracing.Stop()
	err := NewCommand(arguments).Execute()
	if err != nil {
		fmt.Fprintln(os.Stderr, "inbox:", withoutCredentials(err.Error(), arguments))
	}
	return exitCode(err)
}

// withoutCredentials hides the credentials of URLs and of libpq's settings that stood among the arguments, most often
// where something else belongs, so that an error does not carry them into a pipeline's log. What stands before them, such as a flag
// in the same argument, does not matter.
func withoutCredentials(message string, arguments []string) string {
	for _, argument := range arguments {
		if _, address, isURL := strings.Cut(argument, "://"); isURL {
			shown := strings.TrimPrefix(messenger.MaskValue("url://"+address), "url://")
			message = replaceWritten(message, "://"+address, "://"+shown)
		}
		if _, password, isSetting := strings.Cut(argument, "password="); isSetting {
			message = replaceWritten(message, "password="+password, "password="+messenger.Masked)
		}
		if strings.Contains(argument, "@") { // a URL with a typing error, such as postgresql:/user:password@host
			message = replaceWritten(message, argument, messenger.MaskValue(argument))
		}
	}
	return message
}

// replaceWritten replaces a text as it is and as it is quoted.
func replaceWritten(message, text, by string) string {
	quoted := strconv.Quote(text)
	return strings.NewReplacer(text, by, quoted[1:len(quoted)-1], by).Replace(message)
}

// exitCode is 0 for no error, and 1 for one without a code of its own.
func exitCode(err error) int {
	var withCode *exitError
	switch {
	case err == nil:
		return exitDone
	case errors.As(err, &withCode):
		return withCode.code
	default:
		return exitFailure
	}
}
