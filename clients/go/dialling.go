package holdfast

import (
	"math/rand/v2"
	"slices"
	"time"
)

// This file sets the order and the pace in which the client dials. When a node fails, all of its
// clients reconnect at once. They must spread over the other nodes, and they must not multiply the
// load by dialling again while the nodes work through the handshakes.

const (
	welcomeWithin = 3 * time.Second
	// After a restart, the TLS handshakes and logins of all of a node's clients queue up.
	slowWelcomeWithin = 10 * time.Second

	// A host that is powered off never responds, so the next endpoint is eventually dialled in
	// parallel.
	minDialGap        = 300 * time.Millisecond
	leaselessDialGap  = time.Second
	maxDialGap        = 3 * time.Second
	usualHandshakeGap = 1200 * time.Millisecond
	passwordGap       = 3 * time.Second
	maxHandshakeGap   = 5 * time.Second
	// gapBesideTwo applies beside two accepted handshakes. It doubles with the third and the fourth.
	gapBesideTwo = 2500 * time.Millisecond

	firstDialPause    = 50 * time.Millisecond
	maxDialPause      = 2 * time.Second
	maxReconnectDelay = time.Second
	usualTTL          = 15 * time.Second
)

// dialOrder starts at the home endpoint. After a failure, it starts at a random other endpoint, and
// ends with the endpoint that failed.
func (c *Client) dialOrder() []int {
	order := rand.Perm(len(c.settings.Endpoints))
	place := func(endpoint, position int) {
		i := slices.Index(order, endpoint)
		order[i], order[position] = order[position], order[i]
	}
	// Homes are spread evenly, so a fleet that prefers them also fills a node that has restarted.
	if c.link.last < 0 || c.link.last != c.link.home && c.patience.isCrowded() {
		place(c.link.home, 0)
	}
	if c.link.last >= 0 {
		place(c.link.last, len(order)-1)
	}
	return order
}

// reconnectDelay is how long the client waits after it has lost its connection. A node serves
// handshakes in order of arrival, so in a crowded cluster, the delay puts the most urgent leases
// first, and clients without a lease last.
func (c *Client) reconnectDelay() time.Duration {
	if !c.patience.isCrowded() {
		return 0
	}
	ttl := usualTTL
	for _, l := range c.leases {
		ttl = min(ttl, l.ttl)
	}
	// A lease that is renewed on schedule has at least 45 % of its TTL left.
	return min(max((c.leaseTimeLeft()-ttl*45/100)/10, 0), maxReconnectDelay)
}

// dialGap is how long to wait for an attempt at the given stage before the next endpoint is dialled
// in parallel. accepted is the number of pending handshakes that hosts have accepted.
func (c *Client) dialGap(s stage, accepted int) time.Duration {
	left, gap := c.leaseTimeLeft(), minDialGap
	if left < never {
		gap = min(max(left/4, minDialGap), maxDialGap)
	} else if c.link.last >= 0 {
		gap = c.patience.stretch(leaselessDialGap)
	}
	return max(gap, c.handshakeGap(s, left), c.gapBesideMany(accepted))
}

// handshakeGap applies once a host has accepted the connection. Its node is more likely to be busy
// with other handshakes than to be frozen, and the next node is just as busy. The client keeps half
// of the lease's time for another endpoint. A client that replaces a connection has already used up
// much of that time.
func (c *Client) handshakeGap(s stage, left time.Duration) (gap time.Duration) {
	replacing := c.link.conn != nil
	if s == dialled {
		return 0
	}
	if left < never && (c.patience.isCrowded() || s == reached && !replacing) {
		gap = min(left/2, maxHandshakeGap)
	}
	switch hasPassword := c.settings.User != ""; {
	case hasPassword && !replacing:
		return max(gap, passwordGap)
	case hasPassword, !replacing && (left == never || s == opened):
		return max(gap, usualHandshakeGap)
	}
	return gap
}

// gapBesideMany slows the search down if two nodes do not respond, because the cluster is then far
// more likely to be overloaded than frozen. A client that is just starting still tries each
// endpoint once, so that a short program is not delayed. Half of a lease's time remains for an
// untried node, which may be healthy.
func (c *Client) gapBesideMany(accepted int) time.Duration {
	if accepted < 2 || c.link.last < 0 && c.patience.failures == 0 {
		return 0
	}
	gap := c.patience.pace(gapBesideTwo << min(accepted-2, 2))
	if !c.hasUntriedNode() {
		return gap
	}
	return min(gap, max(c.leaseTimeLeft()/2, minDialGap))
}

// hasUntriedNode reports whether another handshake of the current search may reach a node to which
// the client has no connection yet. A single endpoint may be a load balancer.
func (c *Client) hasUntriedNode() bool {
	tried := map[int]bool{}
	if s := c.link.search; s != nil {
		for _, a := range s.attempts {
			tried[a.endpoint] = true
		}
	}
	if c.link.conn != nil {
		tried[c.link.last] = true
	}
	count := len(c.settings.Endpoints)
	return count == 1 || len(tried) < count
}

// roundPause is the pause before the next round, after the given number of earlier pauses.
func (c *Client) roundPause(pauses, accepted int) time.Duration {
	usual := min(firstDialPause<<min(pauses, 10), maxDialPause)
	affordable := min(c.patience.pace(usual), c.leaseTimeLeft()/4)
	longest := max(usual, affordable, c.gapBesideMany(accepted))
	return longest/2 + rand.N(longest/2)
}

// welcomeTimeout is the time after which an attempt is overdue. An overdue attempt fails unless its
// host has accepted the connection.
func (c *Client) welcomeTimeout(endpoint int) time.Duration {
	if c.settings.User != "" || isSecure(c.settings.Endpoints[endpoint]) {
		return slowWelcomeWithin
	}
	if left := c.leaseTimeLeft(); left < never {
		share := left / 2 // The same endpoint may have to be dialled again.
		if len(c.settings.Endpoints) > 1 {
			share = left * 3 / 4
		}
		return min(max(share, welcomeWithin), slowWelcomeWithin)
	}
	return welcomeWithin
}
