package holdfast

import (
	"context"
	"time"
	"unicode/utf8"
)

// A PushOption configures an item that is pushed.
type PushOption func(item fields)

// Group puts the item in a group. The items of one group are processed one at a time, in the order
// in which they were pushed. An empty name means no group, and causes one warning.
func Group(name string) PushOption {
	return func(item fields) {
		if name != "" || item["group"] == nil {
			item["group"] = name
		}
	}
}

// Delay keeps workers from claiming the item until d has passed.
func Delay(d time.Duration) PushOption {
	return func(item fields) { item["delayMs"] = millis(max(d, 0)) }
}

// At keeps workers from claiming the item until the cluster's wall clock reaches t.
func At(t time.Time) PushOption { return func(item fields) { item["atMs"] = t.UnixMilli() } }

// Dedupe makes the push add nothing if an item with the same key was pushed within window, or has
// not been claimed yet. An empty key means no deduplication, and causes one warning.
func Dedupe(key string, window time.Duration) PushOption {
	return func(item fields) {
		if key != "" || item["dedupeKey"] == nil {
			item["dedupeKey"], item["dedupeMs"] = key, millis(window)
			delete(item, "dedupeMode")
		}
	}
}

// DedupeUntilFinished makes the push add nothing until the key's item is done, dead or deleted,
// however long that takes. The key also stays in use for window after the push, which may be 0.
// The key must not be empty.
func DedupeUntilFinished(key string, window time.Duration) PushOption {
	return dedupeWithMode("untilFinished", key, window)
}

// DedupeLatest runs the key with its newest value. The push changes the key's waiting item, or adds
// an item that waits for the key's running item. With [Delay] this debounces, and with [At] it
// reschedules. The key must not be empty, and the caller needs the permission write.
func DedupeLatest(key string) PushOption { return dedupeWithMode("latest", key, 0) }

// MaxDelay limits how long after its first push further pushes with [DedupeLatest] can postpone an
// item. The default is ten times the [Delay].
func MaxDelay(d time.Duration) PushOption {
	return func(item fields) { item["maxDelayMs"] = millis(max(d, 0)) }
}

// DedupeReplace atomically deletes the key's waiting or dead item, and adds the new item at the end
// of the queue. A running item is not retried, and the new item waits for it. Most programs need
// [DedupeLatest] instead. The key must not be empty, and the caller needs the permission write.
func DedupeReplace(key string) PushOption { return dedupeWithMode("replace", key, 0) }

func dedupeWithMode(mode, key string, window time.Duration) PushOption {
	return func(item fields) {
		item["dedupeMode"], item["dedupeKey"], item["dedupeMs"] = mode, key, millis(window)
	}
}

// Labels stores up to 16 labels with the item. Each value may have 256 bytes. The labels are merged
// with those of earlier options and of the batch, and take precedence over them.
func Labels(labels map[string]string) PushOption {
	return func(item fields) {
		if labels != nil {
			earlier, _ := item["labels"].(map[string]string)
			item["labels"] = joinLabels(earlier, labels)
		}
	}
}

// PushHeldBy makes a push fail with [ErrLost] unless holder still holds its lock or item.
func PushHeldBy(holder Holder) PushOption {
	return func(item fields) { item["heldBy"] = parameterOf(holder) }
}

// Pushed is the result of pushing an item.
type Pushed struct {
	ID int64
	// Duplicate reports whether [Dedupe] suppressed the item. ID is then that of the original.
	Duplicate bool
}

// Push adds an item to the queue.
func (q *Queue[T]) Push(ctx context.Context, value T, options ...PushOption) (Pushed, error) {
	item := applyPushOptions(options)
	if err := q.completeItem(ctx, item, value); err != nil {
		return Pushed{}, err
	}
	guard := item["heldBy"]
	delete(item, "heldBy")
	result, err := q.push(ctx, item, guard)
	return result.Pushed, err
}

// PushAll adds up to 1,000 items atomically. The options apply to every item. To give each item its
// own options, use [Queue.PushBatch].
func (q *Queue[T]) PushAll(
	ctx context.Context, values []T, options ...PushOption,
) ([]Pushed, error) {
	batch := make([]BatchItem[T], len(values))
	for i, value := range values {
		batch[i].Value = value
	}
	return q.PushBatch(ctx, batch, options...)
}

// A BatchItem is a value for [Queue.PushBatch], together with its own options.
type BatchItem[T any] struct {
	Value   T
	Options []PushOption
}

