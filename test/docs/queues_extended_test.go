//go:build integration && extended

package docs

import (
	"strings"
	"testing"
)

// followQueuesGuide follows one section of the queues guide. A fragment is completed and saved as inbox.yaml.
func (r *reader) followQueuesGuide(t *testing.T, title string) {
	t.Helper()
	guide := reader{page: queuesGuide, replacements: r.replacements}
	for _, b := range guide.blocks(t, title) {
		if strings.HasPrefix(b.text, "spec:") {
			b.text = "# inbox.yaml\n" + completeFragment(t, b.text)
		}
		r.do(t, b)
	}
}
