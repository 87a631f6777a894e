package holdfast

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"
)

const maxItemsPerClaim = 100

// A Queue is a work queue whose items have the type T. Items are stored as JSON by default, so
// workers in other languages can share the queue. The first push creates the queue.
//
// Each item is processed by one worker at a time, and at least once.
type Queue[T any] struct {
	c     *Client
	name  string
	codec Codec[T]
}

// NewQueue returns the queue with the given name.
func NewQueue[T any](c *Client, name string) *Queue[T] {
	return &Queue[T]{c, name, jsonCodec[T]{}}
}

// WithCodec returns a copy of q that converts its items with codec instead of as JSON. All
// producers and workers of the queue must use the same format.
func (q *Queue[T]) WithCodec(codec Codec[T]) *Queue[T] { return &Queue[T]{q.c, q.name, codec} }

// call adds the queue's name to params, and performs the operation.
func (q *Queue[T]) call(ctx context.Context, op string, params fields, result any) error {
	params["name"] = q.name
	return q.c.Call(ctx, op, params, result)
}

// Claim waits for items, and returns between one and limit of them. The limit is at most 100. If a
// [Wait] is over first, Claim returns no items and no error. The caller must end each item with
// [Item.Ack], [Item.Fail] or [Item.Return]. Most programs use [Queue.Work] instead.
//
// An item that cannot be decoded as a T has failed its attempt, and is logged and skipped.
func (q *Queue[T]) Claim(
	ctx context.Context, limit int, options ...AcquireOption,
) ([]*Item[T], error) {
	request := claim{params: fields{}, wait: never}
	for _, option := range options {
		option(&request)
	}
	for end := q.c.clock.now() + request.wait; ; {
		got, err := q.claim(ctx, context.WithoutCancel(ctx), q.c.session, limit, request)
		if len(got.items) > 0 || len(got.undecodable) == 0 {
			return got.items, err
		}
		if request.wait < never {
			request.wait = max(end-q.c.clock.now(), 0)
		}
	}
}

// A delivery is the result of one claim.
type delivery[T any] struct {
	items       []*Item[T]
	undecodable []failedItem[T]
	// limitedFor is the time until the rate limit allows a claim, if only that limit prevented one.
	limitedFor time.Duration
	isFailing  bool // this worker keeps failing while other workers succeed
}

type failedItem[T any] struct {
	*Item[T]
	err error
}

type wireItem struct {
	wireValue
	ID, Token, AgeMs int64
	Attempt          int
	Group, Error     string
	Labels           map[string]string
}

// claim completes cl, which contains the wait and any further parameters, and performs it.
func (q *Queue[T]) claim(
	ctx, parent context.Context, s *session, limit int, cl claim,
) (got delivery[T], _ error) {
	var response struct {
		Items        []wireItem
		LimitedForMs int64
		IsFailing    bool
		Deadline     *wireDeadline
	}
	cl.op, cl.params["name"], cl.params["limit"] = "queue.claim", q.name, limit
	cl.accept = func(l *lease, result json.RawMessage, sentAt instant) ([]*hold, *Error) {
		response.Items, response.Deadline = nil, nil
		if err := decode(cl.op, result, &response); err != nil {
			return nil, err
		}
		holds := make([]*hold, len(response.Items))
		for i, w := range response.Items {
			ids := []holdID{{q.name, w.Token}}
			holds[i] = &hold{kind: itemHold, ids: ids, name: q.name, token: w.Token}
			holds[i].attach(parent, l)
			holds[i].granted(response.Deadline, sentAt)
		}
		return holds, nil
	}
	holds, err := s.acquire(ctx, cl)
	if err != nil {
		return got, err
	}
	got.limitedFor, got.isFailing = fromMillis(response.LimitedForMs), response.IsFailing
	for i, h := range holds {
		if item, err := q.decodeItem(h, &response.Items[i]); err == nil {
			got.items = append(got.items, item)
		} else {
			got.undecodable = append(got.undecodable, failedItem[T]{item, err})
		}
	}
	return got, nil
}

// decodeItem fails the attempt of an item that is not a T, and returns the item with the error.
// During a deployment, a newer worker may be able to decode the item.
func (q *Queue[T]) decodeItem(h *hold, w *wireItem) (*Item[T], error) {
	item := &Item[T]{
		hold: h, ID: w.ID, Attempt: w.Attempt, Group: w.Group, Age: fromMillis(w.AgeMs),
		LastError: w.Error, Labels: w.Labels,
	}
	err := protect(func() (err error) {
		item.Value, err = q.codec.Decode(w.value())
		return err
	})
	if err == nil {
		return item, nil
	}
	q.c.settings.Logger.ErrorContext(h.logValues(),
		"holdfast: an item cannot be decoded, so its attempt has failed",
		"queue", q.name, "id", w.ID, "attempt", w.Attempt, "error", err)
	err = fmt.Errorf("the value cannot be decoded: %w", err)
	params := item.nack("retry")
	params["error"] = remark(err.Error())
	h.report("queue.nack", params)
	return item, err
}

// An Item is a claimed item of a [Queue]. The claim lasts until the item is acknowledged, has
// failed or is returned, or until it is lost like a lock.
//
// Ack, Fail and Return take effect even if their context is done, because the item would otherwise
// stay claimed. The context limits only the wait for the cluster's response. If it is already done
// at the call, they wait for up to two seconds.
type Item[T any] struct {
	*hold

	Value T
	// ID identifies the item, and is the same in all attempts.
	ID int64
	// Attempt is the number of this attempt, starting at 1.
	Attempt int
	Group   string
	Labels  map[string]string
	// Age is the time between the push and the claim.
	Age time.Duration
	// LastError is the error that the previous attempt reported.
	LastError string

	errorDetails bool
	// rejection is the latest error of Ack, Fail or Return.
	rejection atomic.Pointer[error]
}

