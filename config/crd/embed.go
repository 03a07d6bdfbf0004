// Package crd embeds the MessagingInbox CRD, so that the CLI can default and validate manifests as
// the API server does.
package crd

import (
	_ "embed"
)

// Definition is the CustomResourceDefinition of MessagingInbox as YAML, generated
// from the markers in api/v1alpha1. It must not be changed.
//
//go:embed bases/messaginginboxes.yaml
var Definition []byte
