package holdfast

import (
	"context"
	"iter"
	"time"
)

const maxItemsPerChange = 1000

// A StoredItem describes an item that has been listed, not claimed.
type StoredItem struct {
	ID        int64
	State     string // "ready", "blocked", "delayed", "claimed" or "dead"
	Group     string
	Labels    map[string]string
	Data      []byte        // the encoded value
	Attempt   int           // the number of times that the item has been claimed
	Error     string        // the error of the last failed attempt
	Owner     string        // the worker that has claimed the item
	Age       time.Duration // the time since the push
	DedupeKey string        // the key that the item holds; listings show only keys with a mode
	Priority  string        // "high", "normal" or "low", or empty in a queue without priorities
	DueIn     time.Duration // the time until the item's delay or claim expires, or 0
}

type wireStoredItem struct {
	StoredItem
	wireValue
	AgeMs, DueInMs int64
}

func (w wireStoredItem) listed() StoredItem {
	w.Data, w.Age, w.DueIn = w.value(), fromMillis(w.AgeMs), fromMillis(w.DueInMs)
	return w.StoredItem
}

// A QueueGroup describes a group that has a backlog or dead items.
type QueueGroup struct {
	Group string
	// State is "blocked" if the first item is dead, or else "retrying", "claimed" or "ready". An
	// "idle" group has only dead items that block nothing.
	State   string
	Backlog int // the number of items that have joined the group and are not dead
	Dead    int
	Age     time.Duration // the time since the first item joined the group
	ItemID  int64         // the first item
	Attempt int           // the number of times that the first item has been claimed
	Owner   string        // the worker that has claimed the first item
	DueIn   time.Duration // the time until the first item is retried
	Error   string        // the error of the first item, or else that of the last dead item
}

// GroupsOptions configures [Queue.Groups].
type GroupsOptions struct {
	// Group limits the result to the group with this name.
	Group string
	// Limit is the maximum number of groups, up to 10,000. The default is 100.
	Limit int
}

// Groups returns the worst groups and the total number of groups. Groups that a dead item blocks
// come first, followed by the oldest backlogs.
func (q *Queue[T]) Groups(ctx context.Context, o GroupsOptions) ([]QueueGroup, int, error) {
	params := fields{"name": q.name, "group": optionalText(o.Group)}
	if o.Limit != 0 {
		params["limit"] = o.Limit
	}
	var result struct {
		Groups []struct {
			QueueGroup
			AgeMs, DueInMs int64
		}
		Total int
	}
	if err := q.c.Call(ctx, "queue.groups", params, &result); err != nil {
		return nil, 0, err
	}
	groups := make([]QueueGroup, len(result.Groups))
	for i, w := range result.Groups {
		w.Age, w.DueIn = fromMillis(w.AgeMs), fromMillis(w.DueInMs)
		groups[i] = w.QueueGroup
	}
	return groups, result.Total, nil
}

// Items yields the selected items without claiming them, by default oldest first. It stops after an
// error.
func (q *Queue[T]) Items(ctx context.Context, s Selection) iter.Seq2[StoredItem, error] {
	return func(yield func(StoredItem, error) bool) {
		var page itemPage
		paged(func(last StoredItem) (_ []StoredItem, _ bool, err error) {
			if s.ids != nil || s.key != "" || s.check() != nil {
				return q.page(ctx, s, last.ID)
			}
			// The search of one call is limited, so a page with a cursor can be empty.
			for {
				if page, err = q.fetch(ctx, s, placeAfter(s, page.next, last.ID)); page.isLastOrFilled() {
					return page.items, page.more, err
				}
			}
		})(yield)
	}
}

type itemPage struct {
	items []StoredItem
	more  bool
	next  string // the cursor of the next page, if the node has sent one
}

func (p itemPage) isLastOrFilled() bool { return len(p.items) > 0 || p.next == "" }

// placeAfter returns the parameters that select the next page.
func placeAfter(s Selection, cursor string, lastID int64) fields {
	params := fields{"cursor": optionalText(cursor)}
	if s.newestFirst {
		params["newestFirst"] = true
	} else if cursor == "" {
		params["afterId"] = lastID
	}
	return params
}

