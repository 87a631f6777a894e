package holdfast

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
)

// An OperationKind is the kind of an [Operation].
type OperationKind string

// The operations that an [Interceptor] observes.
const (
	OperationAcquire OperationKind = "acquire" // a lock request, until it is granted
	OperationPush    OperationKind = "push"    // a push, or a transaction that contains one
	OperationProcess OperationKind = "process" // an attempt of [Queue.Work] at an item
	OperationRun     OperationKind = "run"     // an attempt of [Schedule.Work] at a run
)

// An Operation describes what an [Interceptor] is observing.
type Operation struct {
	Kind OperationKind
	// Name is the name of the lock, queue or job. If a request has several names, it is the first.
	Name string
	// Labels is a copy of the labels of an item that is processed. For a lock request or a push, it
	// is an empty map to which the interceptor may add labels before it calls next. Labels that
	// cannot be stored are omitted.
	Labels map[string]string
	// ID is the id of an item that is processed, or a run's scheduled time in Unix milliseconds.
	ID int64
	// Attempt is the number of the attempt at an item or a run, starting at 1.
	Attempt int
	// Holders lists the holders that a lock request was last known to wait for. It is set by next.
	Holders []LockHolder
	// ItemCount is the number of items in a request that pushes.
	ItemCount int
}

// A LockHolder describes a holder that a lock request has waited for.
type LockHolder struct {
	Owner  string
	Token  int64
	Labels map[string]string
}

// An Interceptor observes an operation. It calls next, which performs the operation and returns its
// error. A handler receives the values of the context that is passed to next, but not its deadline
// or cancellation.
//
// The operation runs exactly once and keeps its outcome, even if the interceptor panics, returns
// another error, or does not call next exactly once. An interceptor is called concurrently.
type Interceptor func(ctx context.Context, op *Operation, next func(context.Context) error) error

var errUnfinished = errors.New("holdfast: the operation exited its goroutine")

// intercept calls perform once, through the interceptor, and returns the error of perform.
func (c *Client) intercept(
	ctx context.Context, op *Operation, perform func(context.Context) error,
) (err error) {
	if op.Labels == nil {
		op.Labels = map[string]string{}
	}
	var once sync.Once
	var fault error
	outcome := errUnfinished
	defer func() { // This also runs if the interceptor exits its goroutine.
		skipped := false
		once.Do(func() { skipped, outcome = true, perform(ctx) })
		if fault != nil && (outcome == nil || !errors.Is(fault, outcome)) {
			c.warnOnce(ctx, "holdfast: the intercept hook failed, and was ignored", "error", fault)
		} else if skipped {
			c.warnOnce(ctx, "holdfast: an operation ran outside the intercept hook; "+
				"call next before the hook returns")
		}
		err = outcome
	}()
	fault = protect(func() error {
		return c.settings.Intercept(ctx, op, func(inner context.Context) error {
			once.Do(func() { outcome = perform(inner) })
			return outcome
		})
	})
	return nil
}

// interceptPush calls send, through the interceptor if the call k with params pushes items.
func (c *Client) interceptPush(ctx context.Context, k *call, params fields, send func() error) error {
	name := queueOf(k.op, params)
	if name == "" {
		return send()
	}
	op := &Operation{Kind: OperationPush, Name: name, ItemCount: itemCountOf(k.op, params)}
	return c.intercept(ctx, op, func(context.Context) error {
		if labelled := labelledPushes(k.op, params, validLabels(op.Labels)); labelled != nil {
			k.params = labelled
		}
		return send()
	})
}

// interceptAcquire performs the lock request cl through the interceptor.
func (c *Client) interceptAcquire(ctx context.Context, cl claim) (*Held, error) {
	op := &Operation{Kind: OperationAcquire}
	op.Name, _ = cl.params["name"].(string)
	if names, ok := cl.params["names"].([]string); ok {
		op.Name = names[0]
	}
	var held *Held
	returned := false
	defer func() {
		if held != nil && !returned { // The interceptor has exited its goroutine.
			held.discard()
		}
	}()
	err := c.intercept(ctx, op, func(context.Context) error {
		if added := validLabels(op.Labels); len(added) > 0 {
			if cl.params["labels"] == nil {
				cl.params["labels"] = c.settings.Labels
			}
			cl.params = withLabels(cl.params, added)
			cl.params["position"] = true
			cl.onPosition = func(holders []LockHolder) { op.Holders = holders }
		}
		holds, err := c.session.acquire(ctx, cl)
		if err == nil {
			held = &Held{holds[0]}
		} else if e, ok := err.(*Error); ok && e.Details["holders"] != nil {
			encoded, _ := json.Marshal(e.Details["holders"])
			op.Holders = nil
			_ = json.Unmarshal(encoded, &op.Holders) // The holders are only informational.
		}
		return err
	})
	returned = true
	return held, err
}

// An observation is an attempt at an item or a run whose client has an interceptor.
type observation struct {
	values  context.Context // the context that the interceptor passed to next
	failure error           // the first error of the attempt
}

// observe calls work, which runs the handler of h and records its outcome.
func (h *hold) observe(work func()) {
	_ = h.c.intercept(h.logValues(), h.operation, func(ctx context.Context) error {
		o := &observation{values: h.logValues()}
		if ctx != nil {
			o.values = context.WithoutCancel(ctx)
		}
		h.observation.Store(o)
		work()
		return o.failure
	})
}

// noteFailure must be called in the handler's goroutine.
func (h *hold) noteFailure(err error) {
	if o := h.observation.Load(); o != nil && o.failure == nil {
		o.failure = err
	}
}
