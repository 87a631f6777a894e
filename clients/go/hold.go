package holdfast

import (
	"context"
	"encoding/json"
	"log/slog"
	"sync/atomic"
	"time"
)

// A holdID identifies a hold within its lease: a grant by its key, or an item by its queue and
// token.
type holdID struct {
	name  string
	token int64
}

type holdKind uint8

const (
	lockHold holdKind = iota
	leadershipHold
	runHold
	itemHold
)

// A hold is something that the client holds on a lease: a lock, a leadership, a run or an item.
// Its exported methods are promoted to [Held], [Leadership], [Run] and [Item].
type hold struct {
	c     *Client
	lease *lease
	kind  holdKind
	ids   []holdID // a grant of several names has several keys
	name  string
	token int64
	// stoppable is true for the run of a job's worker, which obeys job.stop.
	stoppable bool

	parent context.Context
	ctx    holdContext
	cancel context.CancelCauseFunc
	loss   atomic.Pointer[LostError]
	lost   chan struct{} // closed when loss is set
	ended  atomic.Bool   // the holder has given the hold up
	// deadline is the element of deadlines for which the holder must stop first, or nil.
	deadline atomic.Pointer[holdDeadline]

	// started is true once a worker has passed this item to its handler.
	started atomic.Bool
	// watched is true once the handler has used a method that reveals an order to stop.
	watched atomic.Bool
	// showsFailure is true while a partition's progress is a report of its worker.
	showsFailure atomic.Bool
	// failures is set for a partition, before the first call of its handler.
	failures *failureSeries
	// operation is set for a worker's attempt if the client has an interceptor. The observation is
	// set when the handler starts.
	operation   *Operation
	observation atomic.Pointer[observation]

	// The client's lock guards these fields.
	ending *call  // the release, acknowledgement or outcome that has been sent
	onLost func() // called when the client finds that the hold is lost
	yields chan YieldRequest
	asked  *YieldRequest
	// failedCheck is an error of verify that ending may have caused. It counts only if ending is
	// rejected.
	failedCheck *Error
	// unverified is true if verify was skipped because of ending.
	unverified bool
	// function is the function of the user that is running under the hold, or nil.
	function *function
	// deadlines has at most one element for each reason.
	deadlines  []*holdDeadline
	lossLogged bool
	isOverdue  bool // the cluster has ended the hold at its time limit
}

// attach completes h and adds it to l. The context of h is a child of parent.
func (h *hold) attach(parent context.Context, l *lease) {
	h.c, h.lease, h.lost = l.session.c, l, make(chan struct{})
	h.parent, h.ctx.hold = parent, h
	h.ctx.Context, h.cancel = context.WithCancelCause(parent)
	for _, id := range h.ids {
		l.holds[id] = h
	}
}

func (h *hold) detach() {
	h.ended.Store(true)
	h.cancel(nil)
	delete(h.lease.timed, h)
	for _, id := range h.ids {
		delete(h.lease.holds, id)
	}
}

// A holdContext reads the clock whenever it is consulted. After a pause or a suspension, the holder
// may run before the client's timer does, and must not find the context still live.
type holdContext struct {
	context.Context
	hold *hold
}

func (c *holdContext) Done() <-chan struct{} {
	c.hold.watched.Store(true)
	c.hold.checkDeadline()
	return c.Context.Done()
}

func (c *holdContext) Err() error {
	c.hold.watched.Store(true)
	c.hold.checkDeadline()
	return c.Context.Err()
}

// Value notices context.Cause, which finds the cancellable context as a value.
func (c *holdContext) Value(key any) any {
	if o := c.hold.observation.Load(); o != nil {
		if value := o.values.Value(key); value != nil {
			return value
		}
	}
	value := c.Context.Value(key)
	if value == any(c.Context) {
		c.hold.watched.Store(true)
	}
	return value
}

// checkDeadline does not need the client's lock, so the context package can call it at any time.
func (h *hold) checkDeadline() {
	if h.ended.Load() {
		return
	}
	if loss := h.loss.Load(); loss != nil {
		h.cancel(loss) // The goroutine that recorded the loss may not have come this far.
		return
	}
	now := h.c.clock.now()
	if now >= instant(h.lease.deadline.Load()) {
		h.markLost(h.lease.unproven())
	} else if d := h.deadline.Load(); d != nil && now >= d.stopAt() {
		h.markLost(d.loss())
	}
}

func (h *hold) markLost(loss LostError) {
	loss.Name = h.name
	if h.loss.CompareAndSwap(nil, &loss) {
		close(h.lost)
	}
	h.cancel(h.loss.Load())
}