// Requeue retries the selected dead items, each of them once, and returns their number. It also ends
// the delay of items that are selected by ID, by key or with [DelayedItems]. After an error, the number
// covers the items that are known to have been requeued. It needs the same permissions as [Queue.Purge].
func (q *Queue[T]) Requeue(ctx context.Context, s Selection) (int, error) {
	if err := s.checkState("Requeue", "dead", "delayed"); err != nil {
		return 0, err
	}
	if s.state == "" && s.ids == nil && s.key == "" {
		s.state = "dead"
	}
	return q.change(ctx, "queue.requeue", s, fields{})
}

// Purge deletes the selected items and returns their number, which is 0 if they are already gone.
// The reason is recorded in the audit log, and may be empty. The caller needs the permission write,
// and also read unless it selects only by ID or with [WaitingItems].
func (q *Queue[T]) Purge(ctx context.Context, s Selection, reason string) (int, error) {
	params := fields{"state": optionalText(s.state), "by": q.c.settings.Owner, "why": optionalText(reason)}
	if err := s.checkState("Purge", "waiting", "dead", "delayed"); err != nil {
		return 0, err
	}
	if s.state == "waiting" {
		return q.purgeWaiting(ctx, s, params)
	}
	if s.state != "" || s.ids != nil {
		return q.change(ctx, "queue.purge", s, params)
	}
	return q.purgeInOrder(ctx, s, params)
}

// purgeWaiting needs no listing, because the node selects the items and keeps the order of groups.
func (q *Queue[T]) purgeWaiting(ctx context.Context, s Selection, params fields) (purged int, _ error) {
	params["group"], params["tenant"] = optionalText(s.group), optionalText(s.tenant)
	params["includeDelayed"] = s.includeDelayed
	if s.ids != nil || !s.valid {
		return q.change(ctx, "queue.purge", Selection{valid: s.valid, ids: s.ids}, params)
	}
	for {
		var result struct {
			Purged   int
			BeforeID int64
		}
		if err := q.call(ctx, "queue.purge", params, &result); err != nil {
			return purged, err
		}
		if purged += result.Purged; result.BeforeID == 0 {
			return purged, nil
		}
		params = withField(params, "beforeId", result.BeforeID)
	}
}

// purgeInOrder deletes the items of groups from back to front. Deleting a group's first item lets a
// worker claim the next item, which must therefore be gone already.
func (q *Queue[T]) purgeInOrder(ctx context.Context, s Selection, common fields) (purged int, _ error) {
	purge := func(ids []int64) error {
		count, err := q.changeIDs(ctx, "queue.purge", ids, common)
		purged += count
		return err
	}
	var others, blocked []int64
	for after, more := int64(0), true; more; {
		items, hasMore, err := q.page(ctx, s, after)
		if err != nil {
			return purged, err
		}
		var ungrouped []int64
		for _, item := range items {
			switch after = item.ID; {
			case item.Group == "":
				ungrouped = append(ungrouped, item.ID)
			case item.State == "blocked":
				blocked = append(blocked, item.ID)
			default:
				others = append(others, item.ID)
			}
		}
		if err := purge(ungrouped); err != nil {
			return purged, err
		}
		more = hasMore && len(items) > 0
	}
	ids := append(others, blocked...)
	for end := len(ids); end > 0; end -= maxItemsPerChange {
		if err := purge(ids[max(end-maxItemsPerChange, 0):end]); err != nil {
			return purged, err
		}
	}
	return purged, nil
}

// DropKeys deletes the queue's dedupe keys and returns their number. The items remain, and a
// repeated push is accepted again. The reason is recorded in the audit log, and may be empty. After
// an error, the number covers the keys that are known to have been deleted.
func (q *Queue[T]) DropKeys(ctx context.Context, reason string) (int, error) {
	return q.c.dropKeys(ctx, "queue.dropkeys", q.name, reason)
}

