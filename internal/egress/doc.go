// Package egress protects the operator from the servers that resources name, which may be hostile.
// It provides the egress policy, and the response limits and errors that protocol clients share.
package egress
