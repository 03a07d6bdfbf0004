//go:build integration && extended

package controllers

import (
	"testing"
)

func TestPruning_Supports300Transports(t *testing.T) {
	t.Parallel()
	mustSupportTransports(t, 300)
}
