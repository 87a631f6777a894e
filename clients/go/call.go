package holdfast

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"
)

const (
	// maxInFlight limits the open requests of the limited policy. A node stores at least the last
	// 768 responses to a client's writes, and a retry must still find its response among them.
	maxInFlight = 700
	// maxWaiting limits the requests that wait in the cluster. A connection allows 10,000 open
	// requests, and the rest are reserved for other purposes.
	maxWaiting = 8600
)

// A callPolicy says how the client treats a call.
type callPolicy uint8

const (
	limited       callPolicy = 1 << iota // The call counts towards maxInFlight.
	waiting                              // The call waits in the cluster.
	persistent                           // The call continues without its caller while its lease lives.
	urgent                               // The call overtakes calls that are held back.
	repeatable                           // Applying the call twice is harmless.
	perConnection                        // The call fails when its connection closes.
	undoable                             // The then function undoes a result that has no caller.

	ordinary  = limited
	releasing = persistent | urgent | repeatable
	settling  = persistent | limited
	probing   = perConnection | urgent
)

type callState uint8

const (
	unsent   callState = iota // in the outbox, or waiting for a connection
	inFlight                  // written to the current connection
	parked                    // waiting for a retry
	finished
)

// A call is one request, from its submission to its final outcome, across all retries.
type call struct {
	op     string
	traits traits
	policy callPolicy
	params []byte
	// onPosition, if set, is called with the lock held while the caller is waiting.
	onPosition func([]LockHolder)
	// onRetry, if set, is called with the lock held for each rejection that leads to a retry.
	onRetry func(*Error)
	// wait is the waitMs parameter, which is added to params when the request is sent. It is
	// omitted if it is 0. waitEnd is the instant at which a limited wait is over.
	wait    time.Duration
	waitEnd instant
	lease   *lease // the lease that the request uses, if any
	// holdCode is the error code for the loss of the hold that a parameter names, if there is one.
	holdCode string

	// then, if set, is called with the lock held as soon as the call has finished, so it runs
	// before any later event is handled. It returns the error for the caller.
	then func(result json.RawMessage, err *Error) *Error

	// streamsBefore is the number of subscriptions that the client had started before the call.
	// isHeld is true while the call waits for one of them; see stream_start.go.
	streamsBefore int64
	isHeld        bool
	// cleanup is set for an abandoned request, and for the release of its late grant.
	cleanup *cleanup

	id         int64 // stays the same in retries, so that the cluster recognizes them
	state      callState
	doubt      bool // an earlier attempt may have taken effect
	renumbered bool // that attempt had another id, so the cluster cannot recognize it
	abandoned  bool // the caller has received an error, but the request continues
	alone      bool // a ready node rejects the call, so other writes do not wait for it
	// denialIsFinal is true if a new token cannot help, because the call was rejected while the
	// token was valid.
	denialIsFinal bool
	attempts      int
	lastFailure   *Error
	bytes         int // the share of the outbox's bytes in flight

	sentAt     instant // the stamp of a keep-alive, or a time before the first attempt of a claim
	deadline   instant // when the caller gives up
	retryAt    instant
	retryUntil instant // when temporary errors are no longer retried
	deniedAt   instant // when the client's token was first rejected

	done   chan struct{} // closed when result and err are set
	result json.RawMessage
	err    *Error
}

// newCall encodes params at once, so later changes to them have no effect. If they cannot be sent,
// the call fails when it is started.
func newCall(op string, params fields, p callPolicy) *call {
	k := &call{
		op: op, traits: traitsOf(op), policy: p, done: make(chan struct{}),
		retryUntil: never, deniedAt: never,
	}
	var err error
	if k.params, err = appendFields(make([]byte, 0, 96), params); err != nil {
		k.lastFailure = invalid("the parameters of %s cannot be encoded: %v", op, err)
	} else if len(k.params) > maxParamsBytes {
		k.lastFailure = &Error{Op: op, Code: "FRAME_TOO_LARGE", Message: fmt.Sprintf(
			"the request is %d bytes, but the limit is %d; split it",
			len(k.params), maxParamsBytes,
		)}
	}
	return k
}

func (k *call) is(p callPolicy) bool { return k.policy&p != 0 }

func (k *call) isWrite() bool { return k.traits&read == 0 }

// isKeepAlive is false for a keep-alive that the user sends with [Client.Call].
func (k *call) isKeepAlive() bool { return k.is(urgent) && k.op == "lease.keepalive" }

func (k *call) mayHaveEffect() bool { return k.isWrite() && (k.doubt || k.state == inFlight) }

// failure returns err, marked as an unknown outcome if the call may have taken effect.
func (k *call) failure(err *Error) *Error {
	if k.mayHaveEffect() {
		return err.unknown()
	}
	return err
}

// A callTable contains the calls that have not finished.
type callTable struct {
	open        map[int64]*call
	lastID      int64
	low         int64 // no open call has a lower id, except for a keep-alive sent with a hello
	waiting     int
	revocations int
	starting    startingStreams
	cleanups    cleanups

	// stalled is true while the cluster accepts no writes. Only probe, the oldest write, is then
	// retried. Otherwise the cluster could reject it, recover, and apply a later write first.
	stalled bool
	probe   *call
	// Until readyUntil, UNAVAILABLE concerns only the rejected call, because the node has reported
	// that it is ready. The client does not ask for that report again before askAt.
	readyUntil, askAt instant

	// denied contains the calls whose rejections the pending check of the token will explain. It is
	// nil if no check is pending.
	denied     map[*call]bool
	acceptedAt instant // when a keep-alive last succeeded, which shows that the token was valid
}

func (t *callTable) nextID() int64 {
	t.lastID++
	return t.lastID
}

