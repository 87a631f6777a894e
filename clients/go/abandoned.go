package holdfast

import (
	"container/list"
	"context"
	"time"
)

// An abandoned lock request or claim continues until it is answered and its grant is released. For
// that time it holds back one new request, as if its caller were still waiting. A program that
// retries after each timeout would otherwise add ever more requests, and keep a cluster overloaded.

type abandonedCalls struct {
	count    int
	heldBack list.List // of chan struct{}, oldest first
}

// add is called for a request whose caller has given up, and for the release of its late grant.
func (a *abandonedCalls) add(k *call) {
	if k.state != finished {
		k.holdsBack = true
		a.count++
	}
}

func (a *abandonedCalls) forget(k *call) {
	if k.holdsBack {
		k.holdsBack = false
		a.count--
		a.admitSurplus()
	}
}

func (a *abandonedCalls) admitSurplus() {
	for a.heldBack.Len() > a.count {
		close(a.heldBack.Remove(a.heldBack.Front()).(chan struct{}))
	}
}

// awaitAbandoned waits until a new request may be sent. The caller must hold c.mu, which is
// unlocked during the wait.
func (c *Client) awaitAbandoned(ctx context.Context, op string, timeout time.Duration) *Error {
	a := &c.calls.abandoned
	if a.count == 0 {
		return nil
	}
	admitted := make(chan struct{})
	defer a.heldBack.Remove(a.heldBack.PushBack(admitted))
	a.admitSurplus()
	c.mu.Unlock()
	isAdmitted := false
	select {
	case <-admitted:
		isAdmitted = true
	case <-ctx.Done():
	case <-c.closing.Done():
	case <-time.After(timeout):
	}
	c.mu.Lock()
	switch {
	case c.closing.Err() != nil:
		return closedError(op)
	case ctx.Err() == context.Canceled:
		return contextError(ctx, op)
	case ctx.Err() != nil:
		err := unavailable(op, c.outage())
		err.cause = contextError(ctx, op).cause
		return err
	case !isAdmitted:
		return unavailable(op, c.outage())
	}
	return nil
}
