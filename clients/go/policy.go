package holdfast

import (
	"math"
	"time"
)

const (
	// defaultPace applies until a node has stated a pace.
	defaultPace = time.Second
	minPace     = 100 * time.Millisecond
	// After eagerProbes probes without a new request, the client probes half as often.
	eagerProbes = 4
	// bytesPerMs is the assumed speed of a slow connection, which is 1 Mbit/s.
	bytesPerMs = 128
	// longestSending limits the time for earlier requests. A slower connection gets more time after
	// each attempt; see replaced.
	longestSending = 5 * time.Second
	delayHalfLife  = 10 * time.Second
	// A connection is closed if it stays silent for this many paces after a probe was overdue.
	deadAfterPaces = 20
	minGap         = 300 * time.Millisecond
	maxDoublings   = 3
	// Checking a password takes a node a quarter of a second, or several seconds under load.
	passwordGap      = 3 * time.Second
	firstBackoff     = 50 * time.Millisecond
	longestBackoff   = 2 * time.Second
	maxStretch       = 4
	longestHandshake = 10 * time.Second
	usualTTL         = 15 * time.Second
	// longestWait limits every wait for a node. An accepted handshake is kept for this long.
	longestWait = time.Minute
	// balancerAttempts is the number of handshakes at an only address, which may be a load balancer.
	balancerAttempts = 3
)

// A doubt is a reason to look for a better connection.
type doubt string

const (
	noDoubt     doubt = ""
	silent      doubt = "a request got no response"
	notServing  doubt = "the node has no quorum or makes no progress"
	notRenewing doubt = "a keep-alive got no response"
)

// A progress is the state of a search, from which the time of its next dial follows.
type progress struct {
	pending     int
	accepted    int           // the pending attempts whose TCP connection a host has accepted
	isLoggingIn bool          // a node may be checking the client's password
	isStarting  bool          // the client was never connected, and has not dialled every address
	leaseLeft   time.Duration // the remaining time of the most urgent lease, or never
}

// A probeState is one of probeIdle, probeExpecting, probeProbing and probeSilent.
type probeState interface{ isProbeState() }

type (
	// probeIdle means that the client expects nothing from the node.
	probeIdle struct{}
	// probeExpecting means that the client has expected something since the given time, and has
	// neither sent a probe nor had a response to one.
	probeExpecting struct{ since instant }
	// probeProbing means that a probe is unanswered. isExcused is true once a late timer has given the
	// node its one extra chance.
	probeProbing struct {
		sentProbe
		isExcused bool
	}
	// probeSilent means that the probe is overdue, and that no byte has arrived since.
	probeSilent struct{ sentProbe }
)

func (probeIdle) isProbeState()      {}
func (probeExpecting) isProbeState() {}
func (probeProbing) isProbeState()   {}
func (probeSilent) isProbeState()    {}

// A sentProbe is a probe that the node has not answered yet.
type sentProbe struct {
	probedAt, heardAt instant
	allowed           time.Duration // how long the connection may be silent
}

func (s sentProbe) silentAt() instant { return max(s.probedAt, s.heardAt) + s.allowed }

// A policy decides when to probe a connection, when to doubt it, and how long to wait between
// dials. It does no I/O and reads no clock. policy.ts and policy.py have the same names and
// constants, and "Leaving a node" in the client rules explains them.
//
// Nothing here changes the deadline of a lease.
type policy struct {
	pace         time.Duration
	isServing    bool
	probe        probeState
	probes       int
	renewBy      instant
	roundTrip    time.Duration
	longestDelay time.Duration // the slowest recent probe, on this or an earlier connection
	delayedAt    instant
}

func clamp(value, least, most time.Duration) time.Duration { return min(max(value, least), most) }

// paced takes the pace from a welcome, or from the response to a probe or a keep-alive.
func (p *policy) paced(paceMs float64) {
	if paceMs > 0 {
		p.pace = clamp(fromMillis(int64(paceMs)), minPace, longestWait)
	}
}

// The following methods judge the connection that is in use.

// connected is called for each new connection. roundTrip is the time from the hello to the welcome.
func (p *policy) connected(now instant, roundTrip time.Duration, isServing bool) {
	p.probe, p.renewBy = probeIdle{}, never
	p.isServing, p.roundTrip = isServing, min(roundTrip, p.pace)
	if !isServing {
		p.expect(now)
	}
}

func (p *policy) expect(now instant) {
	if _, ok := p.probe.(probeIdle); ok {
		p.probe = probeExpecting{since: now}
	}
}

// replaced is called when another connection replaces this one. A large message on a slow link can
// look like silence, so the next connection gets more time, or the message would be resent forever.
func (p *policy) replaced(now instant) {
	if s, ok := p.probe.(probeSilent); ok {
		p.delayed(now, s.allowed)
	}
}

// requested is called when requests other than keep-alives are sent.
func (p *policy) requested(now instant) {
	p.expect(now)
	p.probes = 0
}

// renewing is called when a keep-alive is sent. Half of the lease's time remains for another
// connection.
func (p *policy) renewing(now instant, leaseLeft time.Duration) {
	p.expect(now)
	if leaseLeft < never {
		p.renewBy = min(p.renewBy, now+max(leaseLeft/2, minPace))
	}
}

// renewed is called for a final response to a keep-alive, or to a probe if no lease is valid.
func (p *policy) renewed() { p.renewBy = never }

// rested is called when a response leaves no call, wait or stream open. A caller's timeout does not
// count, or a client with short timeouts would never probe.
func (p *policy) rested() {
	if _, ok := p.probe.(probeExpecting); ok && p.isServing && p.renewBy == never {
		p.probe = probeIdle{}
	}
}

