package holdfast

import (
	"encoding/json"
	"errors"
	"fmt"
)

// This file sends the probes of the current connection, and acts on the verdicts of the policy.

// checkLink is called whenever the client's timer fires.
func (c *Client) checkLink(now instant) {
	cn, p := c.link.conn, &c.policy
	if cn == nil {
		return
	}
	if now >= min(p.silentAt(), p.renewBy) && c.isBehind(cn) {
		p.heard(now)
		c.wakeBy(now + p.pace/2)
		return
	}
	if cn.receiving.Swap(false) {
		p.heard(now) // The response may be queued behind a large frame that is still arriving.
	}
	if p.woke(now); now >= p.deadAt() {
		c.reconnect(string(silent))
		return
	}
	if now >= p.probeAt() {
		c.link.probe, c.outbox.probeDue = c.calls.nextID(), true
		p.probed(now, c.outbox.bytesInFlight)
		cn.wakeWriter()
	}
	c.review(now)
}

// isBehind reports whether the connection is waiting for this process. If CPU time is short, the
// timer may fire on time although the writer or the reader has not been scheduled.
func (c *Client) isBehind(cn *conn) bool {
	return c.outbox.probeDue && !cn.writing.Load() || hasUnreadBytes(cn.socket)
}

// appendProbe appends the frame of the probe that is due.
func (c *Client) appendProbe(buf []byte, now instant) []byte {
	c.outbox.probeDue = false
	c.policy.heard(now) // The node is not responsible for the time that the probe spent here.
	return fmt.Appendf(buf, `[{"probe":%d}]`, c.link.probe)
}

func (c *Client) probeAnswered(m *message) {
	var result struct {
		PaceMs  float64
		Serving bool
	}
	json.Unmarshal(m.OK, &result)
	c.link.probe = 0
	c.policy.paced(result.PaceMs)
	c.policy.answered(c.clock.now(), result.Serving)
	if c.leaseTimeLeft() == never {
		c.policy.renewed()
	}
	if !c.isBusy() {
		c.policy.rested()
	}
}

// review sets the timer, and searches for another node while the connection is in doubt.
func (c *Client) review(now instant) {
	l, before := &c.link, c.link.doubt
	l.doubt = c.policy.doubt(now)
	c.wakeBy(c.policy.next(now))
	switch {
	case l.doubt == before:
	case l.doubt == noDoubt:
		c.stopSearch()
		c.recovered()
	case before == noDoubt:
		c.stopSearch() // This cancels a move.
		c.round.failures = 0
		fallthrough
	default:
		l.failures[l.last] = errors.New(string(l.doubt))
	}
	if l.doubt != noDoubt && c.needsConnection() {
		c.connect()
	}
}
