package lint

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/messaginginbox/operator/internal/messenger"
)

var redeliverTimeoutTooShort = &Rule{
	ID:       "redeliver-timeout-too-short",
	ofBroker: true,
	Severity: Error,
	Summary:  "The broker delivers a message again while its handler still runs.",
	Why:      "Whenever a message takes long, a second worker gets it and waits for the transaction of the first. Without an inbox it does the work a second time.",
	Fix:      "Raise the time-out that the finding names well above the time of the slowest handler. Say how long that is with --max-handler-time or with redelivery.maxHandlerTime in the manifest.",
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
				report(field.At, field.Key, fmt.Sprintf("%s of %s is %s, a handler may take %s", setting.Option, transport.Name, timeout, handlerTime))
			case !field.IsSet() && !setting.DefaultIsLimit && setting.Default <= handlerTime:
				report(transport.DSN.At, transport.DSN.Key, fmt.Sprintf("%s of %s is %s by default, a handler may take %s", setting.Option, transport.Name, setting.Default, handlerTime))
			}
		}
	},
}

var autoSetupInProduction = &Rule{
	ID:       "auto-setup-in-production",
	ofBroker: true,
	Severity: Warning,
	Summary:  "auto_setup is on in production.",
	Why:      "Workers and web requests create tables, queues and exchanges on their own: they need rights that they should not have, and a typing error in a name becomes a queue that nobody reads.",
	Fix:      "Set options.auto_setup: false under when@prod, and run messenger:setup-transports or a migration when you deploy.",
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
				report(transport.DSN.At, transport.DSN.Key, fmt.Sprintf("auto_setup of %s is on by default", transport.Name))
			case setup.IsTrue():
				report(setup.At, setup.Key, fmt.Sprintf("auto_setup of %s is on", transport.Name))
			}
		}
	},
}

var optionShadowed = &Rule{
	ID:       "option-shadowed",
	ofBroker: true,
	Severity: Warning,
	Summary:  "The DSN and options set one option differently.",
	Why:      "Only one of the two counts; which one depends on the type of the transport. Changing the other one has no effect.",
	Fix:      "Set the option in one place.",
	check: func(s *subject, report reporter) {
		for _, transport := range s.Transports {
			for _, pair := range transport.Shadowed() {
				winner, loser := pair[0], pair[1]
				report(loser.Field.At, loser.Field.Key, fmt.Sprintf("%s has no effect here: %s counts", loser.Name, winner.Field.Key))
			}
		}
	},
}

var credentialsWrittenOut = &Rule{
	ID:       "credentials-written-out",
	Severity: Warning,
	Summary:  "A password or key is written out in the configuration.",
	Why:      "Everyone who can read the repository, and every image built from it, has it.",
	Fix:      "Move the DSN to an environment variable or to Symfony's secrets, and change the password.",
	check: func(s *subject, report reporter) {
		for _, transport := range s.Transports {
			field := transport.DSN
			switch {
			case s.holds(transport.Address.Secrets, inDSN):
			case s.holds(transport.OptionSecrets(), inOption):
				field = messenger.Field{Key: "transports." + transport.Name + ".options", At: transport.At}
			default:
				continue
			}
			report(field.At, field.Key, fmt.Sprintf("the credentials of %s are in the file", transport.Name))
		}
	},
}

// Where a secret stands that is written out. A short one that came from a variable of the user, such as app, may
// stand in many other places.
const (
	inDSN    = `[:/%%]%[1]s[@%%]|=%[1]s(?:[&#%%'"\s,}]|$)`
	inOption = `(?:^|[\s'"\[,{])%[1]s(?:['"\s\],}]|$)`
)

// holds says whether a source has one of the secrets at such a place.
func (s *subject) holds(secrets []string, place string) bool {
	return slices.ContainsFunc(secrets, func(secret string) bool {
		written := regexp.MustCompile(fmt.Sprintf(place, regexp.QuoteMeta(secret)))
		return slices.ContainsFunc(s.Sources, func(source messenger.Source) bool { return written.Match(source.Content) })
	})
}
