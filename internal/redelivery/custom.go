package redelivery

// Custom is a transport with an unknown broker. Its window must be declared.
const Custom Type = "custom"

var customKind = kind{
	redelivery: func(t Transport, _ kind) part { return unknown(windowField(t)) },
	retryDelays: func(t Transport, k kind) part {
		// The retry strategy gives only a lower bound: the broker may add to each delay.
		return known(strategyDelays(t, k).known).plus(unknown(windowField(t)))
	},
}