// Ack reports that the item is done, and deletes it. Any steps are executed atomically with the
// acknowledgement, so their effects happen exactly once.
//
// The error matches [ErrLost] if the claim had already ended. If it matches [ErrOutcomeUnknown],
// the client keeps trying in the background, so do not repeat the work. If the call is rejected and
// the handler returns nil without another result, the attempt fails.
func (it *Item[T]) Ack(ctx context.Context, steps ...Step) error {
	op, params := "queue.ack", it.reference()
	if len(steps) > 0 {
		encoded, err := it.c.encodeSteps(slices.Concat([]Step{{kind: "ack", params: params}}, steps))
		if err != nil {
			it.rejection.Store(&err)
			return err
		}
		op, params = "kv.txn", fields{"success": encoded}
	}
	return it.record(ctx, op, params)
}

// Fail reports that the attempt has failed. The item is retried after a delay that grows with each
// attempt, until the queue's maxAttempts is reached. If cause was created by [Permanent], the item
// is marked as dead at once. To choose the delay, wrap cause with [RetryIn].
func (it *Item[T]) Fail(ctx context.Context, cause error) error {
	return it.record(ctx, "queue.nack", it.failure(cause))
}

// Return gives the item back without counting an attempt. Workers can claim it again after delay.
// An attempt that has reached the queue's maxRunMs always counts.
func (it *Item[T]) Return(ctx context.Context, delay time.Duration) error {
	params := it.nack("return")
	params["delayMs"] = millis(max(delay, 0))
	return it.record(ctx, "queue.nack", params)
}

// record sends a result that the caller has chosen.
func (it *Item[T]) record(ctx context.Context, op string, params fields) error {
	err := it.settle(ctx, op, params, it.c.timeout(ctx))
	if err != nil {
		it.rejection.Store(&err)
	}
	return err
}

// unrecorded returns the failure of a handler that has returned nil after its own result was
// rejected. The worker would otherwise delete the item without the steps of Ack, or despite Fail.
func (it *Item[T]) unrecorded() error {
	rejection := it.rejection.Load()
	if rejection == nil || it.isEnding() {
		return nil
	}
	return fmt.Errorf("the handler returned although its Ack, Fail or Return had not succeeded: %w",
		*rejection)
}

// Extend restarts the time limit of the claim. It is needed only if the queue has a maxRunMs.
// The item's context is cancelled a margin before that limit, and the item then cannot be extended.
func (it *Item[T]) Extend(ctx context.Context) error {
	if err := it.overdue(); err != nil {
		return err
	}
	var response struct{ Deadline *wireDeadline }
	sentAt := it.c.clock.now()
	if err := it.write(ctx, "queue.extend", it.reference(), &response); err != nil {
		it.watched.Store(true) // A handler may take any failed extension as the order to stop.
		return err
	}
	it.c.mu.Lock()
	it.granted(response.Deadline, sentAt)
	it.c.mu.Unlock()
	return it.overdue()
}

// overdue rejects the extension of an item whose deadline has come, because a loss is final.
func (it *Item[T]) overdue() error {
	if d := it.missedDeadline(); d != nil {
		it.watched.Store(true)
		message := "the claim is lost: " + d.loss().explanation + "; stop the work"
		return &Error{Op: "queue.extend", Code: "NOT_CLAIMED", Message: message}
	}
	return nil
}

func (it *Item[T]) describe() string {
	return fmt.Sprintf("queue %s, item %d, attempt %d", it.name, it.ID, it.Attempt)
}

func (it *Item[T]) reference() fields { return fields{"name": it.name, "token": it.token} }

// nack returns the parameters of a queue.nack for the item h.
func (h *hold) nack(outcome string) fields {
	params := fields{"name": h.name, "token": h.token, "outcome": outcome}
	if d := h.missedDeadline(); outcome == "return" && d != nil && d.Reason == "overdue" {
		// Otherwise an item that always takes too long would be retried forever.
		params["outcome"], params["error"] = "retry", "the attempt did not finish within maxRunMs"
	}
	return params
}

// unfinished returns the parameters of the queue.nack with which the client itself gives the item h
// back.
func (h *hold) unfinished() fields {
	loss, isLost := context.Cause(h.ctx.Context).(*LostError)
	if !h.started.Load() || !isLost || loss.Reason != Unproven {
		return h.nack("return")
	}
	// A handler that stalls its own process would otherwise be repeated forever.
	params := h.nack("retry")
	params["delayMs"], params["error"] = 0, "the worker's lease was not renewed in time"
	return params
}

func (it *Item[T]) failure(cause error) fields {
	params := it.nack("retry")
	var delayed delayedError
	if isPermanent(cause) {
		params["outcome"] = "dead"
	} else if errors.As(cause, &delayed) {
		params["delayMs"] = millis(delayed.delay)
	}
	if cause != nil {
		params["error"] = remark(cause.Error())
	}
	if cause != nil && it.errorDetails {
		// A cause that is a nil pointer can panic, and the message alone is then stored.
		_ = protect(func() error {
			params["error"] = remark(errorDetails(cause))
			return nil
		})
	}
	return params
}
