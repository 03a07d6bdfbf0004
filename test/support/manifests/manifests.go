// Package manifests completes the manifests that tests assemble from fragments.
package manifests

import "strings"

// WithDefaultRetention declares Symfony's default retention in a manifest that has no applicationPeriod.
// It edits the text, so that the deliberate mistakes of a test remain. If the manifest has a retention,
// that must be in flow style.
func WithDefaultRetention(manifest string) string {
	const field = "applicationPeriod: 168h"
	switch {
	case strings.Contains(manifest, "applicationPeriod:"):
		return manifest
	case strings.Contains(manifest, "retention: {"):
		return strings.Replace(manifest, "retention: {", "retention: {"+field+", ", 1)
	case strings.Contains(manifest, "spec: {"):
		return strings.Replace(manifest, "spec: {", "spec: {retention: {"+field+"}, ", 1)
	default:
		return strings.Replace(manifest, "spec:\n", "spec:\n  retention: {"+field+"}\n", 1)
	}
}
