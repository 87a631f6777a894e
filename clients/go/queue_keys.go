package holdfast

import (
	"context"
	"fmt"
)

// A FoundItem is the result of [Queue.Find] and [Queue.Get].
type FoundItem[T any] struct {
	StoredItem
	Value T
}

// Find returns the item that holds a dedupe key, without claiming it. An item holds a key with a
// mode, such as [DedupeLatest], even while it is claimed or dead. If the value cannot be
// decoded, Find returns the rest of the item together with an error.
func (q *Queue[T]) Find(ctx context.Context, key string) (item FoundItem[T], found bool, err error) {
	return q.decoded(q.find(ctx, fields{"dedupeKey": key}))
}

// Get is like [Queue.Find], for the item with this ID. An item that is done or deleted is not found.
func (q *Queue[T]) Get(ctx context.Context, id int64) (item FoundItem[T], found bool, err error) {
	return q.decoded(q.find(ctx, fields{"id": id}))
}

func (q *Queue[T]) decoded(w *wireStoredItem, err error) (item FoundItem[T], found bool, _ error) {
	if w == nil {
		return item, false, err
	}
	item.StoredItem = w.listed()
	if item.Value, err = q.codec.Decode(item.Data); err != nil {
		err = fmt.Errorf("holdfast: item %d of %s cannot be decoded: %w", item.ID, q.name, err)
	}
	return item, true, err
}

// find returns nil if there is no such item.
func (q *Queue[T]) find(ctx context.Context, which fields) (*wireStoredItem, error) {
	var result struct{ Item *wireStoredItem }
	if err := q.call(ctx, "queue.find", which, &result); err != nil {
		return nil, err
	}
	return result.Item, nil
}

// CancelOptions configure [Queue.Cancel].
type CancelOptions struct {
	// IncludeRunning also deletes an item that a worker has claimed, and tells its handler to stop.
	IncludeRunning bool
}

// A CancelOutcome says what [Queue.Cancel] did.
type CancelOutcome string

// These are the outcomes of [Queue.Cancel].
const (
	ItemCancelled   CancelOutcome = "cancelled"   // A waiting or dead item was deleted.
	ItemRunning     CancelOutcome = "running"     // The item is claimed, and was spared.
	ItemInterrupted CancelOutcome = "interrupted" // A claimed item was deleted.
	ItemNotFound    CancelOutcome = "notFound"    // No item holds the key.
)

// A Cancellation is the result of [Queue.Cancel].
type Cancellation struct {
	Outcome CancelOutcome
	ID      int64 // 0 if no item holds the key
}

// Cancel atomically deletes the item that holds a dedupe key, and frees the key. By default, it
// spares an item that is running, but with [DedupeLatest] that item is not retried. The caller needs
// the permission write.
func (q *Queue[T]) Cancel(ctx context.Context, key string, o CancelOptions) (Cancellation, error) {
	var result Cancellation
	err := q.call(ctx, "queue.cancel", fields{"dedupeKey": key, "includeRunning": o.IncludeRunning}, &result)
	return result, err
}
