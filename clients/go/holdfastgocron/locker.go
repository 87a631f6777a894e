package holdfastgocron

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/go-co-op/gocron/v2"

	holdfast "holdfast/clients/go"
	"holdfast/clients/go/internal/sharedtime"
)

// maxOverlapWait is how long a tick waits for the previous run, which may have started late by this
// host's clock. gocron sets its next timer only after the wait, so it must be below a second.
const maxOverlapWait = 500 * time.Millisecond

// maxShutdownDelay is how long a claim that is in progress can delay the scheduler's shutdown.
const maxShutdownDelay = time.Second

// The [Locker] passes these errors to gocron's AfterLockError listeners. Any other error means that
// the cluster is unavailable or that the job cannot be shared.
var (
	// ErrClaimed means that another host has claimed the tick. This is the normal case on all hosts
	// but one.
	ErrClaimed = errors.New("holdfastgocron: another host has claimed the tick")

	// ErrOverlap means that the tick is skipped, because the previous run is still in progress.
	ErrOverlap = errors.New("holdfastgocron: the previous run is still in progress")

	// ErrNoTick means that gocron started the job although none of its ticks is due.
	ErrNoTick = errors.New("holdfastgocron: no tick is due; for a manual run, use Locker.RunNow")
)

// A Locker is a [gocron.Locker] that lets one host run each tick of a job, and keeps the runs of a
// job from overlapping. It identifies a job by its name, and serves one scheduler.
type Locker struct {
	hf      *holdfast.Client
	options Options

	mu        sync.Mutex
	scheduler gocron.Scheduler
	manual    map[string]int // the number of runs that RunNow has requested, by job name
	// These maps are indexed by the context that gocron passes both to Lock and to the task. gocron
	// cancels and replaces that context when the job is updated or stopped.
	jobs    map[context.Context]*job
	running map[context.Context]*holdfast.Held
}

type job struct {
	gocron.Job
	period   time.Duration
	previous time.Time // the tick that Lock handled last; guarded by the locker's mutex
}

// NewLocker returns a locker for gocron.WithDistributedLocker or gocron.WithDistributedJobLocker.
// Call [Locker.Attach] before you start the scheduler.
func NewLocker(hf *holdfast.Client, options Options) *Locker {
	return &Locker{
		hf: hf, options: options.withDefaults(), manual: map[string]int{},
		jobs: map[context.Context]*job{}, running: map[context.Context]*holdfast.Held{},
	}
}

// Attach tells the locker which scheduler it serves. gocron passes only the job's name to a locker,
// so the locker asks the scheduler for the scheduled time.
func (l *Locker) Attach(scheduler gocron.Scheduler) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.scheduler = scheduler
}

// RunNow replaces the job's own RunNow method. The run takes place on this host and is no tick, but
// it is skipped if another run of the job is in progress.
func (l *Locker) RunNow(job gocron.Job) error {
	request := func(n int) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.manual[job.Name()] += n
	}
	request(1)
	err := job.RunNow()
	if err != nil {
		request(-1)
	}
	return err
}

// Task returns a task that calls work with the job's lock, whose fencing token increases from run
// to run. Unlike the context of an ordinary task, the context of work is also cancelled if the lock
// is lost, before another host can start the job.
func (l *Locker) Task(work func(context.Context, *holdfast.Held) error) gocron.Task {
	return gocron.NewTask(func(jobCtx context.Context) error {
		l.mu.Lock()
		held := l.running[jobCtx]
		l.mu.Unlock()
		if held == nil {
			return errors.New("holdfastgocron: the job does not use the locker that created its task")
		}
		ctx, cancel := context.WithCancel(held.Context())
		defer cancel()
		defer context.AfterFunc(jobCtx, cancel)()
		return work(ctx, held)
	})
}

// Lock implements [gocron.Locker].
func (l *Locker) Lock(ctx context.Context, name string) (gocron.Lock, error) {
	r, err := l.lock(ctx, name)
	if err == nil {
		return r, nil
	}
	if err != ErrClaimed && ctx.Err() == nil {
		l.options.Logger.Warn("holdfastgocron: this host skips a run", "job", name, "error", err)
	}
	return nil, err
}