// lose tells the holder that the hold is lost.
func (h *hold) lose(loss LostError) {
	h.markLost(loss)
	// A partition's worker logs the loss of its lease once, instead of once for each partition.
	h.lossLogged = h.lossLogged || h.lease.session.onSpent != nil && !h.lease.proven
	// The holder may have found the loss first, by reading the clock.
	if first := h.loss.Load(); !h.lossLogged && first.cause != ErrClosed {
		h.lossLogged = true
		h.c.logContext(h.logValues(), slog.LevelWarn, "holdfast: no longer held",
			"name", h.name, "token", h.token, "reason", first.explanation)
	}
	h.isOverdue = h.isOverdue || loss.isOverdue
	h.function.told()
	if h.onLost != nil {
		h.onLost()
	}
}

// Token returns the fencing token, which is higher than the token of every earlier holder. Pass it
// to the resource that you protect, and let the resource reject lower tokens. The holders of a
// semaphore are active at the same time, so they must use [HeldBy] instead.
func (h *hold) Token() int64 { return h.token }

// Context returns a context that is cancelled before another client can take over, and also when
// the holder is done. After a loss, its [context.Cause] is a [*LostError].
func (h *hold) Context() context.Context { return &h.ctx }

// Err returns nil while the caller is the holder, and a [*LostError] afterwards. It only reads the
// clock, so it is cheap enough to call before every step of the work.
func (h *hold) Err() error {
	h.watched.Store(true)
	h.checkDeadline()
	if loss := h.loss.Load(); loss != nil {
		return loss
	}
	if h.ended.Load() {
		return &LostError{Name: h.name, Reason: Revoked, explanation: "it was released"}
	}
	return nil
}

// Remaining returns the time for which the caller stays the holder even if no further keep-alive
// succeeds. The time accounts for maxHoldMs, maxRunMs and a pending break. It cannot foresee a
// forced break, a revoked lease or a deletion.
func (h *hold) Remaining() time.Duration {
	if h.Err() != nil {
		return 0
	}
	until := instant(h.lease.deadline.Load())
	if d := h.deadline.Load(); d != nil {
		until = min(until, d.stopAt())
	}
	return max(until-h.c.clock.now(), 0)
}

// guard returns the value of a heldBy parameter.
func (h *hold) guard() fields {
	if h.kind == itemHold {
		return fields{"queue": h.name, "token": h.token}
	}
	return fields{"key": h.ids[0].name}
}

// verify asks the cluster whether the hold has ended while the client was disconnected.
func (h *hold) verify() {
	h.unverified = h.ending != nil
	if h.unverified || h.loss.Load() != nil {
		return
	}
	k := newCall("lock.check", h.guard(), perConnection)
	if h.kind == itemHold {
		k = newCall("kv.txn", fields{"heldBy": h.guard()}, perConnection)
	}
	k.then = func(result json.RawMessage, err *Error) *Error {
		var check struct {
			Asked *struct {
				By, Why string
				GraceMs int64
				Stop    bool
			}
		}
		switch {
		case h.ending != nil:
			h.failedCheck = err
		case err != nil:
			h.loseIfEnded(err)
		case decode(k.op, result, &check) == nil && check.Asked != nil:
			if check.Asked.Stop {
				h.stop(check.Asked.By, check.Asked.Why)
			}
			if a := check.Asked; h.asked == nil || h.asked.By != a.By || h.asked.Why != a.Why {
				h.askToYield(YieldRequest{By: a.By, Why: a.Why, Grace: fromMillis(a.GraceMs)})
			}
		}
		return nil
	}
	h.c.start(k, never)
}

// loseIfEnded marks the hold as lost if err says that it has ended, and reports whether it does.
func (h *hold) loseIfEnded(err *Error) bool {
	switch err.Code {
	case "NOT_HELD", "NO_SUCH_GRANT", "NOT_CLAIMED", "SLOT_CLOSED":
		h.lose(err.ending().loss())
		return true
	}
	return false
}

// giveBack releases the hold in the background, unless it is already being ended.
func (h *hold) giveBack() {
	switch h.kind {
	case itemHold:
		h.release("queue.nack", h.unfinished())
	case leadershipHold:
		h.release("election.resign", h.guard())
	default:
		h.release("lock.release", h.guard())
	}
}

// giveBackUnused is like giveBack for a hold on which no work has started. A plain release would
// count as an abandoned attempt at a run.
func (h *hold) giveBackUnused() {
	if h.kind == runHold {
		h.release("slot.finish", fields{"key": h.ids[0].name, "outcome": "unused"})
	}
	h.giveBack()
}

// release cancels the holder's context, and then sends a request that frees the hold. The request
// is retried until it is answered or the lease has ended.
func (h *hold) release(op string, params fields) {
	if h.ending != nil {
		return
	}
	c, l := h.c, h.lease
	k := newCall(op, params, releasing)
	k.lease, h.ending = l, k
	h.detach()
	if l.loss != nil {
		c.finish(k, nil, nil) // The end of the lease has released the hold.
		return
	}
	l.releases++
	k.then = func(result json.RawMessage, err *Error) *Error {
		defer c.endRequest(l, &l.releases)
		var response struct{ Ended *ending }
		switch {
		case err != nil && (l.loss != nil || h.loseIfEnded(err)):
		case err != nil:
			l.session.forsake(l)
		case string(result) == `{"released":true}` || decode(op, result, &response) != nil:
		case response.Ended != nil && !(k.doubt && response.Ended.Reason == "released"):
			h.markLost(response.Ended.loss())
		}
		return err
	}
	c.start(k, never)
}

