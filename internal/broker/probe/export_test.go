//go:build integration

package probe

// WithManagementPort returns a copy of target whose AMQP DSN leads to the management API at port.
func WithManagementPort(target Target, port string) Target {
	target.managementPort = port
	return target
}
