package holdfast

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	// A client is busy if busyRequests requests succeed within busyWindow.
	busyRequests = 50
	busyWindow   = 10 * time.Second
	quietAfter   = time.Minute

	seekInterval = 10 * time.Second
	// A quiet client returns home after one to four times this delay. A fleet is then even again
	// within a minute, in time for the next restart of a rolling upgrade.
	returnDelay = 10 * time.Second
	// Each failed move doubles the delay before the next move of its kind.
	maxMoveDoublings = 4

	// maxMovePause is the longest time for which a move holds back requests in a small fleet.
	maxMovePause = 250 * time.Millisecond
)

// A placement decides which node the client should use. A busy client moves to the leader, which
// saves a network hop for each request. A quiet client stays at its home endpoint or returns there,
// so that the failure of one node disconnects only that node's share of a fleet.
type placement struct {
	requests       int // successful requests since countedSince
	countedSince   instant
	busyUntil      instant
	seeks, returns int
	seekAt         instant
	returnAt       instant
}

// planMoves is called for each new connection.
func (c *Client) planMoves(now instant) {
	p := &c.placement
	// Right after a failover, a large fleet has no time for optional handshakes.
	calm := c.policy.stretch(returnDelay) - returnDelay
	if p.seekAt = 0; calm > 0 {
		p.seekAt = now + calm/3 + rand.N(calm)
	}
	if c.link.last == c.link.home {
		p.returns = 0
	}
	c.planReturn(now)
}

func (c *Client) planReturn(now instant) {
	delay := returnDelay << min(c.placement.returns, maxMoveDoublings)
	c.placement.returnAt = now + delay + rand.N(3*delay)
}

// considerMove is called for each successful request that needs a quorum.
func (c *Client) considerMove(k *call) {
	p := &c.placement
	if k.op != "lease.keepalive" {
		if k.is(perConnection) {
			return // Checking many locks after a reconnect does not make a client busy.
		}
		if p.requests++; p.requests < busyRequests {
			return
		}
	}
	now, preferred := c.clock.now(), c.settings.prefers(c.link.last)
	if p.requests >= busyRequests {
		busy := now-p.countedSince <= busyWindow
		p.requests, p.countedSince = 0, now
		if busy && preferred {
			p.busyUntil = now + quietAfter
			c.seekLeader(now)
		}
	}
	stays := c.link.last == c.link.home || preferred && now < p.busyUntil
	if !stays && now >= p.returnAt && c.mayMove() {
		p.returns++
		c.planReturn(now)
		c.startMove(c.link.home, func(w *welcome) bool { return w.Leader != "" && w.Serving })
	}
}

// mayMove is false during a stream whose history may have been compacted, and with a password,
// which is expensive for a node to check.
func (c *Client) mayMove() bool {
	return c.link.conn != nil && c.link.stop == nil && c.link.doubt == noDoubt &&
		len(c.settings.Endpoints) > 1 && c.settings.User == "" && !c.hasStreamWithHistory()
}

type nodeStatus struct {
	NodeID, Leader, State string
	Members               []struct {
		ID         string
		ClientURLs []string
	}
}

// askStatus requests the status of the connected node, and calls use if the request succeeds.
func (c *Client) askStatus(use func(*nodeStatus)) {
	k := newCall("cluster.status", nil, probing)
	k.then = func(result json.RawMessage, err *Error) *Error {
		var status nodeStatus
		if err == nil && decode(k.op, result, &status) == nil {
			use(&status)
		}
		return nil
	}
	c.start(k, seekInterval)
}

func (c *Client) seekLeader(now instant) {
	p := &c.placement
	if now < p.seekAt || !c.mayMove() {
		return
	}
	p.seekAt = now + seekInterval<<min(p.seeks, maxMoveDoublings)
	c.askStatus(func(status *nodeStatus) {
		endpoint := status.leaderAmong(c.settings.Endpoints)
		if !c.settings.prefers(endpoint) {
			p.seeks = 0
			return
		}
		if p.seeks++; endpoint != c.link.last && c.mayMove() {
			c.startMove(endpoint, func(w *welcome) bool { return w.Leader == w.NodeID })
		}
	})
}

// leaderAmong returns the index of the leader's endpoint if another node leads, and otherwise -1.
// Any other URL may be unreachable, or may belong to a host that should not see the client's token.
func (s *nodeStatus) leaderAmong(endpoints []string) int {
	for _, member := range s.Members {
		if member.ID != s.Leader || member.ID == s.NodeID {
			continue
		}
		for _, url := range member.ClientURLs {
			if endpoint, _ := parseEndpoint(url); slices.Contains(endpoints, endpoint) {
				return slices.Index(endpoints, endpoint)
			}
		}
	}
	return -1
}

// startMove tries to move to an endpoint whose welcome satisfies wanted. A move is optional, so any
// obstacle ends it, and the client stays where it is.
func (c *Client) startMove(endpoint int, wanted func(*welcome) bool) {
	ctx, cancel := context.WithCancel(c.closed)
	c.link.stop = cancel
	timeout, maxPause := c.handshakeTime(endpoint), c.policy.stretch(maxMovePause)
	c.spawn(func() {
		dialling, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		cn, err := c.dial(dialling, endpoint, c.settings.dialer(timeout))
		ready := err == nil && c.drainAndGreet(ctx, cn, maxPause) && wanted(cn.welcome)

		c.mu.Lock()
		moves := ready && ctx.Err() == nil && cn.welcome.ClusterID == c.link.cluster &&
			c.isDrained() && c.listsAllLeases(cn)
		if moves {
			c.startReader(cn)
			c.adopt(cn)
		} else if ctx.Err() == nil {
			c.stopSearch()
		}
		c.mu.Unlock()
		if !moves && cn != nil {
			cn.ws.CloseNow()
		}
	})
}

// drainAndGreet holds back new requests, and waits for the responses to the writes in flight. It
// sends the hello only then, so that the hello lists every lease that those writes have created.
func (c *Client) drainAndGreet(ctx context.Context, cn *conn, maxPause time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, maxPause)
	defer cancel()
	for {
		c.mu.Lock()
		drained := false
		if ctx.Err() == nil {
			c.link.paused, drained = true, c.isDrained()
		}
		c.mu.Unlock()
		if drained {
			return c.greet(ctx, cn) == nil
		}
		if !sleep(ctx, time.Millisecond) {
			return false
		}
	}
}

func (c *Client) isDrained() bool {
	for _, k := range c.calls.open {
		if k.state == inFlight && k.isWrite() && !k.is(waiting) {
			return false
		}
	}
	return !c.hasStreamWithHistory()
}
