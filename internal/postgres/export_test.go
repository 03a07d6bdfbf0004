package postgres

import "github.com/messaginginbox/operator/internal/egress"

// LargeResponses returns the number of reserved response slots.
func LargeResponses() int { return largeResponses.Len() }

// Parse is connect.Parse, which the tests in this package cannot import.
func Parse(raw string) (*Config, error) { return ParseWith(raw, &egress.Policy{LocalFiles: true}) }

// ParseWith returns the Config of a URL under a policy.
func ParseWith(raw string, policy *egress.Policy) (*Config, error) {
	settings, err := ParseURL(raw)
	if err != nil {
		return nil, err
	}
	return NewConfig(settings, Options{Dialer: egress.Dialer{Policy: policy}})
}
