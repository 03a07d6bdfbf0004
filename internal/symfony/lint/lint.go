// Package lint finds mistakes in a Symfony Messenger configuration that make an inbox ineffective or
// unsafe. The rules are pure functions of the configuration and an optional manifest.
package lint

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/display"
	"github.com/messaginginbox/operator/internal/symfony/importer"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// Severity classifies a rule.
type Severity string

const (
	// Error means that work is repeated or lost, or that Symfony fails.
	Error Severity = "error"
	// Warning means that safety depends on a condition that the configuration does not ensure.
	Warning Severity = "warning"
	// Note means that checks were skipped.
	Note Severity = "note"
)

// Rule detects one kind of mistake.
type Rule struct {
	// ID is stable, because pipelines refer to it.
	ID       string   `json:"rule"`
	Severity Severity `json:"severity"`
	// Summary states the mistake and its effect.
	Summary string `json:"summary"`
	Fix     string `json:"fix"`
	// Causes lists earlier rules whose findings would explain this rule's, and so suppress them.
	Causes []*Rule `json:"-"`

	check func(*subject, reporter)
}

type reporter func(at messenger.Position, format string, args ...any)

// Rules returns all rules in the order in which they are reported.
func Rules() []*Rule {
	return []*Rule{
		databaseNotPostgreSQL, fileNotRead, valueInvalid, manifestNotCompared, valueUnknown,
		retentionsDiffer, manifestDiffers, periodExceedsRetention, periodBetweenRetentions,
		inboxAbsent, identityStampsOff, transactionMissing, transactionNotFound, otherBusWithoutTransaction,
		inboxMiddlewareMisplaced, inboxOnAnotherConnection, workInTwoDatabases, connectionUnknown,
		batchHandler, dispatchAfterCurrentBus, codeNotSearched,
		failureTransportAbsent, failureTransportCycle, failureTransportChained, amqpWithoutRetries,
		transportsShareQueue, redisConsumerShared, redeliverTimeoutTooShort,
		windowUnbounded, retentionTooShort, failureQueueNotRenewed, messageIDsHidden, handledMessagesKept,
	}
}

// Finding groups all violations of one rule.
type Finding struct {
	*Rule
	Locations []Location `json:"locations"`
}

// Location is one violation.
type Location struct {
	messenger.Position
	Message string `json:"message"`
}

// Report is the result of Run.
type Report struct {
	Findings []Finding `json:"findings"`
	// Unconfirmed describes the manifest's values that the files lack, but that a bundle may add. They
	// are no findings, because they must not fail a pipeline that has no PHP.
	Unconfirmed []string `json:"unconfirmed,omitempty"`
	// Searched lists the directories whose PHP files were searched.
	Searched []string `json:"searched,omitempty"`
}

// Run applies all rules except those whose IDs are in ignore. resources may be empty.
func Run(config *messenger.Configuration, resources []*v1alpha1.MessagingInbox, ignore []string) (Report, error) {
	for _, id := range ignore {
		if !slices.ContainsFunc(Rules(), func(rule *Rule) bool { return rule.ID == id }) {
			return Report{}, fmt.Errorf("--ignore: there is no rule %q", id)
		}
	}
	s := newSubject(config, resources)
	report := Report{Findings: []Finding{}, Searched: config.Code.Directories}
	for _, rule := range Rules() {
		explained := slices.ContainsFunc(report.Findings, func(f Finding) bool { return slices.Contains(rule.Causes, f.Rule) })
		if explained || slices.Contains(ignore, rule.ID) {
			continue
		}
		if locations := s.apply(rule); len(locations) > 0 {
			report.Findings = append(report.Findings, Finding{rule, locations})
		}
	}
	if !slices.Contains(ignore, manifestDiffers.ID) {
		report.Unconfirmed = s.unconfirmed()
	}
	return report, nil
}

// ForImport returns the findings that inbox import prints: all but the one that its manifest resolves.
func (r Report) ForImport() Report {
	r.Findings = slices.DeleteFunc(slices.Clone(r.Findings), func(f Finding) bool { return f.Rule == failureQueueNotRenewed })
	return r
}

// Count returns the number of findings with a severity.
func (r Report) Count(severity Severity) int {
	count := 0
	for _, finding := range r.Findings {
		if finding.Severity == severity {
			count++
		}
	}
	return count
}

// String renders the report without colors.
func (r Report) String() string { return r.Text(display.OneLine, display.OneLine, display.OneLine) }

