package holdfast

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// partitionWarningInterval limits the log, because thousands of partitions can fail for one cause.
const partitionWarningInterval = 10 * time.Second

// Work joins the set, and calls handle in a goroutine of its own for each partition that this
// worker owns. The handler should run until its context is cancelled. If it returns or panics
// earlier, the worker keeps the partition, logs any error, and calls handle again after a delay
// that grows from 1 to 30 seconds. From the second failure in a row, the partition's progress
// shows the last error.
//
// The [context.Cause] of the handler's context is [ErrHandOver] if the partition moves or the
// worker stops. The partition then stays held until handle has returned or the client is closed.
// After the [Grace] period, handle is reported as stuck. After a loss, the cause is a [*LostError].
//
// Work continues through outages of any length. When ctx is done, Work hands over all partitions
// and returns nil. It returns an error if the cluster rejects the worker permanently, for example
// with the code COUNT_MISMATCH, or if the client is closed. The error matches [ErrStuck] if a
// handler does not stop. The only options that apply are [Grace], [WorkerTTL] and [OnError].
func (s *Partitions) Work(
	ctx context.Context, handle func(context.Context, *Partition) error, options ...WorkOption,
) error {
	c := s.c
	w := &partitionWorker{
		set: s, handle: handle, changed: make(chan struct{}, 1), stuck: map[int]bool{},
		tenures: map[int]context.CancelFunc{}, nextWarning: map[string]instant{},
	}
	w.c, w.grace, w.working = c, 30*time.Second, context.WithoutCancel(ctx)
	if err := w.configure("Partitions.Work", options, "Grace"); err != nil {
		return err
	}
	if w.grace < 0 {
		return invalid("Grace must be at least 0, not %v", w.grace)
	}
	if err := w.enter(); err != nil {
		return err
	}
	defer c.leave()
	w.claiming, w.stop = context.WithCancelCause(ctx)
	defer w.stop(nil)
	defer context.AfterFunc(c.closing, func() { w.stop(closedError("")) })()

	for w.claiming.Err() == nil {
		w.serveOnNewLease()
		sleep(w.claiming, workerBackoff)
	}
	if cause := context.Cause(w.claiming); !errors.Is(cause, context.Cause(ctx)) {
		return cause
	}
	return w.stuckError()
}

// A partitionWorker takes and releases the locks of the share that the cluster assigns to it. It is
// a member under one lease at a time, and joins again only after all handlers have returned, so
// that a partition never has two handlers in one worker.
type partitionWorker struct {
	worker
	set     *Partitions
	handle  func(context.Context, *Partition) error
	stop    context.CancelCauseFunc // cancels claiming, with the error that Work returns
	changed chan struct{}           // signals a change of tenures or stuck
	shares  *subscription           // changes only while there are no tenures

	mu    sync.Mutex
	share map[int]bool
	// A tenure is one request for a partition's lock, and the work under the resulting grant.
	tenures     map[int]context.CancelFunc
	stuck       map[int]bool
	nextWarning map[string]instant
}

func (w *partitionWorker) serveOnNewLease() {
	c := w.c
	membership, end := context.WithCancelCause(w.claiming)
	w.session = &session{c: c, ttl: c.settings.TTL, margin: c.settings.Margin, users: 1}
	if w.ttl != 0 {
		w.session.ttl, w.session.margin = w.ttl, w.ttl/5
	}
	w.session.onSpent = func(l *lease) { end(whySpent(l)) }
	defer w.session.leave()

	end(w.followShare(membership))
	if err := context.Cause(membership); isTemporary(err) {
		w.warnOfRetry("holdfast: the worker of partitions is joining again", err)
	} else {
		w.stop(err)
	}
	w.awaitTenures()
}

func whySpent(l *lease) error {
	loss := l.unproven()
	if l.loss != nil {
		loss = *l.loss
	} else if l.proven {
		return errLeaseReplaced
	}
	loss.Name = "the share"
	return &loss
}

// followShare joins the set, and returns the reason why the membership has ended.
func (w *partitionWorker) followShare(ctx context.Context) error {
	const join = "partition.join"
	c := w.c
	c.mu.Lock()
	l, failure := w.session.obtain(ctx, join, c.settings.Timeout)
	if failure == nil {
		l.isMember = true
	}
	c.mu.Unlock()
	if failure != nil {
		return failure
	}
	member := fields{"name": w.set.name, "lease": l.id}
	params := maps.Clone(member)
	if params["count"] = int64(w.set.count); w.set.settle != nil {
		params["settleMs"] = millis(*w.set.settle)
	}
	if err := c.do(ctx, newCall(join, params, ordinary), c.settings.Timeout); err != nil {
		return err
	}
	shares := &subscription{op: "partition.observe", params: member, latest: true, noHistory: true}
	w.shares = shares
	err := c.follow(ctx, shares, func(m *message) bool {
		if m.Joined {
			w.setShare(ctx, m.Partitions)
		}
		return m.Joined || m.Event != "share"
	})
	if err == nil {
		err = &Error{Code: "NOT_HELD", Message: "the cluster has removed this worker"}
	}
	// The next owners can queue for the locks while the handlers are stopping.
	c.mu.Lock()
	defer c.mu.Unlock()
	c.start(newCall("partition.leave", member, repeatable), l.ttl)
	return err
}

func (w *partitionWorker) setShare(membership context.Context, partitions []int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.share = make(map[int]bool, len(partitions))
	for _, index := range partitions {
		w.share[index] = true
		w.startTenure(membership, index)
	}
	for index, cancel := range w.tenures {
		if !w.share[index] {
			cancel()
		}
	}
}

// startTenure starts a tenure if the partition is assigned and has none. The caller must hold w.mu.
func (w *partitionWorker) startTenure(membership context.Context, index int) {
	if !w.share[index] || w.tenures[index] != nil || membership.Err() != nil {
		return
	}
	tenure, cancel := context.WithCancel(membership)
	w.tenures[index] = cancel
	go func() {
		w.runTenure(tenure, index)
		cancel()
		w.update(func() {
			delete(w.tenures, index)
			delete(w.stuck, index)
			w.startTenure(membership, index)
		})
	}()
}

// update calls change while it holds w.mu, and wakes awaitTenures.
func (w *partitionWorker) update(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
	select {
	case w.changed <- struct{}{}:
	default:
	}
}

// awaitTenures waits for all handlers. A stopping worker does not wait for stuck handlers.
func (w *partitionWorker) awaitTenures() {
	for running := w.claiming.Done(); ; {
		w.mu.Lock()
		done := len(w.tenures) == 0 || running == nil && len(w.tenures) == len(w.stuck)
		w.mu.Unlock()
		if done {
			return
		}
		select {
		case <-w.changed:
		case <-running:
			running = nil
		case <-w.c.closed.Done():
			return
		}
	}
}

// stuckError returns nil if no handler is stuck.
func (w *partitionWorker) stuckError() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.stuck) == 0 {
		return nil
	}
	return stuckError(fmt.Sprintf("holdfast: handlers of %s are stuck, although they "+
		"were told to stop (partitions %v); restart the process",
		w.set.name, slices.Sorted(maps.Keys(w.stuck))))
}

func (w *partitionWorker) warnOfRetry(msg string, err error) {
	now := w.c.clock.now()
	w.mu.Lock()
	due := now >= w.nextWarning[msg] && w.claiming.Err() == nil
	if due {
		w.nextWarning[msg] = now + partitionWarningInterval
	}
	w.mu.Unlock()
	if due {
		w.c.settings.Logger.WarnContext(w.working, msg, "set", w.set.name, "error", err)
	}
}
