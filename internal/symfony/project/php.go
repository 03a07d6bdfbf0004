package project

import (
	"path/filepath"
	"regexp"
	"slices"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

var (
	// relatedWord matches the sections that the loader reads, and the ways to load another file.
	relatedWord = regexp.MustCompile(`(?i)messenger|doctrine|parameter|import|\b(?:include|require|load)(?:_once)?\b`)
	// indirection matches a variable as an argument, a computed method name and a class constant.
	indirection = regexp.MustCompile(`[(,]\s*\$|->\s*[${]|::[A-Z]`)
	// phpCall matches a call. The first group is set for a method, and the second is the name.
	phpCall = regexp.MustCompile(`(->\s*)?([\w\\$:]+)\s*\(`)
	// harmlessCalls lists the keywords and Symfony's helpers that run no code of the application.
	harmlessCalls = []string{"declare", "function", "fn", "if", "array", "App::config", "env", "param", "service"}
)

// isUnrelatedPHP reports whether a PHP file cannot concern Messenger, Doctrine, parameters or imports.
// A file that uses code from elsewhere may configure anything, so it counts as related.
func isUnrelatedPHP(source messenger.Source) bool {
	if filepath.Ext(source.Name) != ".php" || relatedWord.MatchString(filepath.Base(source.Name)) {
		return false
	}
	if relatedWord.Match(source.Content) || indirection.Match(source.Content) {
		return false
	}
	for _, call := range phpCall.FindAllSubmatch(source.Content, -1) {
		isMethod := len(call[1]) > 0
		if !isMethod && !slices.Contains(harmlessCalls, string(call[2])) {
			return false
		}
	}
	return true
}
