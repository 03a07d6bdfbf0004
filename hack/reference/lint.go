package main

import (
	"fmt"
	"strings"

	"github.com/messaginginbox/operator/internal/symfony/lint"
)

// lintPage returns the reference of the lint rules.
func lintPage() string {
	var page strings.Builder
	page.WriteString("# Lint rules\n\n`inbox lint` applies these rules. Skip one with `--ignore RULE`.\n")
	for _, rule := range lint.Rules() {
		fmt.Fprintf(&page, "\n## %s\n\n%s\n\n- Severity: %s\n- Fix: %s\n", rule.ID, rule.Summary, rule.Severity, rule.Fix)
	}
	return page.String()
}
