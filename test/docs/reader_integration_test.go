//go:build integration

package docs

import (
	"regexp"
	"strings"
	"testing"
)

// A section that no test names would escape the tests that follow these guides section by section.
func TestReader_FollowsEverySectionWithCode(t *testing.T) {
	t.Parallel()
	const runEndToEnd = "You have Kubernetes, but not the operator" // TestCronJob_RunsAsDocumented
	for page, testFile := range map[string]string{
		cronGuide: "test/docs/cron_extended_test.go",
		dbaGuide:  "test/docs/sql_extended_test.go",
	} {
		r := reader{page: page}
		source := read(t, testFile)
		for _, title := range search(t, `(?m)^##+ (.+)$`, page) {
			hasCode := len(r.blocks(t, title.text)) > 0
			isFollowed := strings.Contains(source, `"`+title.text+`"`) || title.text == runEndToEnd
			if hasCode && !isFollowed {
				t.Errorf("%s does not follow the section %q of %s", testFile, title.text, page)
			}
		}
	}
}

// reader follows a guide on a machine that consists of temporary directories.
type reader struct {
	page string
	// home, app and bin stand for ~, the application's directory and /usr/local/bin.
	home, app, bin string
	// database is the URL at which the guide's SQL runs.
	database string
	// replacements lists pairs of a path or address in the guide and its equivalent in the test.
	replacements []string
	terminal     *shell
	// crontab holds the commands that the reader has scheduled.
	crontab []string
	// dockerfile is the line that the reader has added to the application's Dockerfile.
	dockerfile string
}

// path is cron's PATH. Unlike the test's own, it has no CLI until the reader installs it.
func (r *reader) path() string { return r.bin + ":/usr/bin:/bin" }

// block is a fenced code block.
type block struct{ language, text string }

// blocks returns the code blocks between a heading and the next heading of any level.
func (r *reader) blocks(t *testing.T, title string) []block {
	t.Helper()
	text := search(t, `(?s)\n##+ `+regexp.QuoteMeta(title)+`\n(.*?)(?:\n##|$)`, r.page)[0].text
	var blocks []block
	for _, groups := range codeBlock.FindAllStringSubmatch(text, -1) {
		blocks = append(blocks, block{groups[1], strings.NewReplacer(r.replacements...).Replace(groups[2])})
	}
	return blocks
}
