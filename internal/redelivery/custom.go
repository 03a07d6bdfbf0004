package redelivery

// Custom is a transport with an unknown broker. Its window must be declared.
const Custom Type = "custom"

func init() {
	undeclared := func(t Transport) part { return unknown(windowField(t)) }
	register(Custom, kind{redelivery: undeclared, retryDelays: func(t Transport) part {
		// The retry strategy gives only a lower bound: the broker may add to each delay.
		return known(strategyDelays(t).known).plus(undeclared(t))
	}})
}
