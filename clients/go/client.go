package holdfast

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	mathrand "math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

// closeWithin limits each wait of Close for the cluster. It is also the least time that Close gives
// a function of the user to return.
const closeWithin = 2 * time.Second

// A Client is a connection to a Holdfast cluster. It is safe for concurrent use. A program normally
// needs only one client, because concurrent requests share its connection and its lease.
type Client struct {
	// KV reads, writes and watches keys.
	KV *KV

	settings settings
	// id and a request's number identify the request across retries. The first connection generates
	// the ID, so that clones of an unused client do not share it.
	id      func() (string, error)
	clock   *clock
	permits chan struct{} // contains one element for each open call of the limited policy

	closing    context.Context // done when Close starts
	beginClose context.CancelFunc
	closed     context.Context // done when the client has stopped using the network
	endClose   context.CancelFunc
	closeOnce  sync.Once
	goroutines sync.WaitGroup
	warned     sync.Map // the messages that warnOnce has logged

	subscriptions atomic.Int64 // the watches and observers, including those between two streams

	// mu guards the fields below, and all mutable state of calls, leases, sessions and streams.
	// It is never held during I/O or while a function of the user runs. Unexported methods that
	// do not lock mu themselves require the caller to hold it, unless they take a context.
	mu        sync.Mutex
	calls     callTable
	outbox    outbox
	link      link
	policy    policy
	round     round
	addresses addresses
	placement placement
	leases    map[string]*lease
	stampedAt instant // when the newest keep-alive was sent, or the first lease was requested
	streams   map[int64]*stream
	session   *session // for locks, elections and explicit claims
	jobs      *session // shared by all job workers; nil while there are none
	workers   int      // the number of Run, Lead and Work calls in progress
	functions map[*function]struct{}
	changed   signal // fires when workers decreases, and when a lease or a session changes
	timer     *time.Timer
	wakeAt    instant // when timer fires

	// lastRevocations were sent during Close, for leases that may hold something. A worker can revoke
	// its lease before Close does. mu guards the slice.
	lastRevocations []revocation
}

// Connect returns a client for the cluster that options describe. It fails only if the options are
// invalid: the client opens its connection at the first request, and reconnects automatically. Use
// [Client.Ready] to check that the cluster can be reached.
//
// The caller must call [Client.Close] when it no longer needs the client.
func Connect(options Options) (*Client, error) {
	s, err := newSettings(options)
	if err != nil {
		return nil, err
	}
	home := s.preferred[mathrand.N(len(s.preferred))]
	c := &Client{
		settings: s,
		id:       sync.OnceValues(randomID),
		clock:    newClock(),
		permits:  make(chan struct{}, maxInFlight),
		calls:    callTable{open: map[int64]*call{}, low: 1},
		link: link{
			home: home, last: -1,
			failures: map[int]error{}, known: map[int][]string{}, suspects: map[string]bool{},
			correctedAt: map[int]time.Time{},
		},
		policy:    policy{pace: defaultPace, probe: probeIdle{}},
		addresses: addresses{},
		leases:    map[string]*lease{},
		streams:   map[int64]*stream{},
		functions: map[*function]struct{}{},
		timer:     time.NewTimer(never),
		wakeAt:    never,
	}
	c.KV = &KV{c}
	c.session = &session{c: c, ttl: s.TTL, margin: s.Margin}
	c.closing, c.beginClose = context.WithCancel(context.Background())
	c.closed, c.endClose = context.WithCancel(context.Background())
	c.spawn(c.runTimer)
	return c, nil
}

func randomID() (string, error) {
	var id [8]byte
	_, err := rand.Read(id[:])
	return hex.EncodeToString(id[:]), err
}

// Ready waits until the cluster can serve requests.
func (c *Client) Ready(ctx context.Context) error {
	err := c.Call(ctx, "election.leader", fields{"name": "holdfast/ready"}, nil)
	if codeOf(err) == "PERMISSION_DENIED" {
		return nil // The client is authenticated, and needs no access to this name.
	}
	return err
}

// Call performs any operation in docs/reference/operations.md except the streams, and decodes its
// result into result with encoding/json, unless result is nil. Like every other request, the
// operation is retried after temporary failures and takes effect at most once.
//
// Byte strings in params may have the type string or []byte. In the result, a byte string that is
// not valid UTF-8 appears in a field with the suffix Base64, such as valueBase64.
func (c *Client) Call(ctx context.Context, op string, params map[string]any, result any) error {
	k := newCall(op, params, ordinary)
	k.dependOnHold(params)
	if c.settings.Intercept != nil {
		return c.interceptPush(ctx, k, params, func() error { return c.call(ctx, k, result) })
	}
	return c.call(ctx, k, result)
}