// dropKeys repeats the operation until no keys remain, because a queue deletes its keys in batches.
func (c *Client) dropKeys(ctx context.Context, op, name, reason string) (dropped int, _ error) {
	for {
		params := fields{"name": name, "by": c.settings.Owner, "why": optionalText(reason)}
		var result struct {
			Dropped int
			More    bool
		}
		if err := c.Call(ctx, op, params, &result); err != nil {
			return dropped, err
		}
		if dropped += result.Dropped; !result.More {
			return dropped, nil
		}
	}
}

// change names the items by id, so that an item that dies again meanwhile is not changed twice.
func (q *Queue[T]) change(
	ctx context.Context, op string, s Selection, common fields,
) (changed int, _ error) {
	for after := int64(0); ; {
		ids, more, err := q.nextIDs(ctx, s, after)
		if len(ids) == 0 {
			return changed, err
		}
		count, err := q.changeIDs(ctx, op, ids, common)
		if changed += count; err != nil || !more {
			return changed, err
		}
		after = ids[len(ids)-1]
	}
}

func (q *Queue[T]) changeIDs(ctx context.Context, op string, ids []int64, common fields) (int, error) {
	if len(ids) == 0 {
		return 0, nil
	}
	var result struct{ Requeued, Purged, Skipped int }
	// NO_SUCH_ITEM means that all of the items have finished or changed their state.
	err := q.call(ctx, op, withField(common, "ids", ids), &result)
	if err != nil && codeOf(err) != "NO_SUCH_ITEM" {
		return 0, err
	}
	if result.Skipped > 0 {
		q.c.settings.Logger.WarnContext(ctx, "holdfast: the requeue skipped dead items, because "+
			"other items have taken their dedupe keys; purge those that are listed as superseded, "+
			"and retry the others later",
			"queue", q.name, "skipped", result.Skipped)
	}
	return result.Requeued + result.Purged, nil
}

// nextIDs is like page, but reads nothing if s consists only of IDs.
func (q *Queue[T]) nextIDs(ctx context.Context, s Selection, after int64) ([]int64, bool, error) {
	if s.ids != nil && s == (Selection{valid: true, newestFirst: s.newestFirst, ids: s.ids}) {
		ids := s.idsAfter(after)
		return ids[:min(len(ids), maxItemsPerChange)], len(ids) > maxItemsPerChange, nil
	}
	items, more, err := q.page(ctx, s, after)
	ids := make([]int64, len(items))
	for i, item := range items {
		ids[i] = item.ID
	}
	return ids, more, err
}

// page returns the next items, and whether more items may follow.
func (q *Queue[T]) page(ctx context.Context, s Selection, after int64) ([]StoredItem, bool, error) {
	if err := s.check(); err != nil {
		return nil, false, err
	}
	if s.key != "" {
		w, err := q.find(ctx, fields{"dedupeKey": s.key})
		if w == nil {
			return nil, false, err
		}
		s.key = ""
		items, _, err := q.page(ctx, s.WithIDs(w.ID), after) // The node checks the group and tenant.
		return items, false, err
	}
	if s.ids == nil {
		page, err := q.fetch(ctx, s, fields{"afterId": after})
		return page.items, page.more, err
	}
	// A node lists from an ID onwards, so it returns a later item if the wanted item is gone.
	for ids := s.idsAfter(after); len(ids) > 0; {
		page, err := q.fetch(ctx, s, fields{"afterId": ids[0] - 1, "limit": 1})
		switch {
		case !page.isLastOrFilled():
			ids = ids[1:]
		case len(page.items) == 0 || !s.excludes(page.items[0].ID):
			return page.items, page.more, err
		default:
			ids = s.idsAfter(page.items[0].ID)
		}
	}
	return nil, false, nil
}

func (q *Queue[T]) fetch(ctx context.Context, s Selection, params fields) (itemPage, error) {
	params["state"], params["group"] = optionalText(s.state), optionalText(s.group)
	params["tenant"] = optionalText(s.tenant)
	var result struct {
		Items  []wireStoredItem
		More   bool
		Cursor string
	}
	if err := q.call(ctx, "queue.items", params, &result); err != nil {
		return itemPage{}, err
	}
	items := make([]StoredItem, len(result.Items))
	for i, w := range result.Items {
		items[i] = w.listed()
	}
	return itemPage{items, result.More, result.Cursor}, nil
}
