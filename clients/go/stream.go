package holdfast

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"time"
)

const (
	// A stream with more unread events than this is stopped, and restarted once they are read.
	maxUnreadEvents = 4096
	maxUnreadBytes  = 64 << 20

	restartBackoff = 200 * time.Millisecond
	// A stream has no timeout, so only the log can show that it is not running.
	streamWarningAfter = time.Minute
)

// A subscription is a watch or an observer. It consists of one stream after another, each of which
// resumes after the last event of its predecessor, so no event is lost or delivered twice.
type subscription struct {
	op     string
	params fields
	// latest is true if only the newest event matters, so a gap in the history is harmless.
	latest  bool
	next    int64  // the first revision that has not been received, or 0 for the current revision
	cluster string // the cluster to which next refers
	// reached is the highest revision that the cluster has reported. The caller's first revision
	// does not count, because it may be in the future.
	reached int64
	// noHistory is true if the operation takes no from, and always starts with the current state.
	noHistory bool
	stream    *stream // the current stream, or nil; the client's lock guards it
	// warnAt is when a rejection is logged. It is 0 until the first rejection since a stream last
	// started. The client's lock guards it.
	warnAt instant

	start *streamStart // nil unless later writes had to wait for the starting revision
	// first is the response to the read that provided the starting revision, and attempts counts the
	// rejections before that read. Both are set together with errRevisionRead.
	first    *message
	attempts int
}

// isDelivered reports whether all events that have arrived were delivered. Only a subscription
// without a history fires the client's changed signal for that.
func (sub *subscription) isDelivered() bool {
	return sub.stream == nil || len(sub.stream.unread) == 0 && !sub.stream.isDelivering
}

// A stream receives the events of one request on one connection.
type stream struct {
	op           string
	hasHistory   bool // the stream resumes from a revision
	unread       []*message
	bytes        int
	isDelivering bool
	ready        chan struct{} // signals a change of unread or ended
	ended        bool
	start        *streamStart
	err          *Error // why the node ended the stream, if it did
}

func (s *stream) notify() {
	select {
	case s.ready <- struct{}{}:
	default:
	}
}

// follow passes the events of sub to deliver. It returns nil when deliver returns false.
func (c *Client) follow(ctx context.Context, sub *subscription, deliver func(*message) bool) error {
	c.subscriptions.Add(1)
	defer c.subscriptions.Add(-1)
	for {
		more, err := c.followStream(ctx, sub, deliver)
		switch {
		case !more:
			return nil
		case err == nil:
			continue
		case ctx.Err() != nil:
			return contextError(ctx, sub.op)
		case err == errRevisionRead:
			// For an observer, the read provides the first leader. It contains no changes for a watch.
			if !deliver(sub.first) {
				return nil
			}
		case err.Code == "HISTORY_GONE" && sub.latest:
			sub.next, sub.reached = 0, 0
		case !err.Retryable || c.hasFoundNoCluster():
			return err
		}
		sleep(ctx, restartBackoff)
	}
}

func (c *Client) hasFoundNoCluster() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.settings.guessed && c.link.cluster == ""
}

// followStream runs one stream to its end. It reports whether deliver wants more events.
func (c *Client) followStream(
	ctx context.Context, sub *subscription, deliver func(*message) bool,
) (bool, *Error) {
	s := &stream{
		op: sub.op, hasHistory: !sub.noHistory, start: sub.start, ready: make(chan struct{}, 1),
	}
	k := c.newStreamCall(sub, s)
	update := func(change func()) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if change(); sub.noHistory {
			c.changed.fire()
		}
	}
	update(func() { sub.stream = s })
	defer update(func() {
		sub.stream = nil
		c.stopStream(k.id)
	})
	if err := c.do(ctx, k, never); err != nil {
		return true, err
	}
	for {
		select {
		case <-s.ready:
		case <-ctx.Done():
			return true, contextError(ctx, sub.op)
		}
		c.mu.Lock()
		events, ended := s.unread, s.ended
		s.unread, s.bytes, s.isDelivering = nil, 0, true
		c.mu.Unlock()
		for _, m := range events {
			if ctx.Err() != nil {
				return true, contextError(ctx, sub.op)
			}
			if m.Revision < sub.next && !sub.latest {
				continue
			}
			sub.next, sub.reached = m.Revision+1, max(sub.reached, m.Revision)
			if !deliver(m) {
				return false, nil
			}
		}
		if ended {
			return true, s.err
		}
		update(func() { s.isDelivering = false })
	}
}

