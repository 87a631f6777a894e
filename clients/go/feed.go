package holdfast

import (
	"context"
	"runtime"
	"sync/atomic"
)

// A feed runs a subscription in its own goroutine. The subscription can therefore start before the
// caller's loop does, and the writes that wait for its revision do not depend on that loop.
type feed struct {
	events <-chan *message
	err    *error // set before events is closed
	stop   context.CancelCauseFunc
}

// subscribe starts a subscription now, unless it has a starting revision and so loses nothing by
// starting later. The result runs a loop like [Client.follow]. Each further loop starts again.
func (c *Client) subscribe(
	ctx context.Context, create func() *subscription,
) func(deliver func(*message) bool) error {
	var first atomic.Pointer[feed]
	if sub := create(); sub.next == 0 {
		f := c.startFeed(ctx, sub)
		// A sequence that is dropped without a loop must not keep its stream open.
		runtime.SetFinalizer(f, func(f *feed) { f.stop(nil) })
		first.Store(f)
	}
	return func(deliver func(*message) bool) error {
		sub := create()
		if sub.next != 0 {
			return c.follow(ctx, sub, deliver)
		}
		f := first.Swap(nil)
		if f == nil {
			f = c.startFeed(ctx, sub)
		}
		runtime.SetFinalizer(f, nil)
		return f.drain(ctx, sub.op, deliver)
	}
}

func (c *Client) startFeed(ctx context.Context, sub *subscription) *feed {
	ctx, stop := context.WithCancelCause(ctx)
	events := make(chan *message)
	var result error
	var refusal *Error
	c.mu.Lock()
	sub.start = c.calls.starting.add(func(err *Error) {
		refusal = err
		stop(err)
	})
	c.mu.Unlock()
	go func() {
		defer close(events)
		err := c.follow(ctx, sub, func(m *message) bool {
			select {
			case events <- m:
				return true
			case <-ctx.Done():
				result = contextError(ctx, sub.op)
			case <-c.closed.Done():
				result = closedError(sub.op)
			}
			return false
		})
		c.mu.Lock()
		defer c.mu.Unlock()
		c.releaseWrites(sub.start)
		if refusal != nil {
			result = refusal
		} else if err != nil {
			result = err
		}
	}()
	return &feed{events: events, err: &result, stop: stop}
}

// drain passes the events to deliver, and returns when the stream has stopped.
func (f *feed) drain(ctx context.Context, op string, deliver func(*message) bool) error {
	defer func() {
		f.stop(nil)
		for range f.events {
		}
	}()
	for m := range f.events {
		if ctx.Err() != nil {
			return contextError(ctx, op)
		}
		if !deliver(m) {
			return nil
		}
	}
	return *f.err
}
