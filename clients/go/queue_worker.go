package holdfast

import (
	"context"
	"sync/atomic"
	"time"
)

// maxRateLimitPause limits the pause of a worker that runs until its queue is empty, while a rate
// limit holds items back. Other workers may empty the queue meanwhile, or the limit may change.
const maxRateLimitPause = 5 * time.Second

// Work claims items and calls handle for each, in a goroutine of its own. It never claims more
// items than it can start at once, and it continues through outages of any length.
//
// If handle returns nil, the item is acknowledged. If handle returns an error or panics, the
// attempt has failed, as with [Item.Fail]. The handler may also end the item itself. Its context is
// cancelled before the item can pass to another worker. After that, nil no longer means that the
// item is done, so a handler that did finish must call [Item.Ack]. If the worker's lease could not
// be renewed in time, the attempt counts.
//
// When ctx is done, Work claims nothing more, and lets the handlers finish for the [Drain] time. It
// then cancels their contexts, and gives their items back without counting an attempt. Work returns
// nil once all handlers have returned. It returns an error if the cluster rejects the worker
// permanently or the client is closed.
func (q *Queue[T]) Work(
	ctx context.Context, handle func(context.Context, *Item[T]) error, options ...WorkOption,
) error {
	w := &queueWorker[T]{queue: q, handle: handle, freed: make(chan struct{}, 1)}
	w.c, w.concurrency, w.drain, w.ttl = q.c, 1, 30*time.Second, 30*time.Second
	for _, option := range options {
		option(&w.worker)
	}
	if w.concurrency < 1 || w.concurrency > 1000 {
		return invalid("the concurrency must be between 1 and 1000, not %d", w.concurrency)
	}
	return w.run(ctx, w.claimItems)
}

type queueWorker[T any] struct {
	worker
	queue   *Queue[T]
	handle  func(context.Context, *Item[T]) error
	running atomic.Int64
	freed   chan struct{} // signals that running has decreased
}

func (w *queueWorker[T]) claimItems() error {
	var options []AcquireOption
	if w.untilEmpty {
		options = append(options, Wait(0))
	}
	for w.claiming.Err() == nil {
		running := int(w.running.Load())
		if running == w.concurrency {
			w.awaitHandler()
			continue
		}
		limit := min(w.concurrency-running, maxItemsPerClaim)
		items, limitedFor, err := w.queue.claim(w.claiming, w.working, w.session, limit, options...)
		for _, item := range items {
			w.start(item)
		}
		switch {
		case err != nil:
			if err := w.survive(err, "queue", w.queue.name); err != nil {
				return err
			}
		case len(items) > 0 || !w.untilEmpty:
		case limitedFor > 0:
			sleep(w.claiming, min(limitedFor, maxRateLimitPause))
		case running == 0:
			return nil
		default:
			w.awaitHandler() // A finished item may make the next item of its group claimable.
		}
	}
	return nil
}

func (w *queueWorker[T]) awaitHandler() {
	select {
	case <-w.freed:
	case <-w.claiming.Done():
	}
}

func (w *queueWorker[T]) start(item *Item[T]) {
	if w.claiming.Err() != nil || item.Err() != nil {
		item.discard()
		return
	}
	item.started.Store(true)
	w.running.Add(1)
	w.spawn(func() error { return w.handle(item.Context(), item) }, func(err error) {
		w.finish(item, err)
		w.running.Add(-1)
		select {
		case w.freed <- struct{}{}:
		default:
		}
	})
}

// finish reports the result of the handler to the cluster.
func (w *queueWorker[T]) finish(item *Item[T], failure error) {
	warn := func(msg string, err error) {
		w.c.settings.Logger.WarnContext(item.logValues(), "holdfast: "+msg,
			"queue", item.name, "id", item.ID, "attempt", item.Attempt, "error", err)
	}
	var err error
	switch verdict, failure := judge(item.hold, failure); verdict {
	case workSettled:
		if failure != nil {
			warn("the handler failed after its item had ended", failure)
		}
	case workDone:
		err = item.report("queue.ack", item.reference())
	case workInterrupted:
		warn("an item is given back, because its handler was told to stop", failure)
		if item.Err() != nil {
			item.discard()
		} else {
			err = item.report("queue.nack", item.nack("return"))
		}
	case workFailed:
		warn("an attempt at an item has failed", failure)
		err = item.report("queue.nack", item.failure(failure))
	}
	if err != nil {
		warn("the result of an item could not be recorded", err)
	}
}
