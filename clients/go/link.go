package holdfast

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"
)

const (
	// A connection that breaks within minLifetime counts as a failed attempt to connect.
	minLifetime = time.Second
	// Rejections within tokenRenewalGap of a reconnect are assumed to concern the old token.
	tokenRenewalGap = 400 * time.Millisecond
)

// A link is the state of the client's single connection. The policy is described in
// docs/internals/client-rules.md, under "Choosing a node" and "Leaving a node".
type link struct {
	conn    *conn  // nil while the client is disconnected
	cluster string // the id of the cluster, once a node has sent a welcome
	// features lists the optional features of the whole cluster, according to the connected node.
	features []string
	home     int // the endpoint to dial first, chosen at random among the preferred endpoints
	last     int // the endpoint of the current or most recent connection, or -1

	// stop cancels the search or move in progress. It is nil if there is none.
	stop     context.CancelFunc
	search   *search // nil during a move
	paused   bool    // new requests are held back, because a move is about to change conn
	changing bool    // calls are being told of a lost connection, and must not dial yet

	check clusterCheck

	probe int64 // the id of the unanswered probe, or 0
	doubt doubt // a connection in doubt stays in use while a search looks for a better one

	known    map[int][]string // the last answer of DNS for each endpoint
	suspects map[string]bool  // until the next connection, only a lookup leads to these addresses
	// correctedAt is when an answer of DNS last closed a connection to each endpoint.
	correctedAt map[int]time.Time

	failures    map[int]error // the last failure of each endpoint in the current outage
	warned      bool          // the current outage has been logged
	openedAt    instant
	nextRenewal instant // the earliest time for the next reconnect with a new token
}

// isBusy reports whether a call, a wait or a stream is open.
func (c *Client) isBusy() bool { return len(c.calls.open)+len(c.streams) > 0 }

func (c *Client) needsConnection() bool {
	return c.isBusy() || len(c.leases) > 0 || c.subscriptions.Load() > 0
}

// connect starts a search for a node, unless a search is already dialling.
func (c *Client) connect() {
	if !c.link.changing {
		s := c.search()
		if s.unneeded = false; !s.dialling {
			s.restart(0)
		}
	}
}

// disconnect closes the connection, and stops any search or move.
func (c *Client) disconnect() {
	c.stopSearch()
	c.closeConn()
}

func (c *Client) closeConn() {
	if cn := c.link.conn; cn != nil {
		c.link.conn, c.link.changing, c.outbox = nil, true, outbox{}
		c.hangUp(cn)
		c.link.check.interrupt()
		c.interruptCalls()
		c.link.changing = false
	}
	c.interruptStreams()
	c.changed.fire()
}

func (c *Client) stopSearch() {
	if c.link.stop != nil {
		c.link.stop()
	}
	if c.link.paused {
		c.link.conn.wakeWriter()
	}
	c.link.stop, c.link.search, c.link.paused = nil, nil, false
}

// reconnect gives up the current connection, and looks for another node if the client needs one.
func (c *Client) reconnect(reason string) {
	if c.link.conn == nil {
		return
	}
	c.log(slog.LevelDebug, "holdfast: the connection was lost",
		"endpoint", c.settings.Endpoints[c.link.last], "reason", reason)
	c.link.failures[c.link.last] = errors.New(reason)
	lasted := c.clock.now()-c.link.openedAt >= minLifetime
	if lasted {
		c.round.failures = 0
	}
	// A move is cancelled, but a search continues, so that its handshakes keep their places.
	if c.link.search == nil {
		c.stopSearch()
	}
	if c.closeConn(); !c.needsConnection() {
		c.stopSearch()
		return
	}
	s, ttl := c.search(), never
	for _, l := range c.leases {
		ttl = min(ttl, l.ttl)
	}
	if lasted {
		s.restart(c.policy.reconnectDelay(c.leaseTimeLeft(), ttl))
	} else {
		s.resume()
	}
	s.takeWelcomed()
}

// renewToken reconnects with a new token after the node has rejected the current token.
func (c *Client) renewToken(reason string) {
	if now := c.clock.now(); c.settings.TokenFunc != nil && now >= c.link.nextRenewal {
		c.link.nextRenewal = now + tokenRenewalGap
		c.stopSearch() // Pending attempts have obtained the old token.
		c.reconnect(reason)
	}
}

// listsAllLeases reports whether the hello of cn listed every current lease. If it did not, the
// node would not report the loss of some locks on cn.
func (c *Client) listsAllLeases(cn *conn) bool {
	for id := range c.leases {
		if _, found := slices.BinarySearch(cn.leases, id); !found {
			return len(cn.leases) == maxLeasesPerMessage
		}
	}
	return true
}

// adopt makes cn the client's connection, and resends all open calls on it.
func (c *Client) adopt(cn *conn) {
	now := c.clock.now()
	if c.link.conn != nil {
		c.policy.replaced(now)
	}
	c.disconnect()
	if c.link.cluster != "" && c.link.cluster != cn.welcome.ClusterID {
		c.leaveCluster(cn.welcome.ClusterID)
	}
	c.stopSearch() // A call that has just failed may have started another search.
	c.link.conn, c.link.cluster, c.link.last = cn, cn.welcome.ClusterID, cn.endpoint
	c.link.openedAt, c.link.probe, c.link.doubt = now, 0, noDoubt
	c.link.features = cn.welcome.Features
	clear(c.link.failures)
	clear(c.link.suspects)
	if cn.welcome.Serving {
		c.recovered()
	}
	c.policy.paced(cn.welcome.PaceMs)
	c.policy.connected(now, cn.roundTrip, cn.welcome.Serving)
	c.planMoves(now)
	c.spawn(func() { c.lost(cn, c.writeFrames(cn)) })

	for _, k := range c.calls.inOrder() {
		c.send(k)
	}
	if k := cn.renewal; k != nil {
		c.calls.open[k.id] = k
		k.deadline = never
		c.launched(k, now)
		c.policy.renewing(now, c.leaseTimeLeft())
	}
	c.resumeLeases(cn)
	c.review(now)
}

// leaveCluster discards all state that refers to the previous cluster. The new cluster could not
// recognize a retry, and its lease ids and lock keys are unrelated.
func (c *Client) leaveCluster(next string) {
	const why = "the endpoints now belong to a different cluster"
	c.log(slog.LevelWarn, "holdfast: "+why+"; unless the cluster was restored or replaced, "+
		"run holdfast status with the same endpoints", "cluster", next, "former", c.link.cluster)
	c.link.check.verdict = unsurveyed
	for _, l := range c.leases {
		c.endLease(l, LostError{Reason: Revoked, explanation: why})
	}
	for _, k := range c.calls.inOrder() {
		if k.lease != nil && traitsOf(k.op)&blocking != 0 {
			// The request has no effect that outlasts its lease, so it can wait on a new lease.
			c.finish(k, nil, errLeaseReplaced)
		} else if k.mayHaveEffect() || k.lease != nil && k.is(persistent|undoable) || k.op == "lease.revoke" {
			c.finish(k, nil, k.failure(unavailable(k.op, why)))
		}
	}
}
