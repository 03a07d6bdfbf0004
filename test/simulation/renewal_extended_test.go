//go:build integration && extended

package simulation

import "testing"

func TestRenewal_CoversRetriesInManyEpisodes(t *testing.T) { checkLongRetries(t, 500) }
