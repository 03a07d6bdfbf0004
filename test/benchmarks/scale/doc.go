// Package scale benchmarks the manager with thousands of resources. It runs the operator binary
// against a real API server and PostgreSQL. Run it with "make bench".
//
// Optional environment variables:
//   - SCALE_SIZES: comma-separated numbers of resources (default 5000)
//   - SCALE_PROFILES: a directory for heap profiles
//   - INBOX_BINARY: an operator binary to use instead of building one
package scale
