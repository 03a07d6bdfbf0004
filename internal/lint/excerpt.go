package lint

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/messaginginbox/operator/internal/boundary"
	"github.com/messaginginbox/operator/internal/messenger"
)

// shortSecret is the length below which a secret may be a part of a common word, such as app.
const shortSecret = 8

// hide hides the credentials that the transports are known to have.
func hide(text string, secrets []string) string {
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

// secretsOf are the longest first, since one may be a part of another. One that is also a part of a name, as in
// amqp://orders:orders@rabbit, is left out: the name is shown, and the DSN is without it anyway.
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
		return strings.TrimSpace(secret) == "" || slices.ContainsFunc(names, func(name string) bool { return strings.Contains(name, secret) })
	})
	slices.SortFunc(secrets, func(a, b string) int { return len(b) - len(a) })
	return secrets
}

// maxExcerpt is the longest line that is shown, in characters.
const maxExcerpt = 160

// excerpt is a line as it may be shown.
func excerpt(line string, secrets []string) string {
	text := []rune(boundary.OneLine(hide(messenger.MaskLine(line), secrets)))
	if len(text) > maxExcerpt {
		text = append(text[:maxExcerpt:maxExcerpt], '…')
	}
	return string(text)
}
