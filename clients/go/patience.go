package holdfast

import "time"

const (
	// A node that has just restarted has few clients, so an earlier report of a crowd still counts.
	crowdedFor = 5 * time.Minute
	// A crowded cluster counts as this many failures.
	crowdedDoublings    = 2
	maxGraceDoublings   = 4
	maxStretchDoublings = 2
	// Rejections that are further apart than this belong to separate outages.
	maxRejectionGap = 10 * time.Second
	// A stall that begins this soon after a lost connection is attributed to a failover.
	failoverTime = time.Minute
)

// A demand is what a request needs from its node. A response shows that the node can serve requests
// of the same or a lower demand. For example, a node whose disk hangs may still answer keep-alives.
type demand uint8

const (
	probeDemand demand = iota
	readDemand
	writeDemand
)

func (k *call) demand() demand {
	switch {
	case k.op == "lease.keepalive" || k.traits&local != 0:
		return probeDemand
	case k.isWrite():
		return writeDemand
	}
	return readDemand
}

// A patienceLevel decides how long the client waits before it tries something else. An overloaded
// node is slow for all of its clients at once. If they reacted with more handshakes and retries,
// they would keep the node overloaded. A client therefore waits longer after each failure, and in a
// crowded cluster.
//
// Patience never changes the deadline of a lease, or the time at which its keep-alive is overdue.
type patienceLevel struct {
	clock        *clock
	crowdedUntil instant
	renewedAt    instant // when a keep-alive was last answered

	failoverUntil instant // failoverTime after the last lost connection

	failures     int // slow connections and handshakes since the last timely response
	failedDemand demand

	// stalledAt is when a request on this connection first became overdue, or 0. The stall outlasts
	// the request, because callers may give up sooner than the client leaves a node.
	stalledAt     instant
	stalledDemand demand

	rejectingSince, rejectedAt instant // the current series of temporary errors for writes, or 0
}

// isCrowded reports whether a node has recently said that it serves a large fleet.
func (p *patienceLevel) isCrowded() bool { return p.crowdedUntil > p.clock.now() }

func (p *patienceLevel) doublings() int {
	if p.isCrowded() {
		return p.failures + crowdedDoublings
	}
	return p.failures
}

// pace returns the pause before a retry, which is longer in a crowded cluster.
func (p *patienceLevel) pace(d time.Duration) time.Duration {
	if p.isCrowded() {
		return d << crowdedDoublings
	}
	return d
}

// stretch returns how long to wait for a node. The time also grows with each failure.
func (p *patienceLevel) stretch(d time.Duration) time.Duration {
	return d << min(p.doublings(), maxStretchDoublings)
}

func (p *patienceLevel) renewed(crowded bool) {
	if p.renewedAt = p.clock.now(); crowded {
		p.crowdedUntil = p.renewedAt + crowdedFor
	}
}

// failed records that a handshake is overdue, or that the client leaves a suspect connection.
func (p *patienceLevel) failed() {
	p.failures++
	p.failedDemand = max(p.failedDemand, p.stalledDemand)
}

// disconnected records that the connection is lost.
func (p *patienceLevel) disconnected() { p.failoverUntil = p.clock.now() + failoverTime }

// connected forgets the trouble of the previous connection.
func (p *patienceLevel) connected() {
	p.stalledAt, p.stalledDemand, p.rejectingSince = 0, probeDemand, 0
}

// answered records a final response from the cluster.
func (p *patienceLevel) answered(k *call) {
	if p.failures == 0 && p.stalledAt == 0 && p.rejectingSince == 0 {
		return
	}
	d := k.demand()
	if d == writeDemand {
		p.rejectingSince = 0
	}
	if d >= p.stalledDemand {
		p.stalledAt, p.stalledDemand = 0, probeDemand
	}
	timely := k.is(waiting) || p.clock.now() < k.answerBy
	if timely && k.traits&local == 0 && d >= p.failedDemand {
		p.failures, p.failedDemand = 0, probeDemand
	}
}

// suspectAt records that k is overdue, and returns when its connection becomes suspect. A node that
// answers keep-alives is busy rather than dead, so it gets more time. That time is limited, because
// the node may never be able to commit a write.
func (p *patienceLevel) suspectAt(k *call, hasLease bool) instant {
	if hasLease && k.op == "lease.keepalive" {
		return k.answerBy
	}
	if p.stalledAt == 0 || k.answerBy < p.stalledAt {
		p.stalledAt = k.answerBy
	}
	p.stalledDemand = max(p.stalledDemand, k.demand())
	doublings := p.doublings()
	if hasLease {
		// A crowded client leaves it to its next keep-alive to detect a dead node.
		if !p.isCrowded() && p.renewedAt <= k.answerBy-k.answerWithin {
			return k.answerBy
		}
		doublings++
	} else if p.failures == 0 && p.stalledAt >= p.failoverUntil {
		// Without keep-alives, a crowded node looks like a frozen node, unless there was other trouble.
		return p.stalledAt
	}
	return p.stalledAt + usualAnswerTime<<min(doublings, maxGraceDoublings) - usualAnswerTime
}

// rejectedWrite records a temporary error for a write, and reports whether the node has served no
// write for so long that it is suspect.
func (p *patienceLevel) rejectedWrite(now instant) bool {
	if p.rejectingSince == 0 || now-p.rejectedAt > maxRejectionGap {
		p.rejectingSince = now
	}
	p.rejectedAt = now
	if now-p.rejectingSince < usualAnswerTime<<min(p.doublings()+1, maxGraceDoublings) {
		return false
	}
	p.failedDemand = writeDemand
	return true
}
