package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/beanstalkd/go-beanstalk"

	"github.com/messaginginbox/operator/internal/boundary"
	"github.com/messaginginbox/operator/internal/redelivery"
)

func init() {
	register(redelivery.Beanstalkd, kind{look: beanstalkd, url: "beanstalkd://host:11300"})
}

// beanstalkd asks for the tube's statistics, and for those of the job at its head, which
// stays where it is.
func beanstalkd(ctx context.Context, target Target) (Observation, error) {
	connection, err := boundary.Current().Dial(ctx, "tcp", withPort(target.dsn.Host, "11300"))
	if err != nil {
		return Observation{}, err
	}
	client := beanstalk.NewConn(newBeanstalkdConn(connection))
	defer func() { _ = client.Close() }() // nothing depends on a clean goodbye
	if deadline, limited := ctx.Deadline(); limited {
		if err = connection.SetDeadline(deadline); err != nil {
			return Observation{}, err
		}
	}
	name := cmp.Or(target.Place.Queue, target.option("tube_name", "default"))
	tube := beanstalk.NewTube(client, name)
	statistics, err := tube.Stats()
	var observation Observation
	if errors.Is(err, beanstalk.ErrNotFound) {
		observation.gap(fmt.Sprintf("there is no tube %s: beanstalkd forgets an empty tube that nobody uses, so it is either empty or its name is wrong", name))
		return observation, nil
	}
	if err != nil {
		return Observation{}, err
	}
	for key, count := range map[string]*int64{
		"current-jobs-ready": &observation.Pending, "current-jobs-delayed": &observation.Delayed,
		"current-jobs-reserved": &observation.InFlight, "current-jobs-buried": &observation.Stuck,
	} {
		if *count, err = strconv.ParseInt(statistics[key], 10, 64); err != nil {
			return Observation{}, failed(ReasonUnexpectedError, "%s: the statistics of the tube %s have no number %s", target.Broker(), name, key)
		}
	}
	observation.Settings.KeepsHandled = observation.Stuck > 0 // somebody can kick them
	err = readAges(client, tube, target.before, &observation)
	return observation, err
}

// readAges reads the age and the time to run of the next ready and the next buried job, and of the oldest one of the look before: while a
// worker has a job, only who knows its id can ask for it.
func readAges(client *beanstalk.Conn, tube *beanstalk.Tube, before *Observation, observation *Observation) error {
	var jobs []uint64
	if before != nil && before.oldestJob != 0 {
		jobs = append(jobs, before.oldestJob)
	}
	for _, peek := range []func() (uint64, []byte, error){tube.PeekReady, tube.PeekBuried} {
		id, _, err := peek()
		if err != nil && !errors.Is(err, beanstalk.ErrNotFound) {
			return err
		}
		if err == nil {
			jobs = append(jobs, id)
		}
	}
	for _, id := range jobs {
		if err := readAge(client, tube, id, observation); err != nil {
			return err
		}
	}
	isFirst := before == nil || before.AgeUnknown
	observation.AgeUnknown = isFirst && observation.Oldest == nil && observation.InFlight > 0
	return nil
}

func readAge(client *beanstalk.Conn, tube *beanstalk.Tube, id uint64, observation *Observation) error {
	job, err := client.StatsJob(id)
	if errors.Is(err, beanstalk.ErrNotFound) {
		return nil // a worker has finished it
	}
	if err != nil {
		return err
	}
	if !isIn(tube, job) {
		return nil // a server that started again gave the id of the look before to another job
	}
	if age, err := strconv.ParseInt(job["age"], 10, 32); err == nil {
		// To the minute: an age in whole seconds makes the time of one job flicker.
		entered := time.Now().Add(-time.Duration(age) * time.Second).Truncate(time.Minute)
		if observation.Oldest == nil || entered.Before(*observation.Oldest) {
			observation.oldestJob = id
		}
		observation.sawOldest(entered)
	}
	if ttr, err := strconv.ParseInt(job["ttr"], 10, 32); err == nil {
		timeToRun := time.Duration(ttr) * time.Second
		later(&observation.Settings.TTR, &timeToRun)
	}
	return nil
}

// isIn says whether a job with these statistics is in the tube. Newer servers quote its name.
func isIn(tube *beanstalk.Tube, job map[string]string) bool {
	return strings.Trim(job["tube"], `"`) == tube.Name
}
