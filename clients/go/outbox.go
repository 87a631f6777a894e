package holdfast

import (
	"strconv"
	"time"
)

const (
	// maxBytesInFlight keeps a keep-alive from queueing behind many large values. It is the
	// maximum size of one value. A single request is always sent, whatever its size.
	maxBytesInFlight = 1_572_864
	// largeBytes is the size from which a request noticeably delays others. Such a request gets a
	// frame of its own, because a node processes only complete frames.
	largeBytes         = 64 << 10
	maxCancelsPerFrame = 1000
)

// An outbox collects the messages for the next frame. Requests that are submitted while the
// connection's writer is busy share a frame, and therefore a system call on both sides.
type outbox struct {
	queue         []*call
	cancels       []int64
	bytesInFlight int
	probeDue      bool
}

// send queues k for the current connection, or for the next connection if there is none.
func (c *Client) send(k *call) {
	k.state = unsent
	if k.abandoned && k.op == "lease.grant" {
		// A lease that nobody knows holds nothing, and simply expires. Retries would pile up for
		// as long as an outage lasts, and then overload the cluster.
		c.finish(k, nil, k.err)
	} else if c.link.conn == nil {
		c.connect()
	} else if !c.waitsForStream(k) && !c.checksEndpoints(k) && !c.checksEarlierLease(k) {
		c.enqueue(k)
	}
}

// enqueue queues k for the current connection.
func (c *Client) enqueue(k *call) {
	c.outbox.queue = append(c.outbox.queue, k)
	c.link.conn.wakeWriter()
}

// cancel asks the node to cancel a request or a stream on the current connection.
func (c *Client) cancel(id int64) {
	if c.link.conn != nil {
		c.outbox.cancels = append(c.outbox.cancels, id)
		c.link.conn.wakeWriter()
	}
}

// landed stops counting k towards the bytes in flight.
func (c *Client) landed(k *call) {
	c.outbox.bytesInFlight -= k.bytes
	if k.bytes > 0 && len(c.outbox.queue) > 0 {
		c.link.conn.wakeWriter()
	}
	k.bytes = 0
}

// nextFrame appends a frame with the messages that may be sent now to the empty buffer buf. The
// result is empty if there are no such messages.
func (c *Client) nextFrame(buf []byte) []byte {
	o := &c.outbox
	now := c.clock.now()
	if o.probeDue {
		return c.appendProbe(buf, now)
	}
	rest := o.queue[:0]
	for _, k := range o.queue {
		if k.state != unsent {
			continue
		}
		size := len(k.params)
		frameFull := len(buf) > 0 && len(buf)+size > largeBytes
		tooMuch := k.is(limited) && o.bytesInFlight > 0 && o.bytesInFlight+size > maxBytesInFlight
		paused := c.link.paused && k.op != "lease.keepalive"
		if frameFull || paused || (tooMuch || len(rest) > 0) && !k.is(urgent) {
			rest = append(rest, k)
			continue
		}
		var low int64
		if len(buf) == 0 {
			low = c.calls.lowest()
		}
		buf = appendRequest(append(buf, ','), k, low, now)
		c.launched(k, now)
	}
	clear(o.queue[len(rest):])
	o.queue = rest

	if len(buf) <= largeBytes {
		n := min(len(o.cancels), maxCancelsPerFrame)
		for _, id := range o.cancels[:n] {
			buf = append(strconv.AppendInt(append(buf, `,{"cancel":`...), id, 10), '}')
		}
		o.cancels = o.cancels[n:]
	}
	if len(buf) == 0 {
		return buf
	}
	buf[0] = '['
	return append(buf, ']')
}

// launched records that k is being written to the connection.
func (c *Client) launched(k *call, now instant) {
	o := &c.outbox
	k.state = inFlight
	if k.is(limited) {
		k.bytes = len(k.params)
		o.bytesInFlight += k.bytes
	}
	if k.abandoned && k.is(undoable|waiting) {
		o.cancels = append(o.cancels, k.id) // The request is resent only to learn its outcome.
	}
	if !k.isKeepAlive() {
		c.policy.requested(now)
		c.wakeBy(c.policy.probeAt())
	}
}

// appendRequest appends the message for k. It omits low if low is 0.
func appendRequest(buf []byte, k *call, low int64, now instant) []byte {
	buf = strconv.AppendInt(append(buf, `{"id":`...), k.id, 10)
	buf = appendString(append(buf, `,"op":`...), k.op)
	if low > 0 {
		buf = strconv.AppendInt(append(buf, `,"low":`...), low, 10)
	}
	buf = append(append(buf, `,"params":`...), k.params...)
	if k.wait > 0 {
		// A delayed request waits only for the remaining time. The exception is a lock request
		// that may already be queued, whose wait the cluster measures from the first attempt.
		if k.waitEnd > 0 && (!k.doubt || k.op == "queue.claim") {
			k.wait = max(k.waitEnd-now, time.Millisecond)
		}
		waitMs := int64(-1)
		if k.wait < never {
			waitMs = millis(k.wait)
		}
		buf = append(buf[:len(buf)-1], `,"waitMs":`...)
		buf = append(strconv.AppendInt(buf, waitMs, 10), '}')
	}
	return append(buf, '}')
}
