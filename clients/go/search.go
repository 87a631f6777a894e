package holdfast

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"
)

// needCheckInterval is how often a search with overdue attempts checks that it is still needed.
const needCheckInterval = 2500 * time.Millisecond

// A search finds a node, either because the client has no connection or because its connection is
// in doubt. It dials all addresses in rounds, at the pace that the policy sets.
//
// A handshake that a host has accepted stays open even when it is overdue, because a new handshake
// would join the end of the same queue. The kernel of a frozen node accepts connections too, so the
// search still dials other addresses, but more slowly with each handshake that is pending.
type search struct {
	c        *Client
	ctx      context.Context // done when the search has stopped
	began    instant
	failed   map[int]bool // the endpoints at which an attempt has failed or is overdue
	refusals map[int]*refusal
	reached  map[string]bool // the addresses that have accepted a connection

	attempts []*attempt  // the pending attempts, oldest first
	timer    *time.Timer // dials the next address; nil if that depends on an attempt
	dialling bool        // false if no further address will be dialled; attempts may still be pending

	needTimer *time.Timer // nil until an attempt is overdue
	unneeded  bool        // no connection has been needed since the last check
}

// A round outlives its search, because it continues if the connection that it found does not last.
type round struct {
	order    []int
	dials    map[int]int // how many addresses of each endpoint were dialled
	failures int         // the number of earlier rounds that have failed
}

// search returns the search in progress, or else a new search that is not dialling yet.
func (c *Client) search() *search {
	if c.link.search == nil {
		ctx, cancel := context.WithCancel(c.closed)
		s := &search{
			c: c, ctx: ctx, began: c.clock.now(), failed: map[int]bool{}, refusals: map[int]*refusal{},
			reached: map[string]bool{},
		}
		c.link.search, c.link.stop = s, func() {
			cancel()
			s.dialling = false
			stopTimer(&s.timer)
			stopTimer(&s.needTimer)
			for _, a := range s.attempts {
				a.drop()
			}
			s.attempts = nil
		}
	}
	return c.link.search
}

// restart begins a new round after delay, unless a pending attempt may still succeed in time.
func (s *search) restart(delay time.Duration) {
	if !s.dialling || s.allOverdue() {
		s.dialling, s.c.round.order = true, nil
		s.dialAfter(delay)
	}
}

// resume continues the previous round, because the connection that it found has not lasted.
func (s *search) resume() {
	if !s.dialling {
		s.dialling = true
		s.afterFailure(0)
	}
}

// rest stops dialling until the client needs a connection again.
func (s *search) rest() {
	stopTimer(&s.timer)
	if s.dialling = false; len(s.attempts) == 0 {
		s.c.stopSearch()
	}
}

func (s *search) dialAfter(delay time.Duration) {
	if stopTimer(&s.timer); delay == 0 {
		s.dialNext()
		return
	}
	var timer *time.Timer
	timer = s.c.after(s.ctx, delay, func() {
		switch {
		case s.timer != timer: // The timer was stopped while it waited for the lock.
		case s.untried() >= 0 || s.c.needsConnection():
			s.dialAfter(0)
		default:
			s.rest()
		}
	})
	s.timer = timer
}

// dialNext may dial nothing. The search then continues when an attempt fails or becomes overdue.
func (s *search) dialNext() {
	r := &s.c.round
	if s.untried() < 0 {
		if len(s.attempts) == 0 {
			clear(s.refusals)
		}
		r.order, r.dials = s.c.dialOrder(), map[int]int{}
		for _, a := range s.attempts {
			r.dials[a.endpoint]++
		}
	}
	if endpoint := s.untried(); endpoint >= 0 {
		s.dial(endpoint)
	} else if s.allOverdue() ||
		s.mayBeBalancer() && s.count(reached) < balancerAttempts && !s.isPreparing() {
		// An address may be a load balancer, where only a new connection can reach another node.
		s.dial(slices.MinFunc(r.order, func(a, b int) int { return r.dials[a] - r.dials[b] }))
	}
}

// untried returns the first endpoint with an address that this round has not dialled, or -1.
func (s *search) untried() int {
	for _, endpoint := range s.c.round.order {
		if s.c.round.dials[endpoint] < s.c.addresses.countOf(endpoint) {
			return endpoint
		}
	}
	return -1
}

func (s *search) hasOneAddress() bool {
	return len(s.c.settings.Endpoints) == 1 && s.c.addresses.countOf(0) == 1
}

// mayBeBalancer allows for a name with further addresses at which nothing listens, such as ::1.
func (s *search) mayBeBalancer() bool {
	return s.hasOneAddress() || len(s.c.settings.Endpoints) == 1 && len(s.reached) == 1
}

