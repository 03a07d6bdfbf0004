package lint

import (
	"testing"

	"github.com/messaginginbox/operator/test/support/must"
)

func TestRun_ReportsAbsentInboxOnce(t *testing.T) {
	for transports, want := range map[string][]string{
		"{ failed: 'doctrine://default', orders: 'amqp://rabbit', mail: 'redis://r' }": {"2:85 transports.orders"},
		"{ orders: 'amqp://rabbit', mail: { dsn: 'redis://r', inbox: true } }":         nil,
		"{ orders: { dsn: 'amqp://rabbit', inbox: '%inbox%' } }":                       nil,
		"{ now: 'sync://' }": nil,
	} {
		findings := lintText(t, "\nmessenger: { failure_transport: failed, transports: "+transports+" }", Facts{})
		must.EqualList(t, foundBy(inboxAbsent, findings), want, transports)
	}
}
