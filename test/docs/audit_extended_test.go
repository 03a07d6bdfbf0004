//go:build integration && extended

package docs

import "testing"

// TestAudit_RunsInPodAsDocumented runs the guide's other command.
func TestAuditGuide_ListsFailedMessage(t *testing.T) {
	t.Parallel()
	i := newLeasedInbox(t)
	i.terminal.run(t, command{text: `export DATABASE_URL="$INBOX_DATABASE_URL"; unset INBOX_DATABASE_URL`})
	header := search(t, "```text\n(.+\n.+\n)", auditGuide)[0].text
	for _, c := range commandsIn(t, section(t, auditGuide, "Should I retry this message?")) {
		i.terminal.run(t, command{c.text, "...\n" + header + "1 ... unknown (1)\n...\n... no readable failure stamp...\n..."})
	}
}
