package lint

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

var redeliverTimeoutTooShort = &Rule{
	ID:          "redeliver-timeout-too-short",
	needsBroker: true,
	Severity:    Error,
	Summary:     "The broker delivers a message again while its handler still runs.",
	Why: "A second worker receives a slow message and waits for the first worker's transaction. " +
		"Without an inbox it repeats the work.",
	Fix: "Raise the timeout well above the slowest handler's time. " +
		"Declare that time with --max-handler-time or redelivery.maxHandlerTime.",
	check: func(s *subject, report reporter) {
		for _, transport := range s.Transports {
			setting := transport.Type().HandsOutAfter()
			if setting == nil {
				continue
			}
			handlerTime := s.handlerTime(transport)
			field := transport.Setting(setting.Option)
			timeout, valid := field.Duration(setting.Unit)
			switch {
			case field.IsSet() && valid && timeout <= handlerTime:
				report(field.At, field.Key, fmt.Sprintf("%s of %s is %s, a handler may take %s",
					setting.Option, transport.Name, timeout, handlerTime))
			case !field.IsSet() && !setting.DefaultIsLimit && setting.Default <= handlerTime:
				report(transport.DSN.At, transport.DSN.Key,
					fmt.Sprintf("%s of %s is %s by default, a handler may take %s",
						setting.Option, transport.Name, setting.Default, handlerTime))
			}
		}
	},
}

var autoSetupInProduction = &Rule{
	ID:          "auto-setup-in-production",
	needsBroker: true,
	Severity:    Warning,
	Summary:     "auto_setup is on in production.",
	Why: "The application needs privileges to create tables, queues and exchanges, " +
		"and a typo in a name creates a queue without consumers.",
	Fix: "Set options.auto_setup: false under when@prod, " +
		"and run messenger:setup-transports or a migration when you deploy.",
	check: func(s *subject, report reporter) {
		if s.Environment != "prod" {
			return
		}
		for _, transport := range s.Transports {
			if !transport.SupportsOption("auto_setup") {
				continue
			}
			setup := transport.Setting("auto_setup")
			switch {
			case setup.IsUnknown():
			case !setup.IsSet():
				report(transport.DSN.At, transport.DSN.Key, fmt.Sprintf("auto_setup of %s is on by default",
					transport.Name))
			case setup.IsTrue():
				report(setup.At, setup.Key, fmt.Sprintf("auto_setup of %s is on", transport.Name))
			}
		}
	},
}

var optionShadowed = &Rule{
	ID:          "option-shadowed",
	needsBroker: true,
	Severity:    Warning,
	Summary:     "The DSN and options set one option differently.",
	Why:         "Only one value applies, depending on the transport type. Changing the other has no effect.",
	Fix:         "Set the option in one place.",
	check: func(s *subject, report reporter) {
		for _, transport := range s.Transports {
			for _, pair := range transport.Shadowed() {
				winner, loser := pair[0], pair[1]
				report(loser.Field.At, loser.Field.Key, fmt.Sprintf("%s has no effect here: %s counts",
					loser.Name, winner.Field.Key))
			}
		}
	},
}

var credentialsWrittenOut = &Rule{
	ID:       "credentials-written-out",
	Severity: Warning,
	Summary:  "The configuration contains a literal password or key.",
	Why:      "Anyone with access to the repository or its images can read it.",
	Fix:      "Move the DSN to an environment variable or to Symfony's secrets, and change the password.",
	check: func(s *subject, report reporter) {
		for _, transport := range s.Transports {
			field := transport.DSN
			switch {
			case s.containsSecret(transport.Address.Secrets, inDSN):
			case s.containsSecret(transport.OptionSecrets(), inOption):
				field = messenger.Field{Key: "transports." + transport.Name + ".options", At: transport.At}
			default:
				continue
			}
			report(field.At, field.Key, fmt.Sprintf("the credentials of %s are in the file", transport.Name))
		}
	},
}

// Patterns for a literal secret. They include its context, because a short secret from a variable,
// such as "app", can also occur elsewhere in the file.
const (
	inDSN    = `[:/%%]%[1]s[@%%]|=%[1]s(?:[&#%%'"\s,}]|$)`
	inOption = `(?:^|[\s'"\[,{])%[1]s(?:['"\s\],}]|$)`
)

// containsSecret reports whether the pattern matches any of the secrets in a source file.
func (s *subject) containsSecret(secrets []string, place string) bool {
	return slices.ContainsFunc(secrets, func(secret string) bool {
		written := regexp.MustCompile(fmt.Sprintf(place, regexp.QuoteMeta(secret)))
		return slices.ContainsFunc(s.Sources, func(source messenger.Source) bool { return written.Match(source.Content) })
	})
}
