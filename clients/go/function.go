package holdfast

import "time"

// A function is a function of the user that Run, Lead or Work is executing. The client's lock
// guards it.
type function struct {
	hold    *hold
	onStuck func()
	timer   *time.Timer
}

// perform calls f, which works under h. Close waits for f. If f is still running a margin after h
// was lost, onStuck is called in another goroutine.
func (h *hold) perform(f func() error, onStuck func()) error {
	c, running := h.c, &function{hold: h, onStuck: onStuck}
	c.mu.Lock()
	h.function, c.functions[running] = running, struct{}{}
	if h.loss.Load() != nil {
		running.lost()
	}
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		h.function = nil
		delete(c.functions, running)
		running.silence()
		if c.closing.Err() != nil {
			c.changed.fire()
		}
	}()
	return f()
}

// stopWithin returns how long the function has to return once it has been told to stop.
func (f *function) stopWithin() time.Duration {
	return max(f.hold.lease.session.margin, closeWithin)
}

func (f *function) lost() {
	if f.timer == nil && f.hold.c.closing.Err() == nil {
		f.timer = time.AfterFunc(f.stopWithin(), f.onStuck)
	}
}

func (f *function) silence() {
	if f.timer != nil {
		f.timer.Stop()
	}
}

const stuckMessage = "holdfast: a function is stuck: it is still running although its context " +
	"was cancelled, and another client may have taken over"

func (h *hold) logStuck() {
	h.c.settings.Logger.ErrorContext(h.logValues(), stuckMessage, "name", h.name, "token", h.token)
}
