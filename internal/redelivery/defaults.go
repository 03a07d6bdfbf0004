package redelivery

import "time"

// Defaults of Symfony's retry strategy. The defaults of a transport type are in that type's file.
const (
	DefaultMaxRetries int64 = 3
	DefaultDelay            = time.Second
	DefaultMultiplier       = 2 * One
	DefaultMaxDelay         = time.Duration(0) // no limit
	DefaultJitter           = One / 10
)

// DefaultInboxRetention is the age at which Symfony 8.2 deletes a record, in handler transactions,
// if the inbox has no "retention" option (Messenger/Bridge/Doctrine/Inbox/DoctrineInbox.php).
// Symfony ignores the redelivery window.
const DefaultInboxRetention = 604_800 * time.Second

// The operator's defaults for values that Symfony's configuration does not state. The CRD has the same defaults.
const (
	DefaultLostAcks       int64 = 1
	DefaultMaxDowntime          = 24 * time.Hour
	DefaultReplayWindow         = time.Duration(0)
	DefaultMaxHandlerTime       = time.Minute
	DefaultMaxWorkerHang        = 2 * time.Hour
)