// PushBatch adds up to 1,000 items atomically. The options of an item override the call's options.
func (q *Queue[T]) PushBatch(
	ctx context.Context, batch []BatchItem[T], options ...PushOption,
) ([]Pushed, error) {
	if len(batch) == 0 {
		return nil, nil
	}
	shared := applyPushOptions(options)
	guard := shared["heldBy"]
	delete(shared, "heldBy")
	if key, _ := shared["dedupeKey"].(string); key != "" && len(batch) > 1 {
		return nil, invalid("one Dedupe key would suppress all items but the first; " +
			"give each item its own key with PushBatch")
	}
	items := make([]fields, len(batch))
	for i, one := range batch {
		item := applyPushOptions(one.Options)
		if item["heldBy"] != nil {
			return nil, invalid("PushHeldBy guards a whole batch; pass it to PushBatch, not to an item")
		}
		inherit(item, shared)
		if err := q.completeItem(ctx, item, one.Value); err != nil {
			return nil, err
		}
		items[i] = item
	}
	result, err := q.push(ctx, fields{"items": items}, guard)
	return result.Items, err
}

// PushStep returns a step that adds an item as part of a transaction or of [Item.Ack].
func (q *Queue[T]) PushStep(value T, options ...PushOption) Step {
	item := applyPushOptions(options)
	if item["heldBy"] != nil {
		return Step{err: invalid("PushHeldBy does not apply to a step; set Txn.HeldBy instead")}
	}
	item["name"] = q.name
	err := q.completeItem(context.Background(), item, value)
	return Step{kind: "push", params: item, err: err, owner: q.c}
}

func applyPushOptions(options []PushOption) fields {
	item := fields{}
	for _, option := range options {
		option(item)
	}
	return item
}

// inherit adds the shared options and labels that item lacks. Delay and At exclude each other, so
// an item that has either one inherits neither. A dedupe mode belongs to the key with which it was
// given, and MaxDelay belongs to the items with DedupeLatest.
func inherit(item, shared fields) {
	hasTime, hasKey := item["delayMs"] != nil || item["atMs"] != nil, item["dedupeKey"] != nil
	hasMaxDelay := item["maxDelayMs"] != nil
	if own, ok := item["labels"].(map[string]string); ok {
		defaults, _ := shared["labels"].(map[string]string)
		item["labels"] = joinLabels(defaults, own)
	}
	for name, value := range shared {
		isExcluded := hasTime && (name == "delayMs" || name == "atMs") || hasKey && name == "dedupeMode"
		if item[name] == nil && !isExcluded {
			item[name] = value
		}
	}
	if !hasMaxDelay && item["dedupeMode"] != "latest" {
		delete(item, "maxDelayMs")
	}
}

// completeItem adds the encoded value to item, and removes empty options.
func (q *Queue[T]) completeItem(ctx context.Context, item fields, value T) error {
	encoded, err := q.codec.Encode(value)
	if err != nil {
		failure := invalid("an item of %s cannot be encoded: %v", q.name, err)
		failure.cause = err
		return failure
	}
	item["value"] = string(encoded) // The codec may reuse its buffer.
	for _, name := range []string{"group", "dedupeKey"} {
		if text, _ := item[name].(string); !utf8.ValidString(text) {
			return invalid("the %s %q is not valid UTF-8; convert it", name, text)
		}
	}
	labels, _ := item["labels"].(map[string]string)
	for name, text := range labels {
		if !utf8.ValidString(text) {
			return invalid("the label %s is not valid UTF-8; convert it", name)
		}
	}
	if item["group"] == "" {
		delete(item, "group")
		q.c.warnOnce(ctx, "holdfast: an item has an empty group, so it is not ordered; "+
			"omit the option if that is intended", "queue", q.name)
	}
	if item["dedupeKey"] == "" {
		if item["dedupeMode"] != nil {
			return invalid("the key of a dedupe mode is empty; pass a key, or omit the option")
		}
		delete(item, "dedupeKey")
		delete(item, "dedupeMs")
		q.c.warnOnce(ctx, "holdfast: an item has an empty Dedupe key, so it is not deduplicated; "+
			"omit the option if that is intended", "queue", q.name)
	}
	return nil
}

type pushResult struct {
	Pushed
	Items []Pushed
}

// push sends params as a push, or as a transaction if there is a guard.
func (q *Queue[T]) push(ctx context.Context, params fields, guard any) (pushResult, error) {
	params["name"] = q.name
	if guard == nil {
		var result pushResult
		err := q.c.Call(ctx, "queue.push", params, &result)
		return result, err
	}
	var txn struct{ Results [1]struct{ Push pushResult } }
	err := q.c.Call(ctx, "kv.txn", fields{"success": []fields{{"push": params}}, "heldBy": guard}, &txn)
	return txn.Results[0].Push, err
}
