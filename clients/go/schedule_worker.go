package holdfast

import (
	"context"
	"maps"
	"sync"
	"time"
)

// Work declares the job, and then calls handle for each run that the cluster assigns to this
// worker, in a goroutine of its own. Any number of processes can work on the same job. The worker
// continues through outages of any length.
//
// If handle returns nil, the run is done. If handle returns an error or panics, the attempt has
// failed. The handler's context is cancelled before the run can pass to another worker, when
// [MaxRun] has passed, and when an operator stops the run ([ErrStopped]). After that, nil no longer
// means that the run is done, so a handler that did finish must call [Run.Finish]. Unless the job is
// [Private], the cluster stores an error, formatted with %+v, as the attempt's output. Only a
// handler that has never consulted its context is still done after a loss.
//
// A handler that is still running a margin after its context was cancelled is reported as stuck,
// to the log and to [OnError]. The worker keeps waiting for it, so that runs do not overlap.
//
// When ctx is done, Work claims nothing more, and lets the runs finish for the [Drain] time. It
// then cancels their contexts and abandons them. Work returns nil once all handlers have returned.
// It returns an error if the cluster rejects the definition or the worker, or if the client is
// closed.
func (s *Schedule) Work(
	ctx context.Context, handle func(context.Context, *Run) error, options ...WorkOption,
) error {
	w := &jobWorker{schedule: s, handle: handle, running: map[*Run]chan struct{}{}}
	w.c, w.drain = s.c, never
	if err := w.configure("Schedule.Work", options, "Drain"); err != nil {
		return err
	}
	return w.run(ctx, w.claimRuns, w.awaitAll)
}

// A jobWorker follows "Job workers" in docs/internals/client-rules.md.
type jobWorker struct {
	worker
	schedule *Schedule
	handle   func(context.Context, *Run) error

	description, report announcement
	reportedLease       string // the lease of the latest report

	mu          sync.Mutex
	running     map[*Run]chan struct{} // each channel is closed when the run's handler has returned
	cancelClaim context.CancelFunc
}

