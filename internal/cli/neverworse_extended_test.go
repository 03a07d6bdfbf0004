//go:build integration && extended

package cli

import (
	"testing"
	"time"
)

// Each situation is played with Symfony alone and with the operator, under both retentions. With a year, the
// period is a week, so that renewal has to protect the records from our own DELETE.
func TestOperator_IsNeverWorseThanSymfonyAlone(t *testing.T) {
	t.Parallel()
	for name := range situations {
		for label, retention := range map[string]time.Duration{"7 days": defaultRetention, "1 year": longRetention} {
			t.Run(name+"/"+label, func(t *testing.T) {
				t.Parallel()
				playSituation(t, name, retention)
			})
		}
	}
}
