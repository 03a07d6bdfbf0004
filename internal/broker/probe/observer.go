package probe

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/messaginginbox/operator/internal/broker/queuestate"
)

// Limits of concurrent probes. One tenant's unresponsive brokers must not delay other tenants.
const (
	maxProbes             = 16
	maxProbesPerNamespace = maxProbes / 4
)

// retryInterval caps the probe interval while an owner is unhealthy or one of its probes fails, so
// that a fix shows soon.
const retryInterval = time.Minute

// Observer probes targets periodically in the background, so that callers never wait for a
// broker. Targets are grouped by owner, a resource's "namespace/name". Probes of the same broker run
// one at a time. An Observer is safe for concurrent use.
type Observer struct {
	interval time.Duration
	changed  func(owner string)
	clock    func() time.Time
	ctx      context.Context //nolint:containedctx // Close cancels the probes through it
	cancel   context.CancelFunc
	running  sync.WaitGroup

	mutex    sync.Mutex
	owners   map[string]*watch
	limiters map[string]*limiter
}

// watch holds one owner's targets and their results.
type watch struct {
	identity []string
	targets  []Target
	results  []queuestate.Result
	busy     bool
	// started is when the latest probes started.
	started time.Time
	// unhealthy is the last value of SetUnhealthy.
	unhealthy bool
}

// isDue reports whether the targets should be probed again.
func (w *watch) isDue(interval time.Duration, now time.Time) bool {
	failing := slices.ContainsFunc(w.results, func(result queuestate.Result) bool { return result.Failure != nil })
	if failing || w.unhealthy {
		interval = min(interval, retryInterval)
	}
	return now.Sub(w.started) >= interval
}

// limiter is a reference-counted semaphore for a broker, a namespace or the whole observer.
type limiter struct {
	slots chan struct{}
	refs  int
	// timeouts counts a broker's consecutive timeouts. A broker's limiter has a single slot, and only
	// the holder of that slot may access this field and the fields below.
	timeouts      int
	lastTimeout   *queuestate.Failure
	lastTimeoutAt time.Time
}

// NewObserver starts an Observer, which the caller must close. It calls changed from another
// goroutine whenever an owner's results change.
func NewObserver(interval time.Duration, clock func() time.Time, changed func(owner string)) *Observer {
	ctx, cancel := context.WithCancel(context.Background())
	o := &Observer{
		interval: interval, changed: changed, clock: clock, ctx: ctx, cancel: cancel,
		owners: map[string]*watch{}, limiters: map[string]*limiter{},
	}
	o.running.Go(o.loop)
	return o
}

// Results sets the owner's targets and returns their latest results without blocking. If any target
// or its credentials changed, the owner's earlier results are discarded.
func (o *Observer) Results(owner string, targets []Target) []queuestate.Result {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	w := o.owners[owner]
	identity := identityOf(targets)
	if w == nil || !slices.Equal(w.identity, identity) {
		w = &watch{identity: identity, results: make([]queuestate.Result, len(targets))}
		for i, target := range targets {
			w.results[i] = queuestate.Result{Transport: target.Transport, Declared: target.Declared()}
		}
		o.owners[owner] = w
		w.targets = targets
		o.start(owner, w)
	}
	w.targets = targets
	return slices.Clone(w.results)
}

// SetUnhealthy sets whether the owner waits for a fix. If so, its targets are probed every minute. Call
// it after Results, which clears the value if the targets have changed.
func (o *Observer) SetUnhealthy(owner string, unhealthy bool) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	if w := o.owners[owner]; w != nil {
		w.unhealthy = unhealthy
	}
}

// loop starts probes as they become due.
func (o *Observer) loop() {
	ticker := time.NewTicker(min(o.interval, time.Second))
	defer ticker.Stop()
	for {
		select {
		case <-o.ctx.Done():
			return
		case <-ticker.C:
		}
		now := o.clock()
		o.mutex.Lock()
		for owner, w := range o.owners {
			if w.isDue(o.interval, now) {
				o.start(owner, w)
			}
		}
		o.mutex.Unlock()
	}
}

