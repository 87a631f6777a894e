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
	// The client leaves a node that has had no quorum for longer than an election takes.
	maxQuorumWait = 1500 * time.Millisecond
	minQuorumWait = 400 * time.Millisecond
	// idleInterval is the silence after which the client tests a connection that it depends on.
	idleInterval = 10 * time.Second
)

// A link is the state of the client's single connection. The policy is described in
// docs/reference/client-rules.md, under "Choosing a node" and "When a response is late".
type link struct {
	conn    *conn  // nil while the client is disconnected
	cluster string // the id of the cluster, once a node has sent a welcome
	home    int    // the endpoint that the client prefers, which it chose at random
	last    int    // the endpoint of the current or most recent connection, or -1

	// stop cancels the search or move in progress. It is nil if there is none.
	stop      context.CancelFunc
	search    *search // nil during a move
	stuck     bool    // the node is suspect although it answers keep-alives
	suspected bool    // conn stays in use while a search looks for a replacement
	paused    bool    // new requests are held back, because a move is about to change conn

	failures    map[int]error // why the last attempt on each endpoint failed
	warned      bool          // the current outage has been logged
	shortLived  int           // the number of consecutive connections that did not last
	openedAt    instant
	dialAt      instant // the earliest time to dial after the connection was lost
	nextRenewal instant // the earliest time for the next reconnect with a new token

	rejectingSince, rejectedAt instant // the current series of temporary errors, or 0
	heard                      bool    // a message has arrived since the last idle check
	idleCheckAt                instant
}

func (c *Client) needsConnection() bool {
	return len(c.calls.open)+len(c.leases)+len(c.streams) > 0
}

// connect starts a search for a node, unless a search is in progress.
func (c *Client) connect() {
	if c.link.stop == nil {
		c.startSearch()
	} else if s := c.link.search; s != nil {
		if s.unneeded = false; s.resting {
			s.restart()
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
		c.link.conn = nil
		close(cn.dropped)
		c.goroutines.Add(1)
		go func() { // Closing a TLS connection can block.
			defer c.goroutines.Done()
			cn.ws.CloseNow()
		}()
		c.outbox = outbox{bytesPerSecond: c.outbox.bytesPerSecond}
		c.interruptCalls()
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
	c.link.stop, c.link.search, c.link.suspected, c.link.paused = nil, nil, false, false
}

// reconnect gives up the current connection, and looks for another node if the client needs one.
func (c *Client) reconnect(reason string) {
	if c.link.conn == nil {
		return
	}
	c.log(slog.LevelDebug, "holdfast: the connection was lost",
		"endpoint", c.settings.Endpoints[c.link.last], "reason", reason)
	if c.link.shortLived++; c.clock.now()-c.link.openedAt >= minLifetime {
		c.link.shortLived = 0
	}
	c.link.failures = map[int]error{c.link.last: errors.New(reason)}
	c.patience.disconnected()
	c.link.dialAt = c.clock.now() + c.reconnectDelay()
	// A search for a replacement continues, so that its handshakes keep their places.
	s := c.link.search
	if c.link.suspected = false; s == nil {
		c.stopSearch()
	}
	c.closeConn()
	switch {
	case !c.needsConnection():
		c.stopSearch()
	case s != nil && s == c.link.search:
		s.restart()
	default:
		c.connect()
	}
}

// suspect reports that the connection is dead or slow, or that its node cannot serve requests.
//
// While a lease is valid, a late response may still renew it, and all other nodes may be just as
// slow. The connection therefore stays in use until another connection has renewed the lease.
func (c *Client) suspect(reason string) {
	switch {
	case c.link.conn == nil:
	case c.link.suspected: // The search continues even if the last lease has been lost.
		c.connect()
	case c.leaseTimeLeft() == never:
		c.patience.failed()
		c.reconnect(reason)
	default:
		c.stopSearch()
		c.link.suspected = true
		c.startSearch()
	}
}

// nodeCannotServe handles a temporary error, and leaves a node that keeps returning such errors.
func (c *Client) nodeCannotServe(k *call, err *Error) {
	if err.Code == "SHUTTING_DOWN" {
		c.reconnect(err.Message)
		return
	}
	now := c.clock.now()
	// The response to a keep-alive resets rejectingSince, but not the series of rejected writes.
	writesFail := k.demand() == writeDemand && c.patience.rejectedWrite(now)
	if k.alone && !writesFail {
		return // The node has a quorum.
	}
	if c.link.rejectingSince == 0 || now-c.link.rejectedAt > usualAnswerTime {
		c.link.rejectingSince = now
	}
	c.link.rejectedAt = now
	wait := c.patience.stretch(maxQuorumWait)
	for _, l := range c.leases {
		wait = min(wait, max(l.ttl/3, minQuorumWait))
	}
	if now-c.link.rejectingSince >= wait || writesFail {
		c.suspect(err.Message)
	}
}

// renewToken reconnects with a new token after the node has rejected the current token.
func (c *Client) renewToken(reason string) {
	if now := c.clock.now(); c.settings.TokenFunc != nil && now >= c.link.nextRenewal {
		c.link.nextRenewal = now + tokenRenewalGap
		c.stopSearch() // Pending attempts have obtained the old token.
		c.reconnect(reason)
	}
}

// checkIdle tests a silent connection, so that a watch does not wait on a dead or isolated node.
func (c *Client) checkIdle(now instant) {
	if c.link.conn == nil {
		return
	}
	if now >= c.link.idleCheckAt {
		if !c.link.heard && c.needsConnection() {
			c.askStatus(func(status *nodeStatus) {
				if status.Leader == "" {
					c.suspect("the node has no leader")
				}
			})
		}
		c.link.heard, c.link.idleCheckAt = false, now+idleInterval
	}
	c.wakeBy(c.link.idleCheckAt)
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
	c.disconnect()
	if c.link.cluster != "" && c.link.cluster != cn.welcome.ClusterID {
		c.leaveCluster()
	}
	if c.link.warned {
		c.log(slog.LevelInfo, "holdfast: connected", "endpoint", c.settings.Endpoints[cn.endpoint])
	}
	c.stopSearch() // A call that has just failed may have started another search.
	now := c.clock.now()
	c.link = link{
		conn: cn, cluster: cn.welcome.ClusterID, home: c.link.home, last: cn.endpoint,
		shortLived: c.link.shortLived, nextRenewal: c.link.nextRenewal,
		openedAt: now, idleCheckAt: now + idleInterval,
	}
	c.wakeBy(c.link.idleCheckAt)
	c.patience.connected()
	c.planMoves(now)
	c.serve(cn)

	for _, k := range c.calls.inOrder() {
		c.send(k)
	}
	if k := cn.renewal; k != nil {
		c.calls.open[k.id] = k
		k.deadline = never
		c.launched(k, now)
	}
	c.resumeLeases(cn)
}

// leaveCluster discards all state that refers to the previous cluster. The new cluster could not
// recognize a retry, and its lease ids and lock keys are unrelated.
func (c *Client) leaveCluster() {
	const why = "the endpoints now belong to a different cluster"
	c.log(slog.LevelWarn, "holdfast: "+why)
	for _, l := range c.leases {
		c.endLease(l, LostError{Reason: Revoked, explanation: why})
	}
	for _, k := range c.calls.inOrder() {
		if k.mayHaveEffect() || k.lease != nil || k.op == "lease.revoke" {
			c.finish(k, nil, k.failure(unavailable(k.op, why)))
		}
	}
}
