package holdfastgocron

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	holdfast "holdfast/clients/go"
)

const (
	// maxHandover is how long after the start of a second a follower waits to become the leader.
	// The wait lets a successor whose clock is ahead run a tick that the old leader has not reached.
	// gocron sets its next timer only after the wait, so it must be below a second.
	maxHandover = 700 * time.Millisecond

	campaignBackoff = time.Second
)

// ErrNotLeader means that another host runs the jobs of the current second, or that no host leads.
var ErrNotLeader = errors.New("holdfastgocron: this host is not the leader")

// An Elector is a [gocron.Elector] that lets one host run all jobs.
//
// gocron tells an elector neither the job nor the tick. The leader therefore claims each second of
// its own clock in which it starts jobs, and later leaders start no jobs in those seconds. A tick
// falls in the same second on all hosts, however much their clocks differ.
type Elector struct {
	hf      *holdfast.Client
	options Options
	key     string // contains the last claimed second
	stop    context.CancelFunc
	stopped chan struct{}
	writing chan struct{} // a mutex for claims, whose wait can be cancelled

	mu      sync.Mutex
	term    *term         // nil while this host does not lead
	elected chan struct{} // closed and replaced when a term begins
	// This host has claimed the seconds after floor, up to and including last. They remain its own
	// when the term is over, because no other host will start their jobs.
	floor, last int64
}

type term struct {
	*holdfast.Leadership
	floor int64 // the last second that was claimed before this term
}

// NewElector returns an elector for gocron.WithDistributedElector, which campaigns in the election
// with the given name until it is closed.
func NewElector(hf *holdfast.Client, name string, options Options) *Elector {
	ctx, stop := context.WithCancel(context.Background())
	e := &Elector{
		hf: hf, options: options.withDefaults(), key: name + ":claimed", stop: stop,
		stopped: make(chan struct{}), writing: make(chan struct{}, 1), elected: make(chan struct{}),
	}
	go e.campaign(ctx, name)
	return e
}

func (e *Elector) campaign(ctx context.Context, name string) {
	defer close(e.stopped)
	for {
		err := e.hf.Election(name).Lead(ctx, "gocron", e.lead)
		if ctx.Err() != nil || errors.Is(err, holdfast.ErrClosed) {
			return
		}
		e.options.Logger.Warn("holdfastgocron: the campaign failed and is retried",
			"election", name, "error", err)
		select {
		case <-ctx.Done():
		case <-time.After(campaignBackoff):
		}
	}
}

func (e *Elector) lead(ctx context.Context, leadership *holdfast.Leadership) error {
	// Earlier leaders can no longer write the key, so its value is final.
	t := &term{Leadership: leadership}
	record, err := e.hf.KV.Get(ctx, e.key)
	if err == nil {
		t.floor, err = strconv.ParseInt(string(record.Value), 10, 64)
	}
	if err != nil && !errors.Is(err, holdfast.ErrNotFound) {
		return fmt.Errorf("reading %s: %w", e.key, err)
	}
	if claimed := time.Unix(t.floor, 0); claimed.After(e.options.Clock.Now().Add(time.Second)) {
		e.options.Logger.Warn("holdfastgocron: the previous leader's clock was ahead of this host's, "+
			"so jobs are paused", "until", claimed, "key", e.key)
	}
	e.mu.Lock()
	e.term = t
	close(e.elected)
	e.elected = make(chan struct{})
	e.mu.Unlock()

	<-ctx.Done()
	// A claim that is in progress must reach the cluster before the resignation.
	e.writing <- struct{}{}
	defer func() { <-e.writing }()
	e.mu.Lock()
	defer e.mu.Unlock()
	e.term = nil
	return nil
}

// IsLeader implements [gocron.Elector]. It returns nil if this host runs the jobs of the current
// second. On a follower, it blocks for up to 0.8 seconds.
func (e *Elector) IsLeader(ctx context.Context) error {
	now := e.options.Clock.Now()
	second := now.Add(maxEarly).Unix()
	var handover <-chan time.Time
	for {
		e.mu.Lock()
		elected := e.elected
		e.mu.Unlock()
		if leads, err := e.claim(ctx, second); leads {
			return err
		}
		if handover == nil {
			timer := e.options.Clock.NewTimer(time.Unix(second, 0).Add(maxHandover).Sub(now))
			defer timer.Stop()
			handover = timer.Chan()
		}
		select {
		case <-elected:
		case <-handover:
			return ErrNotLeader
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// claim reports false if this host has to become the leader first. Otherwise the error is nil if
// the second belongs to this host.
func (e *Elector) claim(ctx context.Context, second int64) (bool, error) {
	select {
	case e.writing <- struct{}{}:
		defer func() { <-e.writing }()
	case <-ctx.Done():
		return true, ctx.Err()
	}
	e.mu.Lock()
	t, isOwn := e.term, e.floor < second && second <= e.last
	e.mu.Unlock()
	switch {
	case isOwn:
		return true, nil
	case t == nil || t.Err() != nil:
		return false, nil
	case second <= t.floor:
		return true, ErrNotLeader
	}
	_, err := e.hf.KV.Put(ctx, e.key, strconv.AppendInt(nil, second, 10), holdfast.HeldBy(t))
	if err != nil {
		e.options.Logger.Warn("holdfastgocron: the leader skips a run", "error", err)
		return true, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.floor, e.last = t.floor, second
	return true, nil
}

// Close resigns, so that another host takes over at once. Call it before you shut the scheduler
// down, because a leader whose scheduler has stopped runs no jobs. Close returns when the last
// second that this host has claimed is over, so that the scheduler can still start the jobs of that
// second. It does not wait for jobs that are in progress.
func (e *Elector) Close() {
	e.stop()
	<-e.stopped
	e.mu.Lock()
	end := time.Unix(e.last+1, 0).Add(-maxEarly)
	e.mu.Unlock()
	time.Sleep(min(end.Sub(e.options.Clock.Now()), time.Second))
}
