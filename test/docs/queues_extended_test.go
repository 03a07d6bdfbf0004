//go:build integration && extended

package docs

import "testing"

// followQueuesGuide follows one section of the queues guide, and returns to the reader's page.
func (r *reader) followQueuesGuide(t *testing.T, title string) {
	t.Helper()
	previous := r.page
	r.page = queuesGuide
	r.follow(t, title)
	r.page = previous
}