// releaseAndWait gives the hold back, and waits for the cluster's response for at most timeout.
func (h *hold) releaseAndWait(timeout time.Duration) error {
	c := h.c
	h.checkDeadline()
	c.mu.Lock()
	h.giveBack()
	k := h.ending
	if !k.abandoned {
		k.deadline = min(k.deadline, c.clock.now()+timeout)
		c.wakeBy(k.deadline)
	}
	c.mu.Unlock()
	select {
	case <-k.done:
	case <-h.lost:
		// The cluster still counts a closing client as the holder, and the program may exit next.
		if h.loss.Load().cause == ErrClosed {
			<-k.done
		}
	}
	if loss := h.loss.Load(); loss != nil {
		return loss
	}
	if k.err != nil {
		return k.err
	}
	return nil
}

// settle ends the hold with a request that records a result, such as an acknowledgement. If ctx
// ends first, the request continues in the background for as long as the lease lives. If the
// cluster rejects the request for another reason than a loss, the caller is still the holder.
//
// The request is sent even if ctx is already done, because the client would otherwise keep renewing
// a hold that its holder has given up.
func (h *hold) settle(ctx context.Context, op string, params fields, timeout time.Duration) error {
	k := newCall(op, params, settling)
	if h.c.settings.Intercept != nil {
		return h.c.interceptPush(ctx, k, params, func() error { return h.settleWith(ctx, k, timeout) })
	}
	return h.settleWith(ctx, k, timeout)
}

func (h *hold) settleWith(ctx context.Context, k *call, timeout time.Duration) error {
	c, l := h.c, h.lease
	if ctx.Err() != nil {
		ctx, timeout = context.WithoutCancel(ctx), min(timeout, releaseWithin)
	}
	k.lease = l
	if left, err := c.admit(ctx, k, timeout); err == nil {
		timeout = left
	} else {
		// The caller cannot wait for a permit any longer, so the request goes without one.
		if k.policy &^= limited; ctx.Err() == nil {
			timeout = 0
		}
	}
	c.mu.Lock()
	if h.ending != nil {
		if k.is(limited) {
			<-c.permits
		}
		c.mu.Unlock()
		return &LostError{Name: h.name, Reason: Revoked, explanation: "it was already given up"}
	}
	k.then = func(_ json.RawMessage, err *Error) *Error {
		defer c.endRequest(l, &l.waits)
		switch {
		case err == nil || h.loseIfEnded(err) || l.loss != nil:
		case err.OutcomeUnknown || k.abandoned:
			l.session.forsake(l)
		default:
			h.ending = nil
			if h.failedCheck != nil {
				h.loseIfEnded(h.failedCheck)
			}
			if h.unverified {
				h.verify()
			}
			return err
		}
		h.detach()
		return err
	}
	h.ending = k
	l.waits++
	c.start(k, timeout)
	c.mu.Unlock()
	if err := c.await(ctx, k); err != nil {
		return err
	}
	return nil
}

// report is like settle for a worker. It keeps trying for as long as the hold lasts, because
// another worker would otherwise repeat finished work, and it never leaves the hold in place.
func (h *hold) report(op string, params fields) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	timeout := releaseWithin // The cluster may still accept the result of a lost hold.
	h.c.mu.Lock()
	if h.loss.Load() == nil {
		timeout, h.onLost = never, cancel
	}
	h.c.mu.Unlock()
	err := h.settle(ctx, op, params, timeout)
	h.c.mu.Lock()
	defer h.c.mu.Unlock()
	h.giveBack()
	return err
}

func (h *hold) isEnding() bool {
	h.c.mu.Lock()
	defer h.c.mu.Unlock()
	return h.ending != nil
}

// discard gives back a hold on which no work has started.
func (h *hold) discard() {
	h.c.mu.Lock()
	defer h.c.mu.Unlock()
	h.giveBackUnused()
}

// stop tells the handler of a run that an operator has stopped the run. The run stays claimed.
func (h *hold) stop(by, why string) {
	if h.stoppable {
		h.interrupt(&StoppedError{By: by, Why: why})
	}
}

// interrupt tells the holder to stop, although the hold continues.
func (h *hold) interrupt(cause error) {
	h.cancel(cause)
	h.function.told()
}

func (h *hold) askToYield(request YieldRequest) {
	if h.asked = &request; h.yields != nil {
		select {
		case <-h.yields: // The newer request replaces one that the holder has not received.
		default:
		}
		h.yields <- request
	}
}
