package holdfast

import (
	"container/list"
	"context"
	"time"
)

// An abandoned lock request or claim continues until it is answered and its grant is released. On a
// slow cluster, it holds back one new request for that time. A program that retries after each
// timeout would otherwise add ever more requests, and keep the cluster overloaded.

// slowCleanup is far more than a healthy cluster needs for a cleanup.
const slowCleanup = time.Second

// A cleanup consists of an abandoned request and the releases of its late grant.
type cleanup struct {
	since    instant
	open     int
	entry    *list.Element // in unfollowed
	follower chan struct{} // nil unless a new request waits
}

type cleanups struct {
	unfollowed list.List // of *cleanup
	// isSlow is true from a slow cleanup until a quick one. If only overdue cleanups counted, a
	// fleet would settle at a latency just above its callers' timeouts.
	isSlow bool
}

// include adds k to the cleanup, which may be nil.
func (u *cleanup) include(k *call) {
	if u != nil && k.state != finished {
		k.cleanup = u
		u.open++
	}
}

func (c *Client) beginCleanup(k *call) {
	u := &cleanup{since: c.clock.now()}
	u.entry = c.calls.cleanups.unfollowed.PushBack(u)
	u.include(k)
}

func (c *Client) leaveCleanup(k *call) {
	u, all := k.cleanup, &c.calls.cleanups
	if k.cleanup = nil; u == nil {
		return
	}
	if u.open--; u.open > 0 {
		return
	}
	all.isSlow = c.clock.now()-u.since >= slowCleanup
	if u.follower != nil {
		close(u.follower)
	} else {
		all.unfollowed.Remove(u.entry)
	}
}

// awaitCleanup waits until a new request may be sent. The caller must hold c.mu, which is unlocked
// during the wait.
func (c *Client) awaitCleanup(ctx context.Context, op string, timeout time.Duration) *Error {
	all := &c.calls.cleanups
	first := all.unfollowed.Front()
	if first == nil {
		return nil
	}
	u := first.Value.(*cleanup)
	if all.isSlow = all.isSlow || c.clock.now()-u.since >= slowCleanup; !all.isSlow {
		return nil
	}
	all.unfollowed.Remove(first)
	u.follower = make(chan struct{})
	c.mu.Unlock()
	select {
	case <-u.follower:
	case <-ctx.Done():
	case <-c.closing.Done():
	case <-time.After(timeout):
	}
	c.mu.Lock()
	if u.open > 0 {
		u.follower, u.entry = nil, all.unfollowed.PushBack(u)
	}
	switch {
	case c.closing.Err() != nil:
		return closedError(op)
	case ctx.Err() == context.Canceled:
		return contextError(ctx, op)
	case ctx.Err() == nil && u.open == 0:
		return nil
	}
	why := "no node could serve the request in time: " +
		"it was not sent, because an earlier, cancelled request is still unanswered"
	if len(c.link.failures) > 0 {
		why = c.outage()
	}
	err := unavailable(op, why)
	if ctx.Err() != nil {
		err.cause = contextError(ctx, op).cause
	}
	return err
}
