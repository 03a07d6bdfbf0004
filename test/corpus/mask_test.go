package corpus

import (
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// A line is shown without its credentials, and with everything else: a reader has to find out
// what is wrong with it.
func TestNothingButCredentialsIsHidden(t *testing.T) {
	lines := 0
	for name, archive := range archives(t) {
		for _, line := range linesOfYAML(archive) {
			lines++
			for _, hidden := range hiddenIn(line, messenger.MaskLine(line)) {
				if !isCredential(hidden) {
					t.Errorf("%s: %q is hidden, which is no credential, in %s", name, hidden, line)
				}
			}
		}
	}
	if lines < 500 {
		t.Errorf("the corpus has %d lines: too few to prove much", lines)
	}
}

// linesOfYAML are the lines without their comments, which are hidden: they can hold a
// credential in any form.
func linesOfYAML(archive *txtar.Archive) []string {
	var lines []string
	for _, file := range archive.Files {
		if !strings.HasSuffix(file.Name, ".yaml") && !strings.HasSuffix(file.Name, ".yml") {
			continue
		}
		for line := range strings.SplitSeq(string(file.Data), "\n") {
			if line, _, _ = strings.Cut(line, " #"); !strings.HasPrefix(strings.TrimSpace(line), "#") {
				lines = append(lines, line)
			}
		}
	}
	return lines
}

// hiddenIn are the parts of a line that its masked form does not show, with the character that follows each.
func hiddenIn(line, masked string) []string {
	var hidden []string
	parts := strings.Split(masked, messenger.Masked)
	rest := strings.TrimPrefix(line, parts[0])
	for _, part := range parts[1:] {
		end := len(rest)
		if part != "" {
			end = strings.Index(rest, part)
		}
		if end < 0 {
			return append(hidden, rest)
		}
		hidden = append(hidden, rest[:min(end+1, len(rest))])
		rest = rest[end+len(part):]
	}
	return hidden
}

// isCredential is true of what stands before the @ of a DSN, and of the credentials of the corpus.
func isCredential(hidden string) bool {
	return strings.HasSuffix(hidden, "@") || slices.ContainsFunc(credentials, func(credential string) bool { return strings.Contains(hidden, credential) })
}