func (c *Client) newStreamCall(sub *subscription, s *stream) *call {
	params := maps.Clone(sub.params)
	if sub.next > 0 && !sub.noHistory {
		params["from"] = sub.next
	}
	k := newCall(sub.op, params, perConnection)
	k.attempts, sub.attempts = sub.attempts, 0
	k.onRetry = func(err *Error) {
		c.startRejected(sub, k, err)
		c.streamRejected(sub, err)
	}
	k.then = func(result json.RawMessage, err *Error) *Error {
		if err != nil {
			if err.Code == "CANCELLED" || errors.Is(err, context.DeadlineExceeded) {
				c.cancel(k.id) // The node may start the stream after the caller has given up.
			}
			return err
		}
		c.streams[k.id], sub.warnAt = s, 0
		var started struct{ Revision int64 }
		if err := decode(k.op, result, &started); err != nil {
			return err
		}
		previous := sub.cluster
		if sub.cluster = c.link.cluster; previous != "" && previous != sub.cluster {
			return &Error{Op: k.op, Code: "HISTORY_GONE",
				Message: "the endpoints now belong to a different cluster; read the keys again"}
		}
		// A lagging member confirms an outdated revision only if it has already applied from.
		if started.Revision < sub.reached && started.Revision < sub.next {
			return &Error{Op: k.op, Code: "HISTORY_GONE",
				Message: "the cluster has returned to an earlier revision; read the keys again"}
		}
		sub.reached = max(sub.reached, started.Revision)
		if sub.next == 0 && !sub.latest {
			sub.next = started.Revision + 1 // A reconnect before the first event must miss nothing.
			c.releaseWrites(sub.start)
		}
		return nil
	}
	return k
}

func (c *Client) streamRejected(sub *subscription, err *Error) {
	if now := c.clock.now(); sub.warnAt == 0 {
		sub.warnAt = now + streamWarningAfter
	} else if now >= sub.warnAt {
		sub.warnAt = never
		c.log(slog.LevelWarn,
			"holdfast: a stream has been rejected for a minute, and is still being retried",
			"op", sub.op, "name", cmp.Or(sub.params["name"], sub.params["key"], sub.params["prefix"]),
			"error", err)
	}
}

func (c *Client) streamEvent(m *message, size int) {
	s := c.streams[m.ID]
	switch {
	case s == nil:
	case m.Event == "end":
		if e := m.Error; e != nil {
			s.err = e.toError(s.op)
			// If the token has expired during the stream, the next request renews it.
			s.err.Retryable = isTransient(e.Code) || e.Code == "SLOW_READER" ||
				e.Code == "NOT_AUTHENTICATED" && c.settings.TokenFunc != nil
		}
		c.endStream(m.ID)
	default:
		s.unread = append(s.unread, m)
		c.releaseWrites(s.start) // An observer resumes after its first event.
		s.notify()
		if s.bytes += size; len(s.unread) > maxUnreadEvents || s.bytes > maxUnreadBytes {
			c.stopStream(m.ID)
		}
	}
}

// stopStream asks the node to stop sending the events of a stream.
func (c *Client) stopStream(id int64) {
	if c.streams[id] != nil {
		c.cancel(id)
		c.endStream(id)
	}
}

func (c *Client) endStream(id int64) {
	s := c.streams[id]
	delete(c.streams, id)
	s.ended = true
	s.notify()
}

func (c *Client) hasStreamWithHistory() bool {
	for _, s := range c.streams {
		if s.hasHistory {
			return true
		}
	}
	return false
}

func (c *Client) interruptStreams() {
	for id := range c.streams {
		c.endStream(id)
	}
}
