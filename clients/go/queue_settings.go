package holdfast

import (
	"context"
	"time"
)

// A QueueOption is a setting for [Queue.Configure]. Every [Limit] is a QueueOption too.
type QueueOption interface{ applyQueue(params fields) }

type queueOption func(params fields)

func (o queueOption) applyQueue(params fields) { o(params) }

// A Limit applies to a whole queue in [Queue.Configure], to each tenant in
// [Queue.ConfigureTenants], and to one tenant in [Queue.LimitTenant].
type Limit func(params fields)

func (l Limit) applyQueue(params fields)   { l(params) }
func (l Limit) applyTenants(params fields) { l(params) }

// MaxClaimed limits the items that all workers together hold at one time. Zero lifts the limit.
func MaxClaimed(n int) Limit { return func(p fields) { p["maxClaimed"] = n } }

// MaxItems limits the stored items, including dead items. Further pushes fail with the code
// QUEUE_FULL. Zero lifts the limit of a tenant, and is invalid for a queue.
func MaxItems(n int) Limit { return func(p fields) { p["maxItems"] = n } }

// RateLimit allows n claims in any period of the length window. An n of zero lifts the limit.
func RateLimit(n int, window time.Duration) Limit {
	return func(p fields) {
		if p["rateLimit"] = n; n != 0 {
			p["rateWindowMs"] = millis(window)
		}
	}
}

// MaxAttempts sets the number of failed attempts after which an item is dead.
func MaxAttempts(n int) QueueOption { return queueOption(func(p fields) { p["maxAttempts"] = n }) }

// RetryDelay sets the delay before an item's second attempt. The delay doubles with each further
// attempt, up to longest.
func RetryDelay(first, longest time.Duration) QueueOption {
	return queueOption(func(p fields) { p["retryMs"], p["retryMaxMs"] = millis(first), millis(longest) })
}

// MaxItemRun sets the queue's maxRunMs, after which a claim expires unless [Item.Extend] is called.
// Zero lifts the limit.
func MaxItemRun(d time.Duration) QueueOption {
	return queueOption(func(p fields) { p["maxRunMs"] = millis(d) })
}

// BlockOnDead sets whether a dead item blocks its group until the item is requeued or purged.
func BlockOnDead(blocks bool) QueueOption {
	return queueOption(func(p fields) { p["blockOnDead"] = blocks })
}

// KeepDead deletes each dead item d after its death, including the items that are already dead. An
// item that blocks its group never expires. The time is at least ten minutes, and needs the
// permission write. Zero turns expiry off.
func KeepDead(d time.Duration) QueueOption {
	return queueOption(func(p fields) { p["keepDeadMs"] = millis(d) })
}

// PriorityLabel names the label that contains an item's priority: "high", "normal" or "low". An
// item without the label is normal. An empty name turns priorities off.
func PriorityLabel(name string) QueueOption {
	return queueOption(func(p fields) { p["priorityLabel"] = name })
}

// Configure changes the given settings for all producers and workers, and keeps the other settings.
func (q *Queue[T]) Configure(ctx context.Context, options ...QueueOption) error {
	params := fields{}
	for _, option := range options {
		option.applyQueue(params)
	}
	return q.call(ctx, "queue.configure", params, nil)
}

// Pause stops new claims on all workers. Pushes and running handlers continue. The reason is shown
// to operators, and may be empty.
func (q *Queue[T]) Pause(ctx context.Context, reason string) error {
	return q.call(ctx, "queue.configure", q.pause(reason), nil)
}

// Resume allows claims again after [Queue.Pause].
func (q *Queue[T]) Resume(ctx context.Context) error {
	return q.call(ctx, "queue.configure", fields{"paused": false}, nil)
}

func (q *Queue[T]) pause(reason string) fields {
	return fields{"paused": true, "by": q.c.settings.Owner, "why": optionalText(reason)}
}
