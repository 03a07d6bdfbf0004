package prunermodel

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// episode is one table, one declaration, and some runs of the pruner.
type episode struct {
	stage *stage
	dice  dice
	table table
	zone  *time.Location
	job   job
	story []string // what happens, in words
}

// play plays the episode of a seed. It returns its description and what was wrong about it;
// an error says that it could not be played.
func (s *stage) play(ctx context.Context, seed uint64) (story string, wrong []string, err error) {
	e := &episode{stage: s, dice: newDice(seed)}
	now, err := s.clock(ctx)
	if err != nil {
		return "", nil, err
	}
	e.table = randomTable(e.dice, fmt.Sprintf("episode_%d", seed))
	at, err := randomScene(e.dice, e.table, now)
	if err != nil {
		return "", nil, err
	}
	c := randomContent(e.dice, e.table, at)
	e.zone, e.job = at.zone, randomJob(e.dice, e.table, at, c)
	e.tell("%s", e.table)
	e.tell("%s", c)
	e.tell("%s", e.job)
	if err = s.set(ctx, e.dice, e.table, c); err == nil {
		wrong, err = e.runs(ctx)
	}
	err = errors.Join(err, s.clear(ctx, e.table))
	return strings.Join(e.story, "\n"), wrong, err
}

func (e *episode) tell(format string, arguments ...any) {
	e.story = append(e.story, fmt.Sprintf(format, arguments...))
}

// runs are one or two runs to which something happens, and then one that must do all that
// is left.
func (e *episode) runs(ctx context.Context) (wrong []string, err error) {
	for range e.dice.between(1, 2) {
		p := e.randomPart()
		wrong, err = p.play(ctx)
		if err != nil || len(wrong) > 0 {
			return wrong, err
		}
	}
	last := part{episode: e, job: e.job, disturbance: disturbance{kind: nothing}, obstacle: obstacles[0]}
	last.job.DryRun, last.job.MaxDuration = false, time.Minute
	return last.play(ctx)
}

// randomPart is a run with a disturbance, or with an obstacle, or with neither.
func (e *episode) randomPart() part {
	p := part{episode: e, job: e.job, disturbance: disturbance{kind: nothing}, obstacle: obstacles[0], living: e.dice.chance(35)}
	switch n := e.dice.IntN(100); {
	case n < 65:
		p.disturbance = randomDisturbance(e.dice)
		p.disturbance.adapt(e.dice, &p.job)
	case n < 80:
		p.obstacle = pick(e.dice, obstacles[1:]...)
		p.living = false
	}
	p.apart = p.disturbance.kind == killed || e.dice.chance(10)
	if p.disturbance.kind == stopped {
		p.apart = false // the context of this process is what ends
	}
	return p
}