func (c *Client) call(ctx context.Context, k *call, result any) error {
	timeout := c.timeout(ctx)
	switch {
	case k.traits&streamed != 0:
		return invalid("%s is a stream; use KV.Watch or Election.Observe", k.op)
	case k.traits&blocking != 0:
		k.policy, timeout = waiting, never
	}
	if k.is(waiting) && k.op != "lock.break" {
		c.mu.Lock()
		err := c.awaitCleanup(ctx, k.op, timeout)
		c.mu.Unlock()
		if err != nil {
			return err
		}
	}
	if err := c.do(ctx, k, timeout); err != nil {
		c.noteEndedLease(k, err)
		return err
	}
	if result != nil {
		if err := decode(k.op, k.result, result); err != nil {
			return err
		}
	}
	return nil
}

// timeout returns the limit that the client adds to ctx.
func (c *Client) timeout(ctx context.Context) time.Duration {
	if _, ok := ctx.Deadline(); ok {
		return never
	}
	return c.settings.Timeout
}

// Close releases everything that the client holds, and stops the client's goroutines.
//
// Close first cancels the contexts of all holders and handlers. It then waits for the functions
// passed to Run, Lead and Work to return, and keeps their locks meanwhile. That wait lasts at most
// for the functions' margin (see [Options.Margin] and [WorkerTTL]), or for two seconds if the
// margin is shorter. Close cannot wait for work under a holder from Acquire, Campaign or Claim, so
// stop such work first. A function that calls Close itself waits for its whole margin, unless it
// makes the call in a new goroutine. Unfinished items are given back without counting an attempt.
// With [Options.FinishOnClose], a handler that returns nil without having consulted its context has
// finished its item or run.
//
// Close waits up to two seconds for the cluster to record the results of finished work, even if
// the client is reconnecting.
//
// Close finally revokes the client's leases. It returns an error if a function was still running
// at that point. It also returns an error if the cluster does not confirm the revocation within two
// seconds, and the locks then expire after their TTL. Close logs each lease that may still hold a
// lock or an item. Later calls of Close return nil.
func (c *Client) Close() (err error) {
	c.closeOnce.Do(func() {
		overrun := c.stopWork()
		if err = c.revokeLeases(); overrun != nil {
			err = errors.Join(overrun, err)
		}

		c.mu.Lock()
		c.endClose()
		for _, k := range c.calls.inOrder() {
			c.finish(k, nil, k.failure(closedError(k.op)))
		}
		c.disconnect()
		c.mu.Unlock()
		c.goroutines.Wait()
	})
	return err
}

var closedLoss = LostError{Reason: Revoked, explanation: "the client was closed", cause: ErrClosed}

// stopWork returns an error if a function of the user has not returned within its margin.
func (c *Client) stopWork() (overrun error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.noteToldHolders()
	c.beginClose()
	c.changed.fire()
	for _, l := range c.leases {
		c.endWaits(l, closedError(""))
		if l.session == c.session { // Workers interrupt their own handlers.
			l.loseHolds(closedLoss)
		}
	}
	margin := closeWithin
	for f := range c.functions {
		f.told()
		margin = max(margin, f.hold.stopWithin())
	}
	if !c.waitUntil(c.closed, margin, func() bool { return len(c.functions) == 0 }) {
		overrun = fmt.Errorf("holdfast: a function was still running %v after Close cancelled its "+
			"context, so another client may overlap with it; return sooner, or raise the margin",
			margin)
		for f := range c.functions {
			if f.hold.kind == itemHold {
				f.hold.giveBack()
			}
		}
	}
	// A cancelled claim may still receive items. They must be returned before the lease is
	// revoked, because the revocation would count as a failed attempt.
	c.waitUntil(c.closed, closeWithin, func() bool {
		if c.link.conn == nil && c.hasPendingResult() {
			return false
		}
		for _, l := range c.leases {
			if l.waits+l.releases > 0 && c.link.conn != nil {
				return false
			}
		}
		for f := range c.functions {
			if !f.isReported { // The program may exit as soon as Close returns.
				return false
			}
		}
		return c.workers == 0 || overrun != nil
	})
	return overrun
}

