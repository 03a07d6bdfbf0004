package lint

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/messaginginbox/operator/internal/egress"
	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// Report renders findings as text, JSON or SARIF.
type Report struct {
	Findings []Finding
	Sources  []messenger.Source
	secrets  []string
}

// NewReport returns a report. The configuration is nil if it could not be loaded.
func NewReport(findings []Finding, sources []messenger.Source, configuration *messenger.Configuration) *Report {
	return &Report{Findings: findings, Sources: sources, secrets: secretsOf(configuration)}
}

// linesByFile splits each source once, because there may be a finding on every line.
func (r *Report) linesByFile() map[string][]string {
	lines := map[string][]string{}
	for _, source := range r.Sources {
		if _, first := lines[source.Name]; !first {
			lines[source.Name] = source.Lines()
		}
	}
	return lines
}

// message returns the finding's message without credentials.
func (r *Report) message(finding Finding) string {
	return redact(messenger.MaskText(finding.Message), r.secrets)
}

// WriteText prints each finding with its source line, and explains each rule once.
func (r *Report) WriteText(out io.Writer) error {
	var text strings.Builder
	explained, lines := map[string]bool{}, r.linesByFile()
	for _, finding := range r.Findings {
		_, _ = fmt.Fprintf(&text, "%s: %s: %s [%s]\n", finding.At, finding.Severity, r.message(finding), finding.Rule)
		if line := r.excerpt(lines[finding.At.File], finding.At.Line); line != "" {
			gutter := strings.Repeat(" ", len(fmt.Sprint(finding.At.Line)))
			_, _ = fmt.Fprintf(&text, "  %d | %s\n", finding.At.Line, line)
			if column := finding.At.Column; column > 0 && column <= len([]rune(line)) {
				_, _ = fmt.Fprintf(&text, "  %s | %s^\n", gutter, strings.Repeat(" ", column-1))
			}
		}
		if !explained[finding.Rule] {
			explained[finding.Rule] = true
			_, _ = fmt.Fprintf(&text, "  why: %s\n  fix: %s\n", finding.Why, finding.Fix)
		}
		text.WriteByte('\n')
	}
	count := r.count()
	_, _ = fmt.Fprintf(&text, "%s, %s", plural(count[Error], "error"), plural(count[Warning], "warning"))
	if count[Note] > 0 {
		_, _ = fmt.Fprintf(&text, ", %s", plural(count[Note], "note"))
	}
	text.WriteByte('\n')
	if _, err := io.WriteString(out, text.String()); err != nil {
		return fmt.Errorf("printing the findings: %w", err)
	}
	return nil
}

// excerpt is "" when there is no such line.
func (r *Report) excerpt(lines []string, number int) string {
	if number < 1 || number > len(lines) {
		return ""
	}
	return excerpt(lines[number-1], r.secrets)
}

func (r *Report) count() map[Severity]int {
	count := map[Severity]int{}
	for _, finding := range r.Findings {
		count[finding.Severity]++
	}
	return count
}

func plural(count int, noun string) string {
	if count == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", count, noun)
}

// findingJSON is the documented shape of one finding in "inbox lint -o json".
type findingJSON struct {
	Rule     string   `json:"rule"`
	Severity Severity `json:"severity"`
	File     string   `json:"file"`
	Line     int      `json:"line"`
	Column   int      `json:"column"`
	Key      string   `json:"key,omitempty"`
	Message  string   `json:"message"`
	Why      string   `json:"why"`
	Fix      string   `json:"fix"`
}

// JSON returns the value to encode for -o json.
func (r *Report) JSON() any {
	count := r.count()
	findings := make([]findingJSON, 0, len(r.Findings))
	for _, finding := range r.Findings {
		findings = append(findings, findingJSON{
			Rule: finding.Rule, Severity: finding.Severity,
			File: finding.At.File, Line: finding.At.Line, Column: finding.At.Column, Key: finding.Key,
			Message: r.message(finding), Why: finding.Why, Fix: finding.Fix,
		})
	}
	return struct {
		Errors   int           `json:"errors"`
		Warnings int           `json:"warnings"`
		Notes    int           `json:"notes"`
		Findings []findingJSON `json:"findings"`
	}{count[Error], count[Warning], count[Note], findings}
}

// shortSecret is the length below which a secret, such as "app", is redacted only as a whole word.
const shortSecret = 8

// redact masks the secrets in a text.
func redact(text string, secrets []string) string {
	for _, secret := range secrets {
		var shown strings.Builder
		for {
			before, after, found := strings.Cut(text, secret)
			shown.WriteString(before)
			if !found {
				break
			}
			if len(secret) < shortSecret && (endsInWord(before) || beginsWithWord(after)) {
				shown.WriteString(secret)
			} else {
				shown.WriteString(messenger.Masked)
			}
			text = after
		}
		text = shown.String()
	}
	return text
}

func endsInWord(text string) bool {
	last, _ := utf8.DecodeLastRuneInString(text)
	return unicode.IsLetter(last)
}

func beginsWithWord(text string) bool {
	first, _ := utf8.DecodeRuneInString(text)
	return unicode.IsLetter(first)
}

// secretsOf returns the transports' credentials, longest first because one may contain another. It
// omits those that occur in a name, as in amqp://orders:orders@rabbit; DSNs are masked anyway.
func secretsOf(configuration *messenger.Configuration) []string {
	if configuration == nil {
		return nil
	}
	var secrets, names []string
	for _, transport := range configuration.Transports {
		secrets, names = append(secrets, transport.Secrets()...), append(names, transport.Name)
	}
	for _, bus := range configuration.Buses {
		names = append(names, bus.Name)
	}
	secrets = slices.DeleteFunc(secrets, func(secret string) bool {
		return strings.TrimSpace(secret) == "" ||
			slices.ContainsFunc(names, func(name string) bool { return strings.Contains(name, secret) })
	})
	slices.SortFunc(secrets, func(a, b string) int { return len(b) - len(a) })
	return secrets
}

// maxExcerpt is the longest line that is shown, in characters.
const maxExcerpt = 160

// excerpt redacts and truncates a source line.
func excerpt(line string, secrets []string) string {
	text := []rune(egress.OneLine(redact(messenger.MaskLine(line), secrets)))
	if len(text) > maxExcerpt {
		text = append(text[:maxExcerpt:maxExcerpt], '…')
	}
	return string(text)
}