// Text renders the report, and colors the labels of errors, warnings and fixes with the functions. It
// shows no source lines, which may contain credentials, and no control characters of the input.
func (r Report) Text(paintError, paintWarning, paintFix func(label string) string) string {
	paint := map[Severity]func(string) string{Error: paintError, Warning: paintWarning, Note: display.OneLine}
	var out strings.Builder
	for _, finding := range r.Findings {
		label := fmt.Sprintf("%s[%s]:", finding.Severity, finding.ID)
		fmt.Fprintf(&out, "%s %s\n", paint[finding.Severity](label), finding.Summary)
		for _, location := range finding.Locations {
			fmt.Fprintf(&out, "  %s: %s\n", display.OneLine(location.String()), location.Message) // Message is already one line.
		}
		fmt.Fprintf(&out, "  %s %s\n\n", paintFix("fix:"), finding.Fix)
	}
	for _, line := range r.Unconfirmed {
		fmt.Fprintf(&out, "Unconfirmed: %s. To see whether a bundle adds it, add --console.\n", display.OneLine(line))
	}
	fmt.Fprintf(&out, "errors: %d, warnings: %d, notes: %d", r.Count(Error), r.Count(Warning), r.Count(Note))
	if len(r.Searched) > 0 {
		fmt.Fprintf(&out, " (searched %s)", display.OneLine(strings.Join(r.Searched, ", ")))
	}
	return out.String() + "\n"
}

// subject is the input of the rules.
type subject struct {
	*messenger.Configuration
	// covered lists the transports with an inbox.
	covered []*messenger.Transport
	// specs holds the manifest's spec for each inbox or, failing that, the imported one.
	specs []inboxSpec
	// problems lists the values that prevented an import.
	problems importer.Problems
	// notCompared is true if such a value prevented the comparison with the manifest.
	notCompared bool
	differences []difference
}

// difference is a difference from one of the manifest's resources.
type difference struct {
	importer.Difference
	// resource is empty if the manifest has only one.
	resource string
}

func (d difference) String() string {
	if d.resource == "" {
		return d.Difference.String()
	}
	return fmt.Sprintf("%s of %q", d.Difference, d.resource)
}

type inboxSpec struct {
	*v1alpha1.MessagingInboxSpec
	inbox    messenger.Inbox
	imported bool
}

func newSubject(config *messenger.Configuration, resources []*v1alpha1.MessagingInbox) *subject {
	s := &subject{Configuration: config}
	s.covered = slices.DeleteFunc(slices.Clone(config.Transports), func(t *messenger.Transport) bool { return !t.HasInbox })
	for _, resource := range resources {
		s.compare(resource, len(resources) > 1)
		s.specs = append(s.specs, inboxSpec{resource.Spec.DeepCopy(), importer.InboxOf(config, &resource.Spec).Inbox, false})
	}
	for _, t := range importer.Inboxes(config) {
		if slices.ContainsFunc(s.specs, func(spec inboxSpec) bool { return spec.inbox == t.Inbox }) {
			continue
		}
		result, err := importer.Import(config, importer.Options{Transport: t.Name})
		s.addProblems(err)
		if err == nil {
			s.specs = append(s.specs, inboxSpec{result.Spec, t.Inbox, true})
		}
	}
	for _, spec := range s.specs {
		// Keep a missing failure transport from also being reported as an unbounded window. The rule
		// failure-transport-absent already covers it.
		spec.DiscardsFailedMessages = true
	}
	return s
}

func (s *subject) compare(resource *v1alpha1.MessagingInbox, isOneOfSeveral bool) {
	differences, err := importer.Compare(s.Configuration, resource)
	if err != nil {
		s.notCompared = true
		s.addProblems(err)
	}
	name := ""
	if isOneOfSeveral {
		name = resource.Name
	}
	for _, d := range differences {
		s.differences = append(s.differences, difference{d, name})
	}
}

func (s *subject) unconfirmed() []string {
	var lines []string
	for _, d := range s.differences {
		if d.Unconfirmed {
			lines = append(lines, display.OneLine(d.String()))
		}
	}
	return lines
}

func (s *subject) addProblems(err error) {
	if problems, ok := errors.AsType[importer.Problems](err); ok {
		s.problems = append(s.problems, problems...)
	} else if err != nil {
		s.problems = append(s.problems, importer.Problem{Value: s.Value, Message: err.Error()})
	}
}

func (s *subject) apply(rule *Rule) []Location {
	var locations []Location
	seen := map[Location]bool{}
	rule.check(s, func(at messenger.Position, format string, args ...any) {
		location := Location{at, display.OneLine(fmt.Sprintf(format, args...))}
		if !seen[location] {
			seen[location] = true
			locations = append(locations, location)
		}
	})
	return locations
}

// at returns the position of a transport or, if it is not configured, of the "transports" key.
func (s *subject) at(transport string) messenger.Position { return s.Get("transports", transport).At }
