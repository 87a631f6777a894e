package holdfast

import (
	"context"
	"time"
)

// A function is a function of the user that Run, Lead or Work is executing. The client's lock
// guards it.
type function struct {
	hold       *hold
	onStuck    func()
	timer      *time.Timer // nil until the function is told to stop
	isReported bool        // onStuck has returned
}

// perform calls f, which works under h. Close waits for f. If f is still running its stop time
// after the first order to stop, onStuck is called in another goroutine.
func (h *hold) perform(f func() error, onStuck func()) error {
	c, running := h.c, &function{hold: h, onStuck: onStuck}
	c.mu.Lock()
	h.function, c.functions[running] = running, struct{}{}
	if h.loss.Load() != nil || h.ctx.Context.Err() != nil || c.closing.Err() != nil {
		running.told()
	}
	c.mu.Unlock()
	// The context of h would not do, because it is also cancelled when f gives the hold up itself.
	unwatch := context.AfterFunc(h.parent, func() { c.locked(c.closed, running.told) })
	defer func() {
		unwatch()
		c.mu.Lock()
		defer c.mu.Unlock()
		h.function = nil
		delete(c.functions, running)
		stopTimer(&running.timer)
		if c.closing.Err() != nil {
			c.changed.fire()
		}
	}()
	return f()
}

// stopWithin returns how long the function of h has to return once it has been told to stop.
func (h *hold) stopWithin() time.Duration {
	return max(h.lease.session.margin, closeWithin)
}

// told is called for each order to stop. f may be nil, or may have returned.
func (f *function) told() {
	if f == nil || f.timer != nil || f.hold.function != f {
		return
	}
	c := f.hold.c
	f.timer = time.AfterFunc(f.hold.stopWithin(), func() {
		f.onStuck()
		c.mu.Lock()
		defer c.mu.Unlock()
		f.isReported = true
		c.changed.fire()
	})
}

// noteToldHolders is called before Close tells the caller's holders to stop. A function that
// watches one of those holds may return early and without an error. Streams need no such rule,
// because they end only after Close has given the work back.
func (c *Client) noteToldHolders() {
	for _, l := range c.leases {
		if l.session == c.session && (l.handle != nil || len(l.holds) > 0) {
			for f := range c.functions {
				f.hold.watched.Store(true)
			}
			return
		}
	}
}

// A stuckError matches ErrStuck, whose own message is about all handlers of a worker.
type stuckError string

func (e stuckError) Error() string { return string(e) }
func (stuckError) Unwrap() error   { return ErrStuck }

// logStuck logs that the function of h is stuck, and returns that as an error.
func (h *hold) logStuck(args ...any) error {
	msg := "holdfast: a function is stuck: it is still running although it was told to stop"
	if h.loss.Load() != nil {
		msg = "holdfast: a function is stuck: it is still running although its context " +
			"was cancelled, and another client may have taken over"
	}
	h.c.settings.Logger.ErrorContext(h.logValues(), msg, args...)
	return stuckError(msg)
}
