package drill

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/postgres"
	"github.com/messaginginbox/operator/test/support/connect"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestMaxDuration_LeavesTimeForEachConnection(t *testing.T) {
	options := Options{
		Inbox:    connect.Config(t, "postgresql://u@inbox/d?connect_timeout=60"),
		Handlers: []*postgres.Config{connect.Config(t, "postgresql://u@handler/d?connect_timeout=20")},
	}
	must.Equal(t, options.maxDuration(), 2*time.Minute+4*time.Minute+3*20*time.Second)
}
