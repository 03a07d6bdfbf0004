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

	"github.com/messaginginbox/operator/internal/broker/queuestate"
)

// probeBeanstalkd reads the statistics of the tube and of its next jobs, without reserving them.
func probeBeanstalkd(ctx context.Context, target Target) (queuestate.Observation, error) {
	connection, err := target.Dialer.Dial(ctx, "tcp", withPort(target.dsn.Host, "11300"))
	if err != nil {
		return queuestate.Observation{}, err
	}
	client := beanstalk.NewConn(newBeanstalkdConn(connection))
	defer func() { _ = client.Close() }()
	defer context.AfterFunc(ctx, func() { _ = connection.SetDeadline(time.Now()) })() // the client takes no context
	name := cmp.Or(target.Place.Queue, target.option("tube_name", "default"))
	tube := beanstalk.NewTube(client, name)
	statistics, err := tube.Stats()
	var observation queuestate.Observation
	if errors.Is(err, beanstalk.ErrNotFound) {
		observation.AddGap(fmt.Sprintf("there is no tube %s: it is either empty and unused, or its name is wrong", name))
		return observation, nil
	}
	if err != nil {
		return queuestate.Observation{}, err
	}
	for key, count := range map[string]*int64{
		"current-jobs-ready":    &observation.Pending,
		"current-jobs-reserved": &observation.InFlight, "current-jobs-buried": &observation.Stuck,
	} {
		if *count, err = strconv.ParseInt(statistics[key], 10, 64); err != nil {
			return queuestate.Observation{}, failed(ReasonUnexpectedError, "%s: the statistics of the tube %s have no numeric value for %s",
				target.Broker(), name, key)
		}
	}
	// A buried job may have been handled, and the kick command makes it ready for delivery again.
	observation.Settings.KeepsHandled = observation.Stuck > 0
	err = readAges(client, tube, target.previous, &observation)
	return observation, err
}

// readAges reads the age and time to run (TTR) of the next ready job, the next buried job, and the
// previous probe's oldest job. A worker may have reserved that job since, and a reserved job can be
// found only by its ID.
func readAges(client *beanstalk.Conn, tube *beanstalk.Tube, previous *queuestate.Observation, observation *queuestate.Observation) error {
	var jobs []uint64
	if previous != nil && previous.OldestJob != 0 {
		jobs = append(jobs, previous.OldestJob)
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
	isFirst := previous == nil || previous.AgeUnknown
	observation.AgeUnknown = isFirst && observation.Oldest == nil && observation.InFlight > 0
	return nil
}

func readAge(client *beanstalk.Conn, tube *beanstalk.Tube, id uint64, observation *queuestate.Observation) error {
	job, err := client.StatsJob(id)
	if errors.Is(err, beanstalk.ErrNotFound) {
		return nil // a worker has finished it
	}
	if err != nil {
		return err
	}
	if !inTube(tube, job) {
		return nil // the server restarted and reused the ID
	}
	if age, err := strconv.ParseInt(job["age"], 10, 32); err == nil {
		// The age is in whole seconds. Truncate so that the result is stable between probes.
		entered := time.Now().Add(-time.Duration(age) * time.Second).Truncate(time.Minute)
		if observation.Oldest == nil || entered.Before(*observation.Oldest) {
			observation.OldestJob = id
		}
		observation.UpdateOldest(entered)
	}
	if ttr, err := strconv.ParseInt(job["ttr"], 10, 32); err == nil {
		keepMax(&observation.Settings.TTR, time.Duration(ttr)*time.Second)
	}
	return nil
}

// inTube reports whether the job belongs to tube. Newer servers quote the tube name.
func inTube(tube *beanstalk.Tube, job map[string]string) bool {
	return strings.Trim(job["tube"], `"`) == tube.Name
}