// number gives k a new id.
func (t *callTable) number(k *call) {
	k.renumbered = k.doubt
	delete(t.open, k.id)
	k.id = t.nextID()
	t.open[k.id] = k
}

// lowest returns the lowest id whose response the client may still need.
func (t *callTable) lowest() int64 {
	for t.low <= t.lastID && t.open[t.low] == nil {
		t.low++
	}
	return t.low
}

func (t *callTable) inOrder() []*call {
	return slices.SortedFunc(maps.Values(t.open), func(a, b *call) int {
		return cmp.Compare(a.id, b.id)
	})
}

// do starts k and waits for its outcome.
func (c *Client) do(ctx context.Context, k *call, timeout time.Duration) *Error {
	timeout, err := c.admit(ctx, k, timeout)
	if err != nil {
		return err
	}
	c.mu.Lock()
	c.start(k, timeout)
	c.mu.Unlock()
	return c.await(ctx, k)
}

// admit waits until the limit on requests in flight allows k, and returns what is left of timeout.
// Unless admit fails, the caller must start k.
func (c *Client) admit(
	ctx context.Context, k *call, timeout time.Duration,
) (time.Duration, *Error) {
	if ctx.Err() != nil {
		return 0, contextError(ctx, k.op)
	}
	if !k.is(limited) {
		return timeout, nil
	}
	select {
	case c.permits <- struct{}{}:
		return timeout, nil
	default:
	}
	began := time.Now()
	select {
	case c.permits <- struct{}{}:
		return timeout - time.Since(began), nil
	case <-ctx.Done():
		return 0, contextError(ctx, k.op)
	case <-time.After(timeout):
		return 0, unavailable(k.op, "earlier requests of this client were not answered in time")
	}
}

// await waits for the outcome of k. If the outcome arrives just as ctx ends, the outcome wins.
func (c *Client) await(ctx context.Context, k *call) *Error {
	select {
	case <-k.done:
	case <-ctx.Done():
		err := contextError(ctx, k.op)
		c.mu.Lock()
		if ctx.Err() == context.DeadlineExceeded && !(k.is(waiting) && k.state == inFlight) {
			cause := err.cause
			err = c.timeoutError(k)
			err.cause = cause
		}
		if k.is(persistent) || k.mayHaveEffect() && !k.is(undoable) {
			err = err.unknown()
		}
		c.giveUp(k, err)
		c.mu.Unlock()
	}
	return k.err
}

// start submits k. It may finish k before it returns.
func (c *Client) start(k *call, timeout time.Duration) {
	now := c.clock.now()
	k.deadline, k.streamsBefore = now+timeout, c.calls.starting.count
	if 0 < k.wait && k.wait < never {
		k.waitEnd = now + k.wait
	}
	c.calls.number(k)
	if k.is(waiting) {
		c.calls.waiting++
	}
	switch {
	case k.lastFailure != nil:
		c.finish(k, nil, k.lastFailure)
	case c.closed.Err() != nil:
		c.finish(k, nil, closedError(k.op))
	case c.calls.waiting > maxWaiting:
		c.finish(k, nil, &Error{Op: k.op, Code: "TOO_MANY_REQUESTS", Message: fmt.Sprintf(
			"a client can have %d waiting requests; use an additional client", maxWaiting)})
	default:
		c.wakeBy(k.deadline)
		c.sendInOrder(k)
	}
}

// sendInOrder sends k, unless k is a write that must wait for the retry of an earlier write.
func (c *Client) sendInOrder(k *call) {
	t := &c.calls
	if t.stalled && k.isWrite() && !k.is(urgent) && (t.probe == nil || t.probe.id < k.id) {
		k.state, k.retryAt = parked, c.clock.now()+maxRetryBackoff
		c.wakeBy(k.retryAt)
	} else {
		c.send(k)
	}
}

// finish removes k from the table, and reports its outcome unless the caller has given up.
func (c *Client) finish(k *call, result json.RawMessage, err *Error) {
	if k.state == finished {
		return
	}
	c.landed(k)
	c.calls.starting.forget(k)
	k.state = finished
	delete(c.calls.open, k.id)
	if k.is(limited) {
		<-c.permits
	}
	if k.is(waiting) {
		c.calls.waiting--
	}
	if k == c.calls.probe {
		c.calls.probe = nil
		c.wakeBy(0)
	}
	if k.then != nil {
		err = k.then(result, err)
	}
	c.leaveCleanup(k) // The release of a late grant has taken its place by now.
	if !k.abandoned {
		k.result, k.err = result, err
		close(k.done)
	}
}

// giveUp reports err to the caller of k. The call continues if its outcome still matters: a release
// must reach the cluster, and a request that may be granted must be cancelled or undone.
func (c *Client) giveUp(k *call, err *Error) {
	if k.state == finished || k.abandoned {
		return
	}
	mustCancel := k.is(undoable|waiting) && k.mayHaveEffect()
	if !mustCancel && !(k.is(persistent) && k.lease.loss == nil) {
		c.finish(k, nil, err)
		return
	}
	k.abandoned, k.deadline, k.err = true, never, err
	close(k.done)
	if mustCancel && k.op != "lease.grant" {
		c.beginCleanup(k)
	}
	if mustCancel && k.state == inFlight {
		c.cancel(k.id)
	}
}

// timeoutError explains why k was not answered in time.
func (c *Client) timeoutError(k *call) *Error {
	err := unavailable(k.op, c.outage())
	if last := k.lastFailure; last != nil {
		err.Message = "no node could serve the request in time: " + last.Message
		if isTransient(last.Code) || last.Code == "NOT_AUTHENTICATED" {
			err.Code = last.Code
		}
	}
	return err
}
