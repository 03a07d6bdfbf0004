package lint

import "github.com/messaginginbox/operator/internal/symfony/importer"

var databaseNotPostgreSQL = &Rule{
	ID:       "database-not-postgresql",
	Severity: Warning,
	Summary:  "Only an inbox in PostgreSQL can be managed. inbox lint and inbox window still apply.",
	Fix:      "If production uses PostgreSQL, pass the URL's variable, as in --set-env DATABASE_URL=postgresql://db.",
	check: func(s *subject, report reporter) {
		for _, t := range importer.Inboxes(s.Configuration) {
			if other := s.Doctrine.OtherDatabase(t.Inbox.Connection); other != "" {
				report(t.Get("inbox").At, "connection %q uses %s", t.Inbox.Connection, other)
			}
		}
	},
}

var fileNotRead = &Rule{
	ID:       "file-not-read",
	Severity: Note,
	Summary:  "Some files were not read, so the rules about missing settings were skipped.",
	Fix:      "Add --console, or pass a dump. If the files do not configure Messenger, ignore this rule to run the others.",
	check: func(s *subject, report reporter) {
		if warning := s.UnreadWarning(); warning != "" {
			report(s.At, "%s", warning)
		}
	},
}

var valueUnknown = &Rule{
	ID:       "value-unknown",
	Severity: Note,
	Summary:  "A value is unknown, so the checks of its broker and the retention are incomplete.",
	Fix:      "Provide the value as described.",
	Causes:   []*Rule{fileNotRead, manifestNotCompared},
	check: func(s *subject, report reporter) {
		for _, problem := range s.problems {
			if problem.Value.IsUnknown() {
				report(problem.Value.At, "%s", problem.Message)
			}
		}
	},
}

var valueInvalid = &Rule{
	ID:       "value-invalid",
	Severity: Error,
	Summary:  "A value is invalid, so the redelivery window cannot be computed.",
	Fix:      "Correct the value.",
	Causes:   []*Rule{fileNotRead},
	check: func(s *subject, report reporter) {
		for _, problem := range s.problems {
			if !problem.Value.IsUnknown() {
				report(problem.Value.At, "%s", problem.Message)
			}
		}
	},
}

// manifestNotCompared is an error and not a note, because a pipeline that passes -f relies on the comparison.
var manifestNotCompared = &Rule{
	ID:       "manifest-not-compared",
	Severity: Error,
	Summary:  "A value is unknown or invalid, so the manifest could not be compared with the configuration.",
	Fix:      "Provide or correct the value as described.",
	Causes:   []*Rule{valueInvalid},
	check: func(s *subject, report reporter) {
		if !s.notCompared {
			return
		}
		for _, problem := range s.problems {
			report(problem.Value.At, "%s", problem.Message)
		}
	},
}

var manifestDiffers = &Rule{
	ID:       "manifest-differs",
	Severity: Error,
	Summary:  "The manifest differs from the configuration, so a run may delete records that are needed.",
	Fix: "Correct whichever of the two is wrong. If a failure queue has moved, keep the old one declared, " +
		"and let it name itself as its failure_transport, " +
		"as docs/guides/move.md describes. Otherwise inbox import prints a matching manifest, " +
		"but without your edits, such as spec.retention.period.",
	check: func(s *subject, report reporter) {
		for _, d := range s.differences {
			if !d.Unconfirmed {
				report(s.at(d.Transport), "%s", d)
			}
		}
	},
}
