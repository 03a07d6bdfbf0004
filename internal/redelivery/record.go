package redelivery

import "time"

// UntilCommit returns the longest time from a record's timestamp to its commit. Symfony takes the
// timestamp before the INSERT (Messenger/Bridge/Doctrine/Inbox/DoctrineInbox.php). The INSERT
// blocks while another worker handles the same message; if that worker rolls back, the handlers run
// again.
func UntilCommit(handlerTime time.Duration) time.Duration { return multiply(handlerTime, 2) }

// BlindTransports returns the failure transports whose messages are handled again despite their
// records. Symfony looks a record up under the transport in which the message last failed, which is
// the original transport only in the first failure transport.
func (w Window) BlindTransports() []string {
	if len(w.OwnFailureTransports) < 2 {
		return nil
	}
	return w.OwnFailureTransports[1:]
}
