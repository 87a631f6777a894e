package holdfast

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"
)

const (
	// keepHandshakeFor is the longest time for which an accepted handshake is kept.
	keepHandshakeFor = time.Minute
	// proofWithin is the time after which a welcomed attempt that has not renewed the leases is
	// overdue. Its endpoint may be a load balancer, which is dialled again only beside overdue attempts.
	proofWithin = 4 * time.Second
	// needCheckInterval is how often a search with overdue attempts checks that it is still needed.
	needCheckInterval = 2500 * time.Millisecond
	// startupGrace is the time that a node which starts together with its client needs to listen.
	startupGrace = time.Second
)

// A search finds a node, either because the client has no connection or because its connection is
// suspect. It dials the endpoints in rounds, until the client adopts a connection or no longer
// needs one.
//
// A handshake that a host has accepted stays open even when it is overdue, because a new handshake
// would join the end of the same queue. The kernel of a frozen node accepts connections too, so the
// search still dials other endpoints, but more slowly with each handshake that is pending.
type search struct {
	c      *Client
	ctx    context.Context // done when the search has stopped
	began  instant
	failed map[int]error // the latest failure of each endpoint in this search

	attempts []*attempt  // the pending attempts
	round    []int       // the endpoints that remain to be dialled in this round
	pauses   int         // the number of rounds that have failed
	timer    *time.Timer // dials the next endpoint; nil if that depends on an attempt
	resting  bool        // the client needs no connection, but attempts are still pending

	needTimer *time.Timer // nil until an attempt is overdue
	unneeded  bool        // no connection has been needed since the last check
}

type attempt struct {
	endpoint int
	stage    stage
	overdue  bool
}

type stage uint8

const (
	dialled stage = iota
	reached       // The host has accepted the connection.
	opened        // The node has accepted the WebSocket.
)

func (c *Client) startSearch() {
	ctx, cancel := context.WithCancel(c.closed)
	s := &search{c: c, ctx: ctx, began: c.clock.now(), failed: map[int]error{}}
	c.link.search = s
	c.link.stop = func() {
		cancel()
		s.stopTimer()
		if s.needTimer != nil {
			s.needTimer.Stop()
		}
	}
	s.restart()
}

// restart begins a new round, unless a pending attempt may still succeed in time.
func (s *search) restart() {
	if !s.allOverdue() && !s.resting {
		return
	}
	c := s.c
	s.round, s.resting = nil, false
	pause := c.link.dialAt - c.clock.now()
	if rounds := c.link.shortLived / len(c.settings.Endpoints); rounds > 0 && c.link.conn == nil {
		pause = max(pause, c.roundPause(rounds-1, s.accepted()))
	}
	if pause > 0 {
		s.dialAfter(pause)
	} else {
		s.dialNext()
	}
}

// locked calls f with the client's lock held, unless the search has stopped.
func (s *search) locked(f func()) {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	if s.ctx.Err() == nil {
		f()
	}
}

func (s *search) stopTimer() {
	if s.timer != nil {
		s.timer.Stop()
		s.timer = nil
	}
}

func (s *search) dialAfter(d time.Duration) {
	s.stopTimer()
	var timer *time.Timer
	timer = time.AfterFunc(d, func() {
		s.locked(func() {
			if s.timer != timer {
				return
			}
			if len(s.round) > 0 || s.c.needsConnection() {
				s.dialNext()
			} else {
				s.rest()
			}
		})
	})
	s.timer = timer
}

// rest stops dialling until the client needs a connection again.
func (s *search) rest() {
	s.stopTimer()
	if s.resting = true; len(s.attempts) == 0 {
		s.c.stopSearch()
	}
}

func (s *search) dialNext() {
	s.stopTimer()
	if s.ctx.Err() != nil {
		return
	}
	if len(s.round) == 0 {
		s.round = s.nextRound()
	}
	if len(s.round) == 0 {
		return // The search continues when an attempt fails or becomes overdue.
	}
	a := &attempt{endpoint: s.round[0]}
	s.round, s.attempts = s.round[1:], append(s.attempts, a)
	s.dialAfter(s.c.dialGap(dialled, s.accepted()))
	timeout := s.c.welcomeTimeout(a.endpoint)
	s.c.spawn(func() {
		if err := s.try(a, timeout); err != nil {
			s.locked(func() { s.attemptFailed(a, err) })
		}
	})
}

// nextRound gives an endpoint a second handshake only if all endpoints have an overdue handshake.
// The endpoint may be a load balancer, where only a new connection can reach another node.
func (s *search) nextRound() []int {
	free := slices.DeleteFunc(s.c.dialOrder(), func(endpoint int) bool {
		return slices.ContainsFunc(s.attempts, func(a *attempt) bool { return a.endpoint == endpoint })
	})
	if len(free) == 0 && s.allOverdue() {
		return s.c.dialOrder()
	}
	return free
}

func (s *search) allOverdue() bool {
	return !slices.ContainsFunc(s.attempts, func(a *attempt) bool { return !a.overdue })
}

func (s *search) accepted() (n int) {
	for _, a := range s.attempts {
		if a.stage != dialled {
			n++
		}
	}
	return n
}

func (s *search) progressed(a *attempt, to stage) {
	s.locked(func() {
		if a.stage = to; !s.resting && slices.Contains(s.attempts, a) {
			s.dialAfter(s.c.dialGap(to, s.accepted()))
		}
	})
}

