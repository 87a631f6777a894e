package holdfast

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"time"
)

// releaseWithin is how long Run waits for its release. An outage must not hold up finished work,
// so the release then continues in the background.
const releaseWithin = 2 * time.Second

// A Lock names a lock in the cluster. It has no state of its own, so it is cheap to create and safe
// for concurrent use. Every acquisition is a separate holder, and holders are served in order of
// arrival. Like a [sync.Mutex], a lock is not reentrant: a holder that acquires it again waits for
// itself.
type Lock struct {
	c      *Client
	params fields
}

// Lock returns the exclusive lock with the given name. With further names, it returns a lock that
// acquires all of them atomically under one token. Two such locks never deadlock with each other.
func (c *Client) Lock(name string, more ...string) *Lock {
	if len(more) > 0 {
		return &Lock{c, fields{"names": append([]string{name}, more...)}}
	}
	return &Lock{c, fields{"name": name}}
}

// SharedLock returns the reader's side of the lock with the given name. Readers hold the lock
// together, but never with a holder of [Client.Lock]. A reader waits behind an earlier writer.
func (c *Client) SharedLock(name string) *Lock {
	return &Lock{c, fields{"name": name, "mode": "shared"}}
}

// Semaphore returns a lock that up to permits holders can hold at the same time. All clients must
// pass the same number.
func (c *Client) Semaphore(name string, permits int) *Lock {
	return &Lock{c, fields{"name": name, "permits": int64(permits)}}
}

// An AcquireOption configures a request that waits for a lock, a leadership or queue items.
type AcquireOption func(*claim)

// Wait limits how long a request waits. A lock request then fails with [ErrHeld]. With a duration
// of zero or less, the request does not wait at all. By default, it waits until its context is
// done.
func Wait(d time.Duration) AcquireOption {
	return func(cl *claim) { cl.wait = min(max(d, 0), never) }
}

// Actor names the logical thread that requests a lock, which enables deadlock detection. A request
// that would complete a cycle of waiting actors fails at once with the code DEADLOCK.
func Actor(name string) AcquireOption {
	return func(cl *claim) { cl.params["actor"] = name }
}

// LockLabels sets labels that are displayed with a lock request, besides [Options.Labels].
func LockLabels(labels map[string]string) AcquireOption {
	return func(cl *claim) { cl.params["labels"] = joinLabels(nil, labels) }
}

// Acquire waits for the lock and returns its holder, which the caller must release. The client
// keeps the lock until then. Cancelling ctx ends the wait, but does not affect a returned holder.
//
// If Acquire fails, the caller has nothing to clean up: the client removes the request from the
// queue, and releases the lock if it was granted at the last moment.
func (l *Lock) Acquire(ctx context.Context, options ...AcquireOption) (*Held, error) {
	return l.acquire(ctx, context.WithoutCancel(ctx), options)
}

// TryAcquire is like [Lock.Acquire], but fails with [ErrHeld] instead of waiting.
func (l *Lock) TryAcquire(ctx context.Context) (*Held, error) {
	return l.Acquire(ctx, Wait(0))
}

// Run acquires the lock, calls work, and releases the lock, even if work panics or exits its
// goroutine. The context of work is cancelled when ctx is, and before the lock can pass to another
// client.
//
// If the lock was lost before work returned, Run returns an error that matches [ErrLost] and wraps
// any error of work. Otherwise Run returns the error of work.
func (l *Lock) Run(
	ctx context.Context, work func(context.Context, *Held) error, options ...AcquireOption,
) error {
	if err := l.c.enter(); err != nil {
		return err
	}
	defer l.c.leave()
	h, err := l.acquire(ctx, ctx, options)
	if err != nil {
		return err
	}
	return h.run(func() error { return work(h.Context(), h) })
}

func (l *Lock) acquire(ctx, parent context.Context, options []AcquireOption) (*Held, error) {
	cl := grantClaim(parent, "lock.acquire", maps.Clone(l.params), lockHold, new(grant))
	for _, option := range options {
		option(&cl)
	}
	if own, ok := cl.params["labels"].(map[string]string); ok {
		// A request's labels replace those of its lease.
		cl.params["labels"] = joinLabels(l.c.settings.Labels, own)
	}
	if l.c.settings.Intercept != nil {
		return l.c.interceptAcquire(ctx, cl)
	}
	holds, err := l.c.session.acquire(ctx, cl)
	if err != nil {
		return nil, err
	}
	return &Held{holds[0]}, nil
}