func (l *Locker) lock(jobCtx context.Context, name string) (*run, error) {
	j, tick, err := l.identify(jobCtx, name)
	if err != nil {
		return nil, err
	}
	// Other hosts may have seen this host's claim and moved on, so a shutdown must not abort it at once.
	ctx, cancel := context.WithCancel(context.WithoutCancel(jobCtx))
	defer cancel()
	defer context.AfterFunc(jobCtx, func() { time.AfterFunc(maxShutdownDelay, cancel) })()

	r := &run{locker: l, jobCtx: jobCtx}
	// The tick is claimed first, so that only the host that will run it competes for the lock.
	if !tick.IsZero() {
		schedule := l.hf.Schedule(name, holdfast.AtMostOnce(), sharedtime.Option)
		r.claim, err = schedule.Claim(ctx, slotOf(tick, j.period))
		if errors.Is(err, holdfast.ErrHeld) || errors.Is(err, holdfast.ErrFinished) {
			return nil, ErrClaimed
		} else if err != nil {
			return nil, err
		}
	}
	r.held, err = l.hf.Lock(name+":running").Acquire(ctx, holdfast.Wait(maxOverlapWait))
	if errors.Is(err, holdfast.ErrHeld) || err == nil && !r.begin() {
		err = ErrOverlap
	}
	if err != nil {
		r.end(err)
		return nil, err
	}
	return r, nil
}

// identify returns the job and its due tick. The tick is the zero time for a manual run.
func (l *Locker) identify(ctx context.Context, name string) (*job, time.Time, error) {
	var j *job
	var tick time.Time
	done := make(chan error, 1)
	// A scheduler answers no requests while it waits for its jobs to stop, so Lock must not wait for
	// the answer then.
	go func() {
		var err error
		if j, err = l.find(ctx, name); err == nil {
			tick, err = l.takeTick(j)
		}
		done <- err
	}()
	select {
	case err := <-done:
		return j, tick, err
	case <-ctx.Done():
		return nil, time.Time{}, ctx.Err()
	}
}

func (l *Locker) find(ctx context.Context, name string) (*job, error) {
	l.mu.Lock()
	scheduler, known := l.scheduler, l.jobs[ctx]
	l.mu.Unlock()
	if known != nil {
		return known, nil
	}
	if scheduler == nil {
		return nil, errors.New("holdfastgocron: call Locker.Attach before the scheduler starts")
	}
	named := slices.DeleteFunc(scheduler.Jobs(), func(j gocron.Job) bool { return j.Name() != name })
	if len(named) != 1 {
		return nil, fmt.Errorf("holdfastgocron: the attached scheduler has %d jobs named %q; "+
			"give each job its own name with gocron.WithName", len(named), name)
	}
	period, err := periodOf(named[0].Schedule())
	if err != nil {
		return nil, fmt.Errorf("holdfastgocron: the job %q cannot be shared: %w", name, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.jobs[ctx] == nil {
		l.jobs[ctx] = &job{Job: named[0], period: period}
		context.AfterFunc(ctx, func() {
			l.mu.Lock()
			defer l.mu.Unlock()
			delete(l.jobs, ctx)
		})
	}
	return l.jobs[ctx], nil
}

// takeTick returns each due tick once, and otherwise uses up a request of RunNow.
func (l *Locker) takeTick(j *job) (time.Time, error) {
	l.mu.Lock()
	previous := j.previous
	l.mu.Unlock()
	now := l.options.Clock.Now()
	tick, err := dueTick(j, now, previous)
	if err != nil {
		return time.Time{}, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	isNew := !tick.IsZero() && !tick.Equal(j.previous)
	switch {
	case l.manual[j.Name()] > 0 && (!isNew || tick.After(now)):
		l.manual[j.Name()]--
		return time.Time{}, nil
	case isNew:
		j.previous = tick
		return tick, nil
	}
	return time.Time{}, ErrNoTick
}

// A run is the [gocron.Lock] of one run.
type run struct {
	locker *Locker
	jobCtx context.Context
	claim  *holdfast.Run // nil for a manual run
	held   *holdfast.Held
}

// begin reports false if an earlier run has lost its lock, but is still in progress on this host.
func (r *run) begin() bool {
	r.locker.mu.Lock()
	defer r.locker.mu.Unlock()
	if r.locker.running[r.jobCtx] != nil {
		return false
	}
	r.locker.running[r.jobCtx] = r.held
	return true
}

// Unlock records the run as done, or as failed if it lost its lock. gocron does not tell a locker
// whether the task has failed.
func (r *run) Unlock(context.Context) error {
	r.locker.mu.Lock()
	delete(r.locker.running, r.jobCtx)
	r.locker.mu.Unlock()
	return r.end(nil)
}

func (r *run) end(failure error) error {
	err := r.held.Release()
	if failure == nil && errors.Is(err, holdfast.ErrLost) {
		failure = err
	}
	if r.claim != nil {
		err = errors.Join(err, r.claim.Finish(failure))
	}
	return err
}