// watchNeed stops a search that has not been needed for a whole interval, which closes its sockets.
// A caller that retries sooner keeps its place in the node's queue.
func (s *search) watchNeed() {
	s.needTimer = time.AfterFunc(needCheckInterval, func() {
		s.locked(func() {
			wasUnneeded := s.unneeded
			if s.unneeded = !s.c.needsConnection(); wasUnneeded && s.unneeded {
				s.c.stopSearch()
			} else {
				s.watchNeed()
			}
		})
	})
}

func (s *search) attemptOverdue(a *attempt, err error) {
	if s.needTimer == nil {
		s.watchNeed()
	}
	a.overdue = true
	s.c.patience.failed()
	if s.noteFailure(a.endpoint, err); s.timer == nil && !s.resting {
		s.dialAfter(0)
	}
}

func (s *search) attemptFailed(a *attempt, err error) {
	s.attempts = slices.DeleteFunc(s.attempts, func(other *attempt) bool { return other == a })
	s.noteFailure(a.endpoint, err)
	switch {
	case s.ctx.Err() != nil:
	case s.resting, len(s.round) == 0 && !s.c.needsConnection():
		s.rest()
	case len(s.round) > 0:
		s.dialNext()
	default:
		s.dialAfter(s.c.roundPause(s.pauses, s.accepted()))
		s.pauses++
	}
}

func silentFor(d time.Duration) error {
	return fmt.Errorf("no response within %v", d.Round(time.Millisecond))
}

// try performs one attempt. It returns nil if the client has adopted the connection.
func (s *search) try(a *attempt, timeout time.Duration) (err error) {
	c := s.c
	ctx, cancel := context.WithTimeout(s.ctx, keepHandshakeFor)
	defer cancel()
	overdueAfter := func(d time.Duration) *time.Timer {
		return time.AfterFunc(d, func() {
			s.locked(func() {
				if a.stage == dialled {
					cancel()
				} else if !a.overdue && slices.Contains(s.attempts, a) {
					s.attemptOverdue(a, silentFor(d))
				}
			})
		})
	}
	defer overdueAfter(timeout).Stop()
	var cn *conn
	defer func() {
		if err != nil && cn != nil {
			cn.ws.CloseNow()
		}
		if err != nil && ctx.Err() == context.DeadlineExceeded {
			err = silentFor(keepHandshakeFor)
		} else if err != nil && ctx.Err() != nil {
			err = silentFor(timeout)
		}
	}()
	if cn, err = c.dial(ctx, a.endpoint, func() { s.progressed(a, reached) }); err != nil {
		return err
	}
	s.progressed(a, opened)
	if err := c.greet(ctx, cn); err != nil {
		return err
	}
	c.mu.Lock()
	needsProof := c.needsProof()
	c.mu.Unlock()
	if needsProof {
		defer overdueAfter(proofWithin).Stop()
		if err := c.awaitRenewal(ctx, cn); err != nil {
			return err
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if s.ctx.Err() != nil {
		return s.ctx.Err()
	}
	if !c.listsAllLeases(cn) {
		return errors.New("a lease was granted during the handshake")
	}
	if c.link.conn != nil {
		c.patience.failed()
	}
	c.adopt(cn)
	return nil
}

// noteFailure records a failed or overdue attempt, and fails the open calls if waiting is pointless.
func (s *search) noteFailure(endpoint int, err error) {
	c := s.c
	s.failed[endpoint] = err
	if c.link.conn != nil {
		return
	}
	c.link.failures = s.failed
	if len(s.failed) < len(c.settings.Endpoints) {
		return
	}
	lasting := c.clock.now()-s.began >= startupGrace
	if lasting && !c.link.warned {
		c.link.warned = true
		c.log(slog.LevelWarn, "holdfast: "+c.outage())
	}
	failure := s.refusedByAll()
	if failure == nil && lasting && c.settings.guessed && c.link.cluster == "" {
		failure = unavailable("", c.outage())
	}
	if failure != nil {
		for _, k := range c.calls.inOrder() {
			if !k.mayHaveEffect() && !k.is(persistent) {
				err := *failure
				err.Op = k.op
				c.giveUp(k, &err)
			}
		}
	}
}

// refusedByAll returns an error if every endpoint has rejected the client permanently.
func (s *search) refusedByAll() *Error {
	var r *refusal
	for _, err := range s.failed {
		if !errors.As(err, &r) || !s.c.isFinal(r) {
			return nil
		}
	}
	return &Error{Code: r.code, Message: "no endpoint can be used: " + s.c.dialFailures()}
}

func (c *Client) isFinal(r *refusal) bool {
	if r.code == "NOT_AUTHENTICATED" {
		return c.settings.TokenFunc == nil
	}
	// Endpoints that have worked are not wrong. A proxy may answer 404 while it has no route.
	return c.link.cluster == ""
}

// outage explains why requests are not being answered.
func (c *Client) outage() string {
	switch {
	case c.link.conn != nil || len(c.link.failures) == 0:
		return "no node answered in time, possibly because most members are down " +
			"(see: holdfast status)"
	case c.settings.guessed && c.link.cluster == "":
		return "no Holdfast node runs on this machine (" + c.dialFailures() + `); start one with ` +
			`"holdfast dev", or list your nodes in Options.Endpoints or HOLDFAST_ENDPOINTS`
	}
	return "no node can be reached: " + c.dialFailures()
}

func (c *Client) dialFailures() string {
	var parts []string
	for i, endpoint := range c.settings.Endpoints {
		if err := c.link.failures[i]; err != nil {
			parts = append(parts, endpoint+": "+err.Error())
		}
	}
	return strings.Join(parts, "; ")
}