// A Held is one acquisition of a lock. It is safe for concurrent use.
type Held struct{ *hold }

// A grant is the response to a request for a lock, a leadership or a run.
type grant struct {
	wireKey
	Name       string
	NameBase64 []byte
	Keys       []string
	KeysBase64 [][]byte
	Token      int64
	Deadline   *wireDeadline

	Slot, MaxRunMs int64
	Attempt        int
}

// grantClaim returns a claim that waits indefinitely and decodes its response into g. The context
// of the resulting hold is a child of parent.
func grantClaim(parent context.Context, op string, params fields, kind holdKind, g *grant) claim {
	accept := func(l *lease, result json.RawMessage, sentAt instant) ([]*hold, *Error) {
		g.Deadline = nil
		if err := decode(op, result, g); err != nil {
			return nil, err
		}
		h := &hold{kind: kind, name: g.Name + string(g.NameBase64), token: g.Token}
		h.stoppable = op == "job.claim"
		for _, key := range g.Keys {
			h.ids = append(h.ids, holdID{name: key})
		}
		for _, key := range g.KeysBase64 {
			h.ids = append(h.ids, holdID{name: string(key)})
		}
		if len(h.ids) == 0 {
			h.ids = []holdID{{name: g.key()}}
		}
		h.attach(parent, l)
		h.granted(g.Deadline, sentAt)
		return []*hold{h}, nil
	}
	return claim{op: op, params: params, wait: never, accept: accept}
}

// run calls work and releases the lock afterwards, however work ends.
func (h *Held) run(work func() error) (err error) {
	defer func() {
		var loss *LostError
		switch released := h.releaseAndWait(releaseWithin); {
		case released == nil:
		case !errors.As(released, &loss):
			h.c.settings.Logger.WarnContext(h.logValues(),
				"holdfast: the release continues in the background",
				"name", h.name, "error", released)
		case err == nil:
			err = loss
		case !errors.Is(err, loss):
			err = fmt.Errorf("%w (the work returned: %w)", loss, err)
		}
	}()
	return h.perform(func() error {
		if ctx := h.Context(); ctx.Err() != nil {
			return contextError(ctx, "")
		}
		return work()
	}, func() { h.logStuck("name", h.name, "token", h.token) })
}

// Name returns the name of the lock, or the first name of a lock with several names.
func (h *Held) Name() string { return h.name }

// Key returns the key that identifies this acquisition in the operations of [Client.Call].
func (h *Held) Key() string { return h.ids[0].name }

// Release cancels the holder's context and releases the lock. It takes no context, because a
// cancelled context must not leave the lock held. Calling Release again has no effect, and in
// particular never affects a later holder.
//
// Release returns nil if the lock was held until now, and a [*LostError] if it was lost earlier. If
// the cluster does not respond within [Options.Timeout], the error matches [ErrOutcomeUnknown], and
// the client keeps trying in the background.
//
// Release does nothing if h is nil, so it can be deferred before the error of Acquire is checked.
func (h *Held) Release() error {
	if h == nil {
		return nil
	}
	return h.releaseAndWait(h.c.settings.Timeout)
}

// Annotate attaches a progress note to the lock for operators to see. It replaces any earlier note.
func (h *Held) Annotate(ctx context.Context, progress string) error {
	params := fields{"key": h.Key(), "progress": ""}
	if progress != "" {
		params["progress"] = remark(progress)
	}
	if h.failures != nil && h.failures.defers(params["progress"]) && h.Err() == nil {
		return nil
	}
	return h.write(ctx, "lock.annotate", params, nil)
}

// A YieldRequest asks a holder to release its lock. The holder may ignore the request, but it is
// also the first step of breaking a lock.
type YieldRequest struct {
	By, Why string
	// Grace is how long the requester intends to wait. For a break, the lock's context is cancelled
	// one margin before Grace has elapsed, so plan the remaining work by the lock's Remaining.
	Grace time.Duration
}

// YieldRequests returns a channel that delivers the latest request to release the lock, including
// a request that arrived before this call. The channel is never closed.
func (h *Held) YieldRequests() <-chan YieldRequest {
	h.watched.Store(true)
	h.c.mu.Lock()
	defer h.c.mu.Unlock()
	if h.yields == nil {
		h.yields = make(chan YieldRequest, 1)
		if h.asked != nil {
			h.yields <- *h.asked
		}
	}
	return h.yields
}
