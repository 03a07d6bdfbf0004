//go:build integration && extended

package simulation

import (
	"testing"
	"time"

	"github.com/messaginginbox/operator/internal/redelivery"
)

func TestRenewal_ProgressesThroughYearsOfPauses(t *testing.T) {
	nights, weekends := every(day, 11*time.Hour), every(week, 59*time.Hour)
	for name, resumes := range map[string]func(time.Duration) time.Duration{
		"four hours each night": every(day, 4*time.Hour),
		"daily":                 every(day, day),
		"weekends":              every(week, 60*time.Hour),
		"daily on weekdays":     func(at time.Duration) time.Duration { return every(week, 2*day)(every(day, day)(at)) },
		"one long pause":        every(3*week, 108*time.Hour),
		"office hours":          func(at time.Duration) time.Duration { return weekends(nights(at)) },
	} {
		for _, workQueue := range []redelivery.Type{
			redelivery.Doctrine, redelivery.AMQP, redelivery.Redis, redelivery.SQS, redelivery.Beanstalkd,
			redelivery.MongoDB, redelivery.AmpSQL, redelivery.Custom,
		} {
			t.Run(name+"/"+string(workQueue), func(t *testing.T) {
				checkPauses(t, workQueue, resumes)
			})
		}
	}
}