// heard is called when bytes arrive.
func (p *policy) heard(now instant) {
	switch s := p.probe.(type) {
	case probeProbing:
		s.heardAt = now
		p.probe = s
	case probeSilent:
		s.heardAt = now
		p.probe = probeProbing{s.sentProbe, true}
	}
}

// woke is called when the timer fires. If it fires late, the client itself was held up and may not
// have read its socket yet, so the node gets one more chance.
func (p *policy) woke(now instant) {
	switch s, ok := p.probe.(probeProbing); {
	case !ok || now < s.silentAt():
	case s.isExcused || now < s.silentAt()+p.pace/2:
		p.probe = probeSilent{s.sentProbe}
	default:
		s.heardAt, s.isExcused = now, true
		p.probe = s
	}
}

func (p *policy) probeAt() instant {
	switch s, ok := p.probe.(probeExpecting); {
	case !ok:
		return never
	case p.probes < eagerProbes:
		return s.since + p.pace
	default:
		return s.since + 2*p.pace
	}
}

// probed takes the size of the requests that may still be on their way to the node.
func (p *policy) probed(now instant, bytesAhead int) {
	sending := min(fromMillis(int64(bytesAhead/bytesPerMs)), longestSending)
	allowed := p.pace + 2*max(p.roundTrip, p.delay(now)) + sending
	p.probe = probeProbing{sentProbe: sentProbe{probedAt: now, heardAt: now, allowed: allowed}}
	p.probes++
}

// answered is called for the response to a probe.
func (p *policy) answered(now instant, isServing bool) {
	if s, ok := p.unanswered(); ok {
		took := now - s.probedAt
		p.roundTrip = min(p.roundTrip, took)
		// One long pause of either process must not blind the client for a minute.
		p.delayed(now, min(took, s.allowed))
	}
	p.isServing, p.probe = isServing, probeExpecting{since: now}
}

func (p *policy) unanswered() (sentProbe, bool) {
	switch s := p.probe.(type) {
	case probeProbing:
		return s.sentProbe, true
	case probeSilent:
		return s.sentProbe, true
	}
	return sentProbe{}, false
}

func (p *policy) isSilent() bool {
	_, ok := p.probe.(probeSilent)
	return ok
}

func (p *policy) doubt(now instant) doubt {
	switch {
	case p.isSilent():
		return silent
	case !p.isServing:
		return notServing
	case now >= p.renewBy:
		return notRenewing
	}
	return noDoubt
}

func (p *policy) silentAt() instant {
	if s, ok := p.unanswered(); ok {
		return s.silentAt()
	}
	return never
}

func (p *policy) deadAt() instant { return p.silentAt() + deadAfterPaces*p.pace }

// next returns when a probe is due, or when the verdict changes unless something arrives.
func (p *policy) next(now instant) instant {
	at := p.silentAt()
	if p.isSilent() {
		at = p.deadAt()
	}
	if now < p.renewBy {
		at = min(at, p.renewBy)
	}
	return min(at, p.probeAt())
}

func (p *policy) delay(now instant) time.Duration {
	halvings := float64(max(now-p.delayedAt, 0)) / float64(delayHalfLife)
	return time.Duration(float64(p.longestDelay) / math.Exp2(halvings))
}

func (p *policy) delayed(now instant, d time.Duration) {
	p.longestDelay, p.delayedAt = clamp(d, p.delay(now), longestWait), now
}

// The following methods pace retries and searches.

// stretch returns a short backoff or time limit, which is longer in a large fleet.
func (p *policy) stretch(d time.Duration) time.Duration {
	return clamp(time.Duration(float64(p.pace)/float64(defaultPace)*float64(d)), d, maxStretch*d)
}

// reconnectDelay returns how long to wait after a lost connection. A node serves handshakes in
// order of arrival, so in a large fleet the most urgent leases dial first, and clients without a
// lease last. A lease that is renewed on schedule has at least 45 % of its TTL left.
func (p *policy) reconnectDelay(leaseLeft, ttl time.Duration) time.Duration {
	spare := leaseLeft - min(ttl, usualTTL)*45/100
	return clamp(spare/10, 0, clamp(p.pace-defaultPace, 0, defaultPace))
}

// gap returns how long to wait before dialling beside the pending attempts. Each accepted handshake
// makes an overload more likely than a frozen node, and doubles the time.
func (p *policy) gap(s progress) time.Duration {
	var wanted time.Duration
	switch {
	case s.isStarting:
	case s.accepted == 0:
		wanted = max(p.pace/4, minGap) * time.Duration(max(s.pending-2, 1))
	default:
		wanted = p.pace << min(s.accepted-1, maxDoublings)
	}
	if s.isLoggingIn {
		wanted = max(wanted, passwordGap)
	}
	return clamp(min(wanted, s.leaseLeft/2), minGap, longestWait)
}

// backoff returns the longest backoff after a failed round. The caller waits at least half of it.
func (p *policy) backoff(failedRounds int, leaseLeft time.Duration) time.Duration {
	usual := min(firstBackoff<<min(failedRounds-1, 10), longestBackoff)
	return min(p.stretch(usual), max(leaseLeft/4, minGap))
}

// handshake returns when an attempt is overdue. isSlow is true with TLS or a password.
func (p *policy) handshake(isSlow bool) time.Duration {
	if isSlow {
		return longestHandshake
	}
	return min(p.stretch(3*time.Second), longestHandshake)
}
