package holdfast

import (
	"context"
	"errors"
	"strconv"
	"time"
)

const (
	firstRestartBackoff = time.Second
	// A call of the handler that lasts for longestRestartBackoff also resets the delay.
	longestRestartBackoff = 30 * time.Second
)

// runTenure requests a partition's lock, and works until the lock is lost or tenure is done.
func (w *partitionWorker) runTenure(tenure context.Context, index int) {
	lock := fields{"name": w.set.name + "/" + strconv.Itoa(index)}
	cl := grantClaim(w.working, "lock.acquire", lock, lockHold, new(grant))
	// After an unknown outcome, attempt gives up the lease, which ends the membership and tenure.
	switch holds, err := w.session.attempt(tenure, cl); {
	case err == nil:
		// An event that arrived before the grant may have moved the partition, and ends the tenure.
		w.c.mu.Lock()
		w.c.waitUntil(tenure, time.Minute, w.shares.isDelivered)
		w.c.mu.Unlock()
		w.keepRunning(tenure, &Partition{&Held{holds[0]}, index, w.set.count})
		holds[0].discard()
	case tenure.Err() != nil:
	case isTemporary(err) || err.Code == "TOO_MANY_REQUESTS":
		w.warnOfRetry("holdfast: the worker is requesting a partition again", err)
		sleep(tenure, workerBackoff)
	default:
		w.stop(err)
	}
}

// keepRunning calls the handler repeatedly until it is told to stop or has released the lock.
func (w *partitionWorker) keepRunning(tenure context.Context, p *Partition) {
	delay := firstRestartBackoff
	p.failures = &failureSeries{hold: p.hold, callSince: never, since: never}
	for tenure.Err() == nil && p.Err() == nil && w.c.closing.Err() == nil {
		began := w.c.clock.now()
		p.failures.callBegan()
		err := w.callHandler(tenure, p)
		p.failures.callEnded(err)
		if err != nil {
			w.c.settings.Logger.WarnContext(p.logValues(),
				"holdfast: the handler of a partition has failed", "name", p.name, "error", err)
			w.notify("partition "+p.name, err)
		}
		if w.c.clock.now()-began >= longestRestartBackoff {
			delay = firstRestartBackoff
		}
		select {
		case <-time.After(delay):
		case <-tenure.Done():
		case <-p.lost:
		}
		delay = min(2*delay, longestRestartBackoff)
	}
}

// callHandler supervises one call. It returns nil for an error that only repeats an order to stop.
func (w *partitionWorker) callHandler(tenure context.Context, p *Partition) error {
	ctx, tell := context.WithCancelCause(p.ctx.Context)
	defer tell(nil)
	result, stuck := make(chan error, 1), make(chan struct{}, 1)
	w.spawn(p.hold,
		func() error { return w.handle(&holdContext{ctx, p.hold}, p) },
		func() {
			w.notify("partition "+p.name, p.logStuck("name", p.name, "token", p.token))
			if w.c.closing.Err() == nil { // Close releases the partition itself.
				stuck <- struct{}{}
			}
		},
		func(err error) { result <- err })

	var graceEnd, patienceEnd <-chan time.Time
	recovered := time.After(recoveredAfter)
	for moved := tenure.Done(); ; {
		select {
		case <-moved:
			p.checkDeadline()
			tell(ErrHandOver)
			// The report follows the handler's stop time, which is the last part of the grace period.
			moved, graceEnd = nil, time.After(w.grace-p.stopWithin())
		case <-recovered:
			p.failures.recovered()
		case <-graceEnd:
			p.c.locked(p.c.closed, func() { p.function.told() })
		case <-stuck:
			w.update(func() { w.stuck[p.Index] = true })
			patienceEnd = time.After(stuckTTLs * p.lease.ttl)
		case <-patienceEnd:
			w.stop(w.stuckError())
		case err := <-result:
			if ctx.Err() != nil && (errors.Is(err, context.Canceled) ||
				errors.Is(err, ErrHandOver) || errors.Is(err, ErrLost)) {
				return nil
			}
			return err
		}
	}
}