// start probes an owner's targets unless they are being probed already. The caller holds o.mutex.
func (o *Observer) start(owner string, w *watch) {
	if w.busy || len(w.targets) == 0 || o.ctx.Err() != nil {
		return
	}
	w.busy = true
	w.started = o.clock()
	targets := slices.Clone(w.targets)
	o.running.Go(func() { o.probeAll(owner, w, targets) })
}

// Forget stops probing an owner's targets and discards their results.
func (o *Observer) Forget(owner string) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	delete(o.owners, owner)
}

// Close cancels all probes and waits for them to end.
func (o *Observer) Close() {
	o.mutex.Lock() // keeps start from adding a probe during Wait
	o.cancel()
	o.mutex.Unlock()
	o.running.Wait()
}

// probeAll probes an owner's targets concurrently and stores the results.
func (o *Observer) probeAll(owner string, w *watch, targets []Target) {
	fresh := make([]queuestate.Result, len(targets))
	var probes sync.WaitGroup
	for i := range targets {
		probes.Go(func() { fresh[i] = o.probeOne(owner, targets[i]) })
	}
	probes.Wait()

	o.mutex.Lock()
	changed := false
	for i := range fresh {
		previous := w.results[i]
		if fresh[i].Seen == nil {
			fresh[i].Seen = previous.Seen // keep the last successful observation
		}
		isFirstResult := previous.At.IsZero()
		isSame := reflect.DeepEqual(previous.Seen, fresh[i].Seen) && reflect.DeepEqual(previous.Failure, fresh[i].Failure)
		if isFirstResult || !isSame {
			changed = true
		}
	}
	w.results = fresh
	w.busy = false
	current := o.owners[owner] == w
	o.mutex.Unlock()
	if changed && current && o.ctx.Err() == nil {
		o.changed(owner)
	}
}

func (o *Observer) probeOne(owner string, target Target) queuestate.Result {
	queuedAt := o.clock()
	// Acquire the global slot last, so that probes queued behind a dead broker or a busy namespace
	// do not block other probes. Waiting does not count toward the probe timeout.
	namespace, _, _ := strings.Cut(owner, "/")
	_, releaseNamespace := o.acquire("namespace "+namespace, maxProbesPerNamespace)
	defer releaseNamespace()
	broker, releaseBroker := o.acquire("broker "+target.brokerKey(), 1)
	defer releaseBroker()
	_, releaseGlobal := o.acquire("global", maxProbes)
	defer releaseGlobal()
	if o.ctx.Err() != nil {
		return queuestate.Result{Transport: target.Transport, Declared: target.Declared()}
	}
	seen, err := o.probeIfResponsive(target, broker, queuedAt)
	return NewResult(target, seen, err, o.clock())
}

// unresponsiveAfter is the number of consecutive timeouts after which a broker counts as
// unresponsive. A single timeout may be specific to one queue.
const unresponsiveAfter = 2

// probeIfResponsive probes the target, unless the broker was found unresponsive while this probe was
// queued. Otherwise every queued probe would wait for its own timeout in turn.
func (o *Observer) probeIfResponsive(target Target, b *limiter, queuedAt time.Time) (queuestate.Observation, error) {
	if b.timeouts >= unresponsiveAfter && b.lastTimeoutAt.After(queuedAt) {
		return queuestate.Observation{}, b.lastTimeout
	}
	seen, err := Probe(o.ctx, target)
	var failure *queuestate.Failure
	if errors.As(err, &failure) && failure.Reason == ReasonNoAnswer && !target.timesOutAlone() {
		b.timeouts++
		b.lastTimeout = failure
		b.lastTimeoutAt = o.clock()
	} else {
		b.timeouts = 0
	}
	return seen, err
}

// acquire waits for a slot of the limiter named key, which it creates if needed. It takes no context,
// because Close cancels the running probes, which then release their slots.
func (o *Observer) acquire(key string, slots int) (l *limiter, release func()) {
	o.mutex.Lock()
	if l = o.limiters[key]; l == nil {
		l = &limiter{slots: make(chan struct{}, slots)}
		o.limiters[key] = l
	}
	l.refs++
	o.mutex.Unlock()
	l.slots <- struct{}{}
	return l, func() {
		<-l.slots
		o.mutex.Lock()
		defer o.mutex.Unlock()
		if l.refs--; l.refs == 0 {
			delete(o.limiters, key)
		}
	}
}
