package lint

import (
	"fmt"

	"github.com/messaginginbox/operator/internal/boundary"
	"github.com/messaginginbox/operator/internal/messenger"
)

// UnreadFile is one that the application's kernel reads and lint cannot.
type UnreadFile struct{ Name, Why string }

var fileNotRead = &Rule{
	ID:       "file-not-read",
	Severity: Note,
	Summary:  "A file that Symfony reads was not read here.",
	Why:      "It may configure Messenger, too. Then what is found here, or not found, is about a part of the configuration.",
	Fix:      "Name the file, too, if it concerns Messenger. If it is PHP, let Symfony write the whole with " + messenger.DebugConfig + " and name messenger.yaml alone. With --strict this is an error.",
	check: func(s *subject, report reporter) {
		for _, imported := range s.Imports {
			report(imported.At, "", fmt.Sprintf("%s is imported here and was not read", messenger.MaskValue(imported.Value.String())))
		}
		for _, file := range s.facts.Unread {
			report(messenger.Position{File: boundary.OneLine(file.Name)}, "", "it was not read: "+file.Why)
		}
	},
}