// hasPendingResult reports whether a result, such as an acknowledgement, is unanswered on a live
// lease. Unlike a release, a result is worth waiting for a connection: the revocation would drop
// or overtake it, and the finished work would be repeated.
func (c *Client) hasPendingResult() bool {
	for _, k := range c.calls.open {
		// A settling call that got no permit is not limited, so its policy cannot be compared.
		if k.is(persistent) && !k.is(repeatable) && k.lease.loss == nil {
			return true
		}
	}
	return false
}

func (c *Client) revokeLeases() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, l := range c.leases {
		c.revoke(l, closedLoss)
	}
	answered := c.waitUntil(c.closed, closeWithin, func() bool { return c.calls.revocations == 0 })
	for _, r := range c.lastRevocations {
		l, k := r.lease, r.call
		if k.state != finished || k.err != nil { // A deferred Close discards its error.
			c.log(slog.LevelWarn, fmt.Sprintf("holdfast: the release of lease %s was not confirmed "+
				"while closing; its locks and items may stay held until it expires (TTL %g s)",
				l.id, l.ttl.Seconds()))
		}
	}
	if !answered {
		return unavailable("lease.revoke", c.outage()+"; the locks expire after their TTL")
	}
	return nil
}

// enter registers work that Close waits for. Unless enter fails, the caller must call leave.
func (c *Client) enter() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing.Err() != nil {
		return closedError("")
	}
	c.workers++
	return nil
}

func (c *Client) leave() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.workers--; c.closing.Err() != nil {
		c.changed.fire()
	}
}

// spawn runs f in a goroutine that Close waits for. It does nothing if the client is closed.
func (c *Client) spawn(f func()) {
	if c.closed.Err() != nil {
		return
	}
	c.goroutines.Add(1)
	go func() {
		defer c.goroutines.Done()
		f()
	}()
}

// locked calls f with the lock held, unless ctx is done.
func (c *Client) locked(ctx context.Context, f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if ctx.Err() == nil {
		f()
	}
}

// after calls f after d with the lock held, unless ctx is done by then.
func (c *Client) after(ctx context.Context, d time.Duration, f func()) *time.Timer {
	return time.AfterFunc(d, func() { c.locked(ctx, f) })
}

func stopTimer(timer **time.Timer) {
	if *timer != nil {
		(*timer).Stop()
		*timer = nil
	}
}

// runTimer performs all timed work of the client. A single timer is cheaper than one for each
// request, because nearly all requests finish long before any of their deadlines.
func (c *Client) runTimer() {
	defer c.timer.Stop()
	for {
		select {
		case <-c.closed.Done():
			return
		case <-c.timer.C:
		}
		c.mu.Lock()
		c.wakeAt = never
		now := c.clock.now()
		c.checkLeases(now)
		c.checkCalls(now)
		c.checkLink(now)
		c.mu.Unlock()
	}
}

// wakeBy makes the timer fire no later than at t.
func (c *Client) wakeBy(t instant) {
	if t < c.wakeAt {
		c.wakeAt = t
		c.timer.Reset(t - c.clock.now())
	}
}

// waitUntil waits until done returns true, ctx is done or timeout has passed, and returns the last
// result of done. The caller must hold c.mu, which is unlocked during the wait.
func (c *Client) waitUntil(ctx context.Context, timeout time.Duration, done func() bool) bool {
	if done() {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for ctx.Err() == nil {
		changed := c.changed.wait()
		c.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		c.mu.Lock()
		if done() {
			return true
		}
	}
	return false
}

// contextError converts the reason why ctx is done into an error of op.
func contextError(ctx context.Context, op string) *Error {
	err, cause := ctx.Err(), context.Cause(ctx)
	e := &Error{Op: op, Code: "CANCELLED", Message: cause.Error(), cause: err}
	if cause != err {
		e.cause = errors.Join(err, cause)
	}
	return e
}

// A signal wakes all goroutines that wait for it. Unlike a sync.Cond, it can be used in a select.
type signal struct{ ch chan struct{} }

func (s *signal) wait() <-chan struct{} {
	if s.ch == nil {
		s.ch = make(chan struct{})
	}
	return s.ch
}

func (s *signal) fire() {
	if s.ch != nil {
		close(s.ch)
		s.ch = nil
	}
}