// claimRuns keeps one claim waiting, even during a run, because the cluster decides about overlaps.
func (w *jobWorker) claimRuns() error {
	// The job is declared again only if it was forgotten, and then without replacing a definition
	// that a newer worker has stored meanwhile.
	defined, forgotten := false, false
	for w.claiming.Err() == nil {
		var err error
		if !defined {
			err = w.schedule.define(w.claiming, forgotten)
			if defined = err == nil; defined {
				w.declared()
			}
		} else if err = w.claimRun(); codeOf(err) == "NO_SUCH_JOB" {
			defined, forgotten, err = false, true, nil
		}
		if err != nil {
			if err := w.survive(err, "job", w.schedule.job); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *jobWorker) declared() {
	w.reportedLease = "" // If the job was forgotten, so were its reports.
	if w.schedule.description != nil {
		w.description.send(&w.worker, "job.describe", w.schedule.description)
	}
}

// reportOn reports the definition once for each lease, so that the cluster can notice a stored
// definition that no live worker has declared.
func (w *jobWorker) reportOn(lease string) {
	if lease != w.reportedLease {
		params := maps.Clone(w.schedule.definition)
		params["lease"], w.reportedLease = lease, lease
		w.report.send(&w.worker, "job.report", params)
	}
}

func (w *jobWorker) claimRun() error {
	ctx, cancel := context.WithCancel(w.claiming)
	defer cancel()
	w.mu.Lock()
	w.cancelClaim = cancel
	w.mu.Unlock()
	if stopped := w.lostRun(); stopped != nil {
		select {
		case <-stopped:
		case <-w.claiming.Done():
		}
		return nil
	}

	var g grant
	cl := grantClaim(w.working, "job.claim", fields{"job": w.schedule.job}, runHold, &g)
	cl.onLease = w.reportOn
	holds, err := w.session.attempt(ctx, cl)
	switch {
	case err != nil && (ctx.Err() != nil || isLeaseGone(err)):
	case err != nil:
		return err
	case ctx.Err() != nil || holds[0].Err() != nil || w.lostRun() != nil:
		holds[0].discard()
	default:
		w.start(&Run{
			Held: &Held{holds[0]}, Job: w.schedule.job,
			ScheduledAt: time.UnixMilli(g.Slot), Attempt: g.Attempt,
		}, fromMillis(g.MaxRunMs))
	}
	return nil
}

// lostRun returns the channel of a lost run whose handler has not returned, or nil. The cluster
// considers such a run abandoned, so a claim could start it a second time in this process.
func (w *jobWorker) lostRun() <-chan struct{} {
	if w.schedule.definition["overlap"] == string(OverlapAllow) {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for run, stopped := range w.running {
		if run.checkDeadline(); run.loss.Load() != nil {
			return stopped
		}
	}
	return nil
}

// start performs a run. The limit comes with the claim, so every worker follows the latest
// definition.
func (w *jobWorker) start(run *Run, limit time.Duration) {
	stopped := make(chan struct{})
	w.mu.Lock()
	w.running[run] = stopped
	w.mu.Unlock()

	var overdue <-chan time.Time
	if limit > 0 {
		overdue = time.After(limit)
	}
	w.handlers.Add(1)
	go func() {
		defer w.handlers.Done()
		for lost := run.lost; ; {
			select {
			case <-stopped:
				return
			case <-overdue:
				w.c.locked(w.c.closed, func() { run.interrupt(overdueError{limit}) })
			case <-lost:
				lost = nil
				if w.lostRun() != nil {
					w.mu.Lock()
					w.cancelClaim()
					w.mu.Unlock()
				}
			}
		}
	}()

	if w.c.settings.Intercept != nil {
		run.operation = &Operation{
			Kind: OperationRun, Name: run.Job, ID: run.ScheduledAt.UnixMilli(), Attempt: run.Attempt,
		}
	}
	handle := func() error { return w.handle(run.Context(), run) }
	onStuck := func() {
		w.notify(run.describe(), run.logStuck("name", run.name, "token", run.token,
			"job", run.Job, "scheduledAt", run.ScheduledAt, "attempt", run.Attempt))
	}
	w.spawn(run.hold, handle, onStuck, func(returned error) {
		verdict, failure := judge(run.hold, returned, w.isPastDrain())
		w.mu.Lock()
		delete(w.running, run)
		w.mu.Unlock()
		close(stopped)
		// An error that only repeats the order to stop says nothing new.
		ctx := run.Context()
		isNews := returned != nil && returned != ctx.Err() && returned != context.Cause(ctx)
		if returned != nil {
			run.cancel(nil) // The handler's goroutines must stop before the run can be retried.
		}
		if verdict == workFailed && isNews && !w.isPrivate() {
			run.attachOutput(returned)
		}
		w.finish(run, verdict, failure)
	})
}

func (w *jobWorker) finish(run *Run, verdict verdict, failure error) {
	run.noteFailure(failure)
	log := w.c.settings.Logger.With(
		"job", run.Job, "scheduledAt", run.ScheduledAt, "attempt", run.Attempt)
	if failure != nil && verdict != workInterrupted {
		log.ErrorContext(run.logValues(), "holdfast: a run has failed", "error", failure)
		w.notify(run.describe(), failure)
	}
	switch verdict {
	case workSettled:
	case workInterrupted:
		run.releaseAndWait(releaseWithin)
	default:
		if err := w.record(run, failure); err != nil {
			run.noteFailure(err)
			log.WarnContext(run.logValues(), "holdfast: the outcome of a run could not be recorded",
				"error", err)
			w.notify(run.describe(), err)
		}
	}
}

func (w *jobWorker) isPrivate() bool { return w.schedule.description["private"] == true }

func (w *jobWorker) record(run *Run, failure error) error {
	switch failure.(type) {
	case nil, overdueError:
	case *StoppedError:
		return run.finish("failed", "") // The cluster itself records who stopped a run.
	default:
		if w.isPrivate() { // The message may contain a secret.
			return run.finish("failed", "the function failed")
		}
	}
	return run.Finish(failure)
}
