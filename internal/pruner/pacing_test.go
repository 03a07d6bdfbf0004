package pruner

import (
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestWriteCounter_ExcludesOwnTransactions(t *testing.T) {
	var c writeCounter
	c.observe(1000, true)
	c.observe(1001, true)
	must.Equal(t, c.take(), 0, "transactions of other sessions")
	c.observe(1007, false)
	c.observe(0, false) // no response
	c.observe(1008, false)
	must.Equal(t, c.take(), 6, "transactions of other sessions")
	must.Equal(t, c.take(), 0, "transactions after take")
}