// isLoggingIn reports whether a node may be verifying the client's password.
func (s *search) isLoggingIn() bool {
	return s.c.settings.User != "" && s.count(opened) > 0
}

// isPreparing reports whether all attempts are waiting for a token or a lookup. Further attempts
// would only wait too, and then reach the node together.
func (s *search) isPreparing() bool { return s.count(dialled) == 0 }

func (s *search) allOverdue() bool {
	return !slices.ContainsFunc(s.attempts, func(a *attempt) bool { return !a.overdue })
}

// count returns the number of pending attempts that have come at least to the given stage.
func (s *search) count(least stage) (n int) {
	for _, a := range s.attempts {
		if a.stage >= least {
			n++
		}
	}
	return n
}

// busyAt returns the addresses of an endpoint that need no further attempt.
func (s *search) busyAt(endpoint int) (busy []string) {
	for _, a := range s.attempts {
		if a.endpoint == endpoint && !s.mayBeBalancer() {
			busy = append(busy, a.address)
		}
	}
	return busy
}

func (s *search) gap() time.Duration {
	return s.c.policy.gap(progress{
		pending: len(s.attempts), accepted: s.count(reached), leaseLeft: s.c.leaseTimeLeft(),
		isLoggingIn: s.isLoggingIn(),
		isStarting:  s.c.link.last < 0 && s.untried() >= 0,
	})
}

func (s *search) dial(endpoint int) {
	a := &attempt{s: s, endpoint: endpoint}
	s.c.round.dials[endpoint]++
	s.attempts, s.dialling = append(s.attempts, a), true
	s.dialAfter(s.gap())
	a.start()
}

func (s *search) remove(a *attempt) {
	s.attempts = slices.DeleteFunc(s.attempts, func(other *attempt) bool { return other == a })
	a.drop()
}

// watchNeed stops a search that has not been needed for a whole interval, which closes its sockets.
// A caller that retries sooner keeps its place in the node's queue.
func (s *search) watchNeed() {
	s.needTimer = s.c.after(s.ctx, needCheckInterval, func() {
		wasUnneeded := s.unneeded
		if s.unneeded = !s.c.needsConnection(); wasUnneeded && s.unneeded {
			s.c.stopSearch()
		} else {
			s.watchNeed()
		}
	})
}

func (s *search) overdue(a *attempt, err error) {
	if s.needTimer == nil {
		s.watchNeed()
	}
	delete(s.refusals, a.endpoint)
	if s.noteFailure(a.endpoint, err); s.dialling && s.timer == nil {
		s.dialAfter(s.gap())
	}
}

func (s *search) fail(a *attempt, err error) {
	gapBefore := s.gap()
	s.remove(a)
	s.noteFailure(a.endpoint, err)
	switch {
	case s.ctx.Err() != nil:
	case !s.dialling:
		s.rest()
	case a.conn != nil:
		// A completed handshake has cost the cluster time, so it still counts for the next gap.
		s.afterFailure(gapBefore)
	default:
		s.afterFailure(0)
	}
}

func (s *search) afterFailure(cost time.Duration) {
	c := s.c
	var least time.Duration
	if s.count(reached) > 1 && !s.mayBeBalancer() {
		// The next dial must not follow at once if several nodes are already slow.
		least = s.gap()
	}
	if s.untried() >= 0 {
		s.dialAfter(max(least, cost))
	} else if c.round.failures++; c.needsConnection() {
		half := c.policy.backoff(c.round.failures, c.leaseTimeLeft()) / 2
		s.dialAfter(max(least, cost+half+rand.N(half)))
	} else {
		s.rest()
	}
}

// judge decides about a welcomed attempt. Any node is better than no connection. To replace a
// connection, a node must be serving, and must have answered the keep-alive in the hello, because
// it may be just as slow as the old node.
func (s *search) judge(a *attempt) {
	cn, replacing := a.conn, s.c.link.conn != nil
	// A permanent error, such as an expired token, is handled once the connection is in use.
	mustRetry := cn.renewalErr != nil && isTransient(cn.renewalErr.Code)
	switch {
	case a.ctx.Err() != nil:
	case replacing && (mustRetry || !cn.welcome.Serving):
		s.fail(a, errors.New(string(notServing)))
	case replacing && cn.renewal != nil:
	case !s.c.listsAllLeases(cn):
		s.remove(a)
		s.dial(a.endpoint)
	default:
		cn.attempt = nil
		s.c.adopt(cn)
	}
}

// takeWelcomed uses any node that has sent its welcome, because the old connection has closed.
func (s *search) takeWelcomed() {
	for _, a := range slices.Backward(s.attempts) {
		if a.conn != nil {
			s.judge(a)
			return
		}
	}
}
