package symfony

import (
	"fmt"
	"time"
)

// UUIDv7 returns the id that symfony/uid could give a message that is sent at this time.
func UUIDv7(sent time.Time) string {
	millis := sent.UnixMilli()
	return fmt.Sprintf("%08x-%04x-74f5-8b54-a0c972d47d64", millis>>16, millis&0xffff)
}

// FailedJSON is like JSON for a message that has failed in these transports, in this order.
func FailedJSON(id string, transports ...string) (headers, body string) {
	var failures []map[string]string
	for _, transport := range transports {
		failures = append(failures, map[string]string{"originalReceiverName": transport})
	}
	return encoded(map[string]string{
		"type":                     message,
		"X-Message-Stamp-" + stamp: encoded([]map[string]string{{"id": id}}),
		`X-Message-Stamp-Symfony\Component\Messenger\Stamp\SentToFailureTransportStamp`: encoded(failures),
	}), `{"order":5}`
}
