package lint

import (
	"fmt"
	"strings"
)

// invalidConfiguration has no check, because the loader reports these errors.
var invalidConfiguration = &Rule{
	ID:       "invalid-configuration",
	Severity: Error,
	Summary:  "The configuration cannot be read, or Symfony refuses it.",
	Why:      "The application does not start with this configuration.",
	Fix:      "Correct the file at this position.",
}

var rules = []*Rule{
	invalidConfiguration,
	fileNotRead,
	brokerUnknown,
	valueUnknown,
	misspeltKey,
	unknownKey,
	unknownOption,
	optionNotANumber,
	inboxAbsent,
	inboxWithoutIdentityStamps,
	inboxWithoutDoctrineTransaction,
	otherBusWithoutDoctrineTransaction,
	busWithoutInbox,
	inboxOnAnotherConnection,
	workInTwoDatabases,
	inboxWithoutBroker,
	inboxRetentionTooShort,
	inboxRetentionNotChecked,
	batchHandlersDeclared,
	outboxMissing,
	outboxUndeclared,
	amqpWithoutRetries,
	failureTransportAbsent,
	failureTransportUndeclared,
	failureTransportCycle,
	failureTransportChained,
	failureTransportUnbounded,
	failureTransportSharesQueue,
	handledMessagesKept,
	transportsShareQueue,
	queueLocationMismatch,
	redisConsumerShared,
	redeliverTimeoutTooShort,
	retryServiceOpaque,
	autoSetupInProduction,
	optionShadowed,
	credentialsWrittenOut,
}

// Rules returns all rules in the order of the documentation.
func Rules() []*Rule { return rules }

// MarkdownTable returns the rule table of docs/lint.md.
func MarkdownTable() string {
	var table strings.Builder
	table.WriteString("| Rule | Severity | The mistake | Why it matters | What to change |\n|---|---|---|---|---|\n")
	for _, rule := range rules {
		_, _ = fmt.Fprintf(&table, "| `%s` | %s | %s | %s | %s |\n",
			rule.ID, rule.Severity, rule.Summary, rule.Why, rule.Fix)
	}
	return table.String()
}
